#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "daemon/config/config.h"
#include "daemon/config/text.h"
#include "libdynamo/text/units.h"

namespace dynamo {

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
