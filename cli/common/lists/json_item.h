// Parses the JSON objects of lists: {"key", "value", "context"}, with key_b64 and value_b64 for
// bytes that are not UTF-8.
//
// Threads: any
// Errors:  bad_request with the problem and the correct form
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "dynamo/error.h"

namespace dynamo::cli {

/// Parses `text` as an object.
[[nodiscard]] Result<nlohmann::json> object_from(std::string_view text);

/// Returns the bytes under `name`, or in base64 under `name`_b64.
[[nodiscard]] Result<std::string> bytes_in(const nlohmann::json& object, const std::string& name);

/// Returns the names of fields that no tool reads or prints.
[[nodiscard]] std::vector<std::string> unknown_fields(const nlohmann::json& object);

/// The meaning of a line in a list of keys that begins with a brace.
struct KeyObject {
    enum class Kind : std::uint8_t {
        none,  ///< not such an object: a key that looks like JSON
        key,   ///< an object with a key
        end,   ///< the last line of a tool's output, without a key
    };
    Kind kind = Kind::none;
    std::string key = {};
    std::optional<Error> wrong = {};
    std::vector<std::string> unknown_fields = {};
};
[[nodiscard]] KeyObject key_object(std::string_view text);

/// Whether a list of keys is JSON with objects over several lines, or an array.
enum class JsonStart : std::uint8_t { no, yes, unknown };
/// `last`: no more text follows.
[[nodiscard]] JsonStart json_start(std::string_view text, bool last);

}  // namespace dynamo::cli
