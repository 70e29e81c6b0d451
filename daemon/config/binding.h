// Binds an option to its field: how a text sets the field, and how the field is shown.
//
// Shape:   a binding refers to its field, which has to outlive it; bounds are inclusive
// Threads: one owner at a time
// Errors:  `set` says what is wrong with the text; the caller adds where it was given
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "daemon/node/runtime/outbox.h"
#include "libdynamo/base/address.h"
#include "libdynamo/base/time.h"

namespace dynamo {

struct Binding {
    std::string_view type;  ///< as dynamod.conf(5) calls it
    std::function<Result<void>(const std::string& text)> set;
    std::function<std::string()> show;  ///< returns the value as TOML
    /// What the field held when it was bound, as a person writes it; empty: nothing to mention.
    std::string default_text;
    std::string min_text;
    std::string max_text;
    std::function<void()> clear;  ///< only of a list, to which `set` appends
};

/// Returns a whole number within bounds.
[[nodiscard]] Result<std::uint64_t> parse_number(const std::string& given, std::uint64_t min,
                                                 std::uint64_t max);

/// Returns a word in the form that is compared: "Last_Write_Wins" is "last-write-wins".
[[nodiscard]] std::string choice_of(std::string_view text);

/// Refers to an unsigned field of any width.
struct UnsignedField {
    template <class Number>
    UnsignedField(Number& field)  // NOLINT(google-explicit-constructor): rows name only the field
        : get([&field] { return field; }),
          set([&field](std::uint64_t value) { field = static_cast<Number>(value); }) {}

    std::function<std::uint64_t()> get;
    std::function<void(std::uint64_t)> set;
};

/// What 0 means for a duration.
enum class ZeroDuration : std::uint8_t { refused, off, automatic };

[[nodiscard]] Binding bind_number(const UnsignedField& field, std::uint64_t min, std::uint64_t max);
[[nodiscard]] Binding bind_size(const UnsignedField& field, std::uint64_t min, std::uint64_t max);
[[nodiscard]] Binding bind_duration(Duration& field, ZeroDuration zero = ZeroDuration::refused,
                                    std::chrono::hours max = std::chrono::hours(24));
[[nodiscard]] Binding bind_switch(bool& field);
[[nodiscard]] Binding bind_name(std::string& field);
[[nodiscard]] Binding bind_file(std::string& field);
[[nodiscard]] Binding bind_directory(std::filesystem::path& field);
/// Sets `given`, and shows what finish() has made of that: addresses complete each other.
[[nodiscard]] Binding bind_address(std::string& given, const Address& complete);
[[nodiscard]] Binding bind_seeds(std::vector<std::string>& field);
[[nodiscard]] Binding bind_severity(Severity& field);

/// For a default that finish() derives, or that needs words. "{}" in `text` is the field's value.
[[nodiscard]] Binding with_default(Binding binding, std::string_view text);

/// Another word than those of `choices` "is not " `expected`.
template <class Value>
[[nodiscard]] Binding bind_choice(Value& field,
                                  const std::vector<std::pair<std::string_view, Value>>& choices,
                                  std::string_view expected) {
    const auto word = [&field, choices] {
        for (const auto& [name, value] : choices)
            if (value == field) return std::string(name);
        return std::string();
    };
    const auto set = [&field, choices, expected](const std::string& text) -> Result<void> {
        for (const auto& [name, value] : choices) {
            if (name != choice_of(text)) continue;
            field = value;
            return {};
        }
        return fail(Code::bad_request, "'" + text + "' is not " + std::string(expected));
    };
    return {.type = "string",
            .set = set,
            .show = [word] { return '"' + word() + '"'; },
            .default_text = word()};
}

}  // namespace dynamo
