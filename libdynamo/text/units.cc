#include "libdynamo/text/units.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <cstdlib>
#include <limits>
#include <span>
#include <string>

namespace dynamo {
namespace {

struct Unit {
    std::string_view name;  ///< in lower case
    std::uint64_t factor;
};

// "MB" is a million bytes; "M" alone is MiB, as coreutils and systemd read it.
constexpr std::array<Unit, 17> size_units = {{{"", 1},
                                              {"b", 1},
                                              {"byte", 1},
                                              {"bytes", 1},
                                              {"k", 1ULL << 10},
                                              {"kib", 1ULL << 10},
                                              {"kb", 1'000},
                                              {"m", 1ULL << 20},
                                              {"mib", 1ULL << 20},
                                              {"mb", 1'000'000},
                                              {"g", 1ULL << 30},
                                              {"gib", 1ULL << 30},
                                              {"gb", 1'000'000'000},
                                              {"t", 1ULL << 40},
                                              {"tib", 1ULL << 40},
                                              {"tb", 1'000'000'000'000},
                                              {"octets", 1}}};

constexpr std::uint64_t second = 1'000'000;
constexpr std::array<Unit, 23> duration_units = {{{"us", 1},
                                                  {"\u00B5s", 1},
                                                  {"\u03BCs", 1},
                                                  {"ms", 1000},
                                                  {"s", second},
                                                  {"sec", second},
                                                  {"secs", second},
                                                  {"second", second},
                                                  {"seconds", second},
                                                  {"m", 60 * second},
                                                  {"min", 60 * second},
                                                  {"mins", 60 * second},
                                                  {"minute", 60 * second},
                                                  {"minutes", 60 * second},
                                                  {"h", 3600 * second},
                                                  {"hour", 3600 * second},
                                                  {"hours", 3600 * second},
                                                  {"d", 86400 * second},
                                                  {"day", 86400 * second},
                                                  {"days", 86400 * second},
                                                  {"w", 7 * (86400 * second)},
                                                  {"week", 7 * (86400 * second)},
                                                  {"weeks", 7 * (86400 * second)}}};

/// Removes digits from the front of `text` and returns them.
std::string_view take_digits(std::string_view& text) {
    const auto digits = text.substr(0, text.find_first_not_of("0123456789"));
    text.remove_prefix(digits.size());
    return digits;
}

/// Removes "64MiB", "64 MiB" or "1.5GiB" from the front of `text` and returns its value. Returns
/// nothing when the text has another form, is no whole number of the smallest unit, or overflows.
std::optional<std::uint64_t> take_with_unit(std::string_view& text, std::span<const Unit> units) {
    const auto whole = take_digits(text);
    std::string_view part;
    if (text.starts_with('.')) {
        text.remove_prefix(1);
        part = take_digits(text);
        if (part.empty()) return std::nullopt;
    }
    // More digits are certainly a mistake.
    if (whole.empty() || whole.size() > 18 || part.size() > 6) return std::nullopt;
    text.remove_prefix(std::min(text.find_first_not_of(' '), text.size()));
    std::string name(text.substr(0, text.find_first_of("0123456789. ")));
    for (char& letter : name)
        if (letter >= 'A' && letter <= 'Z') letter = static_cast<char>(letter - 'A' + 'a');
    const auto unit = std::ranges::find(units, name, &Unit::name);
    if (unit == units.end()) return std::nullopt;
    text.remove_prefix(name.size());

    std::uint64_t number = 0;
    std::uint64_t fraction = 0;
    std::uint64_t parts = 1;
    std::from_chars(whole.data(), whole.data() + whole.size(), number);
    std::from_chars(part.data(), part.data() + part.size(), fraction);
    for (std::size_t digit = 0; digit < part.size(); ++digit) parts *= 10;
    if (number >= std::numeric_limits<std::int64_t>::max() / unit->factor) return std::nullopt;
    // Less than 10^6 times 2^40, so it does not overflow.
    const std::uint64_t rest = fraction * unit->factor;
    if (rest % parts != 0 && unit->factor < parts) return std::nullopt;
    return number * unit->factor + rest / parts;
}

}  // namespace

std::optional<std::uint64_t> size_in(std::string_view text) {
    const auto size = take_with_unit(text, size_units);
    return text.empty() ? size : std::nullopt;
}

std::optional<std::chrono::microseconds> duration_in(std::string_view text) {
    std::uint64_t sum = 0;
    for (;;) {
        const auto duration = take_with_unit(text, duration_units);
        if (!duration || *duration > std::numeric_limits<std::int64_t>::max() - sum)
            return std::nullopt;
        sum += *duration;
        text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
        if (text.empty()) return std::chrono::microseconds(static_cast<std::int64_t>(sum));
    }
}

Result<std::chrono::milliseconds> duration_from_text(const std::string& text,
                                                     std::chrono::hours longest) {
    const bool is_number = text.find_first_not_of("0123456789.") == std::string::npos &&
                           std::ranges::count(text, '.') <= 1 && !text.empty() && text != ".";
    const auto given = duration_in(text.starts_with('.') ? "0" + text : text);
    // A lone M could be meant as a month.
    if ((!is_number && !given) || text.ends_with('M')) {
        return fail(Code::bad_request, "'" + text + "' is not a duration; write 500ms, 2s or 1m");
    }
    const double milliseconds = is_number ? std::strtod(text.c_str(), nullptr) * 1000
                                          : static_cast<double>(given->count()) / 1000;
    const auto hours = longest.count();
    if (milliseconds < 1 || milliseconds > static_cast<double>(hours) * 3'600'000) {
        return fail(Code::bad_request, text + " is not between 1ms and " +
                                           (hours > 24 ? std::to_string(hours / 24) + "d" : "24h"));
    }
    return std::chrono::milliseconds(std::llround(milliseconds));
}

}  // namespace dynamo
