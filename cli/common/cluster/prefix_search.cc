#include "cli/common/cluster/prefix_search.h"

#include <fmt/format.h>

#include "cli/common/io/output.h"
#include "libdynamo/recipes/stored_keys.h"

namespace dynamo::cli {
namespace {

Result<void> check_same_owners(Admin& admin, const RingView& searched) {
    const auto ring = admin.ring();
    if (!ring) {
        return std::unexpected(ring.error());
    }
    const RingEpoch* const change = ring->last_change();
    if (change != nullptr && change->number > searched.number) {
        return fail(Code::stale_plan, "the ring has changed during the search for keys; try again");
    }
    return {};
}

}  // namespace

Result<void> check_no_keys(Admin& admin, const std::string& prefix) {
    const auto ring = admin.ring();
    if (!ring) {
        return std::unexpected(ring.error());
    }
    auto found = stored_with_prefix(admin, *ring, prefix);
    // A key may have moved to a node that was searched already. It moves only once.
    if (found && found->empty() && (!ring->moving.empty() || !ring->leaving.empty())) {
        found = stored_with_prefix(admin, *ring, prefix);
    }
    if (!found) {
        return std::unexpected(found.error());
    }
    if (found->empty()) {
        return check_same_owners(admin, *ring);
    }
    return fail(
        Code::refused,
        fmt::format("{}{} {} stored with this prefix, for example {}; move or delete them "
                    "first, see dyn-keys --prefix",
                    found->size() >= max_found_keys ? "at least " : "", found->size(),
                    found->size() == 1 ? "key is" : "keys are", printable(*found->begin())));
}

}  // namespace dynamo::cli
