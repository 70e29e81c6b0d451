// Builds messages, and the phrases that the library and the tools both use. The library does
// without fmt, which its users would have to install.
//
// Threads: thread-safe
#pragma once

#include <concepts>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace dynamo {

struct BackgroundPace;
struct Quorums;

/// Returns texts and integers, one after the other.
template <typename... Parts>
[[nodiscard]] std::string concat(const Parts&... parts) {
    std::string text;
    const auto append = [&text]<typename Part>(const Part& part) {
        if constexpr (std::integral<Part>)
            text += std::to_string(part);
        else
            text += part;
    };
    (append(parts), ...);
    return text;
}

[[nodiscard]] std::string join_texts(const std::vector<std::string>& texts,
                                     std::string_view separator);

/// Returns "n1, n2, n10", or the first names and the number of the others.
[[nodiscard]] std::string names_text(std::vector<std::string> names);
/// Returns "1 partition is lost" or "3 partitions are lost".
[[nodiscard]] std::string lost_text(std::uint64_t partitions);
/// Returns "1 partition is moving" or "3 partitions are moving".
[[nodiscard]] std::string moving_text(std::uint64_t partitions);

/// Says which --accept-loss a plan needs that leaves `few` partitions with fewer copies than W.
[[nodiscard]] std::string few_copies_text(std::size_t few, std::size_t partitions, unsigned quorum);

struct ZoneAndWeight {
    std::string zone;
    unsigned weight = 0;
};
/// Says that a member's options name another zone or weight than the ring; empty if they do not.
[[nodiscard]] std::string unused_placement_text(const std::string& node,
                                                const ZoneAndWeight& started,
                                                const ZoneAndWeight& in_ring);

/// Returns "1 key" or "2 keys".
[[nodiscard]] std::string count_text(std::uint64_t count, std::string_view noun);
/// Returns "N=3 R=2 W=2".
[[nodiscard]] std::string quorums_text(const Quorums& quorums);
/// Returns "free", "4.0 MiB/s" or "1.0 KiB/s by hand".
[[nodiscard]] std::string pace_text(const BackgroundPace& pace);
/// Returns a number with this many decimals, such as "1.5".
[[nodiscard]] std::string decimal_text(double number, int decimals);
/// Returns "12.3 KiB".
[[nodiscard]] std::string bytes_text(std::uint64_t bytes);
/// Returns an age, such as "3s" or "2m10s".
[[nodiscard]] std::string age_text(std::int64_t milliseconds);

}  // namespace dynamo
