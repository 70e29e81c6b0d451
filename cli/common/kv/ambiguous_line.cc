#include "cli/common/kv/ambiguous_line.h"

#include <fmt/format.h>

#include "cli/common/io/output.h"
#include "dynamo/admin.h"

namespace dynamo::cli {

std::optional<AmbiguousLine> AmbiguousLine::from(const CommonOptions& common, const Line& line) {
    // No key in hex or base64 has a TAB.
    if (line.whole_line.empty() || line.wrong || !common.key_from_text(line.whole_line)) {
        return std::nullopt;
    }
    return AmbiguousLine{.whole = line.whole_line, .first_cell = line.text};
}

bool AmbiguousLine::is_valid_row() const {
    if (whole.ends_with("\t\t\t")) {
        return true;  // the row of a group
    }
    // Puts stop at 64 siblings, and only merges add more. A year is no such count.
    constexpr std::size_t max_sibling_digits = 3;
    const std::size_t siblings_at = whole.find('\t') + 1;
    if (whole.find('\t', siblings_at) - siblings_at > max_sibling_digits) {
        return false;
    }
    const std::string partition = whole.substr(whole.rfind('\t') + 1);
    // The listing may come from a cluster with another number of partitions.
    constexpr unsigned largest_ring = 16384;
    RingView ring;
    for (ring.partitions = 1; ring.partitions <= largest_ring; ring.partitions *= 2) {
        if (std::to_string(ring.partition_of(first_cell)) == partition) {
            return true;
        }
    }
    return false;
}

Result<std::string> AmbiguousLine::choose(bool whole_exists, bool first_cell_exists) const {
    if (whole_exists && first_cell_exists) {
        return fail(Code::bad_request,
                    fmt::format("both '{}' and its first cell '{}' are or were keys; for whole "
                                "lines, end them in NUL and give -0",
                                printable(shortened(whole)), printable(shortened(first_cell))));
    }
    if (whole_exists || !is_valid_row()) {
        return whole;
    }
    return first_cell;
}

}  // namespace dynamo::cli
