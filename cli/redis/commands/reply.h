// A reply of Redis, and its bytes in both versions of the protocol.
//
// Threads: value type
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dynamo::cli::redis {

struct Reply {
    enum class Kind : std::uint8_t {
        null,
        status,
        error,
        integer,
        bulk,
        array,
        // RESP2 lacks the rest, and gets an array or a bulk string.
        map,
        set,
        double_number,  ///< in `text`
        big_number,     ///< in `text`
        verbatim,       ///< `text` begins with the format, such as "txt:"
    };
    Kind kind = Kind::null;
    std::string text = {};
    std::int64_t number = 0;
    std::vector<Reply> items = {};  ///< of a map: key, value, key, ...

    [[nodiscard]] static Reply ok() { return {Kind::status, "OK"}; }
    /// The text begins with a code in capitals, such as ERR.
    [[nodiscard]] static Reply error(std::string text) { return {Kind::error, std::move(text)}; }
    [[nodiscard]] static Reply integer(std::int64_t number) { return {Kind::integer, {}, number}; }
    [[nodiscard]] static Reply bulk(std::optional<std::string> bytes) {
        if (!bytes) return {};
        return {Kind::bulk, std::move(*bytes)};
    }
    [[nodiscard]] static Reply array(std::vector<Reply> items) {
        return {Kind::array, {}, 0, std::move(items)};
    }
    /// Cuts or pads the format to three bytes.
    [[nodiscard]] static Reply verbatim(std::string_view format, std::string_view text);

    [[nodiscard]] bool is_error() const { return kind == Kind::error; }
    /// Returns about how much memory it takes.
    [[nodiscard]] std::size_t bytes() const;
    /// `protocol` is 2 or 3.
    void encode(int protocol, std::string& out) const;
};

inline constexpr std::size_t max_reply_bytes = 64U << 20;
/// For TIME: seconds since 1970, and microseconds.
[[nodiscard]] Reply time_reply(std::int64_t now_ms);

}  // namespace dynamo::cli::redis
