#include "libdynamo/text/phrases.h"

#include <algorithm>
#include <array>
#include <charconv>

#include "dynamo/types.h"
#include "dynamo/upkeep.h"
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

std::string few_copies_text(std::size_t few, std::size_t partitions, unsigned quorum) {
    if (few == 0)
        return "the plan leaves every partition at least W copies: it needs no --accept-loss";
    return std::to_string(few) + " of " + std::to_string(partitions) +
           " partitions would be left with fewer than W=" + std::to_string(quorum) +
           " copies, and acknowledged writes may be lost; to accept this, add --accept-loss=" +
           std::to_string(few);
}

std::string unused_placement_text(const std::string& node, const ZoneAndWeight& started,
                                  const ZoneAndWeight& in_ring) {
    constexpr unsigned default_weight = 100;
    std::string options;
    std::vector<std::string> present;
    if (!started.zone.empty() && started.zone != in_ring.zone) {
        options += " --zone " + started.zone;
        present.push_back(in_ring.zone.empty() ? "no zone" : "zone " + in_ring.zone);
    }
    if (started.weight != default_weight && started.weight != in_ring.weight) {
        options += concat(" --weight ", started.weight);
        present.push_back(concat("weight ", in_ring.weight));
    }
    if (options.empty()) return {};
    return concat(node, " was started with", options, ", which has no effect: in the ring it has ",
                  join_texts(present, " and "), "; to change it: dyn-ring set ", node, options,
                  ", then dyn-ring commit");
}

std::string count_text(std::uint64_t count, std::string_view noun) {
    return concat(count, " ", noun, count == 1 ? "" : "s");
}

std::string quorums_text(const Quorums& quorums) {
    return concat("N=", quorums.copies, " R=", quorums.read_quorum, " W=", quorums.write_quorum);
}

std::string pace_text(const BackgroundPace& pace) {
    if (pace.idle && !pace.fixed) return "free";
    return bytes_text(pace.rate) + "/s" + (pace.fixed ? " by hand" : "");
}

std::string decimal_text(double number, int decimals) {
    std::array<char, 32> digits{};
    const auto written = std::to_chars(digits.data(), digits.data() + digits.size(), number,
                                       std::chars_format::fixed, decimals);
    return {digits.data(), written.ptr};
}

std::string bytes_text(std::uint64_t bytes) {
    constexpr std::array units = {"B", "KiB", "MiB", "GiB", "TiB", "PiB"};
    auto amount = static_cast<double>(bytes);
    std::size_t unit = 0;
    while (amount >= 1024 && unit + 1 < units.size()) {
        amount /= 1024;
        ++unit;
    }
    return concat(decimal_text(amount, unit == 0 ? 0 : 1), " ", units[unit]);
}

std::string age_text(std::int64_t milliseconds) {
    const auto two_digits = [](std::int64_t number) { return concat(number / 10, number % 10); };
    const std::int64_t seconds = milliseconds / 1000;
    if (seconds < 60) return concat(seconds, "s");
    if (seconds < 3600) return concat(seconds / 60, "m", two_digits(seconds % 60), "s");
    return concat(seconds / 3600, "h", two_digits(seconds / 60 % 60), "m");
}

}  // namespace dynamo
