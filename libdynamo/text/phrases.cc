#include "libdynamo/text/phrases.h"

#include <algorithm>
#include <array>
#include <charconv>

#include "libdynamo/text/words.h"

namespace dynamo {

std::string join_texts(const std::vector<std::string>& texts, std::string_view separator) {
    std::string all;
    for (const std::string& text : texts) {
        if (&text != &texts.front()) all += separator;
        all += text;
    }
    return all;
}

std::string names_text(std::vector<std::string> names) {
    constexpr std::size_t max_named = 6;
    std::ranges::sort(names, is_named_before);
    const std::size_t more = names.size() > max_named + 1 ? names.size() - max_named : 0;
    names.resize(names.size() - more);
    return join_texts(names, ", ") + (more == 0 ? "" : concat(" and ", more, " more"));
}

std::string lost_text(std::uint64_t partitions) {
    return concat(partitions, partitions == 1 ? " partition is lost" : " partitions are lost");
}

std::string moving_text(std::uint64_t partitions) {
    return concat(partitions, partitions == 1 ? " partition is moving" : " partitions are moving");
}

std::string bytes_text(std::uint64_t bytes) {
    constexpr std::array units = {"B", "KiB", "MiB", "GiB", "TiB", "PiB"};
    auto amount = static_cast<double>(bytes);
    std::size_t unit = 0;
    while (amount >= 1024 && unit + 1 < units.size()) {
        amount /= 1024;
        ++unit;
    }
    std::array<char, 16> digits{};
    const auto written = std::to_chars(digits.data(), digits.data() + digits.size(), amount,
                                       std::chars_format::fixed, unit == 0 ? 0 : 1);
    return concat(std::string_view(digits.data(), written.ptr), " ", units[unit]);
}

std::string age_text(std::int64_t milliseconds) {
    const auto two_digits = [](std::int64_t number) { return concat(number / 10, number % 10); };
    const std::int64_t seconds = milliseconds / 1000;
    if (seconds < 60) return concat(seconds, "s");
    if (seconds < 3600) return concat(seconds / 60, "m", two_digits(seconds % 60), "s");
    return concat(seconds / 3600, "h", two_digits(seconds / 60 % 60), "m");
}

}  // namespace dynamo
