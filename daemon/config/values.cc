#include <fmt/format.h>

#include <algorithm>
#include <numeric>
#include <utility>

#include "daemon/config/config.h"
#include "daemon/config/text.h"
#include "libdynamo/text/units.h"

namespace dynamo {

namespace {

/// Returns how many bytes must be inserted, removed, replaced or swapped with a neighbour to get
/// from one word to the other.
std::size_t edits_between(std::string_view from, std::string_view to) {
    std::vector<std::vector<std::size_t>> edits(from.size() + 1,
                                                std::vector<std::size_t>(to.size() + 1));
    for (std::size_t i = 0; i <= from.size(); ++i) edits[i][0] = i;
    std::iota(edits[0].begin(), edits[0].end(), std::size_t{0});
    for (std::size_t i = 1; i <= from.size(); ++i)
        for (std::size_t j = 1; j <= to.size(); ++j) {
            const std::size_t replaced = edits[i - 1][j - 1] + (from[i - 1] == to[j - 1] ? 0 : 1);
            edits[i][j] = std::min({replaced, edits[i - 1][j] + 1, edits[i][j - 1] + 1});
            if (i > 1 && j > 1 && from[i - 1] == to[j - 2] && from[i - 2] == to[j - 1])
                edits[i][j] = std::min(edits[i][j], edits[i - 2][j - 2] + 1);
        }
    return edits[from.size()][to.size()];
}

}  // namespace

Result<std::uint64_t> parse_size(std::string_view text) {
    if (const auto size = size_in(trimmed(text))) return *size;
    return fail(
        Code::bad_request,
        fmt::format("'{}' is not a size: write a number of bytes, or one with KiB, MiB, GiB or "
                    "TiB, as in 64MiB",
                    text));
}

Result<Duration> parse_duration(std::string_view text) {
    if (const auto duration = duration_in(trimmed(text))) return *duration;
    return fail(
        Code::bad_request,
        fmt::format("'{}' is not a duration: write a number with us, ms, s, m or h, as in 400ms",
                    text));
}

std::optional<std::string> closest_name(std::string_view name, std::span<const std::string> names) {
    std::optional<std::string> best;
    // If more than a third of the word differs, another word was meant.
    std::size_t fewest = std::max<std::size_t>(2, name.size() / 3) + 1;
    for (const auto& candidate : names) {
        const auto edits = edits_between(name, candidate);
        if (edits < fewest) {
            fewest = edits;
            best = candidate;
        }
    }
    if (best) return best;
    // The first half of a name is as clear as a misspelt one.
    for (const auto& candidate : names)
        if (name.size() >= 3 && candidate.starts_with(name)) return candidate;
    return std::nullopt;
}

}  // namespace dynamo
