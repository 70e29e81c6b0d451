#include "cli/common/cluster/prefix_search.h"

#include <fmt/format.h>

#include <vector>

#include "cli/common/io/output.h"
#include "libdynamo/text/reserved_keys.h"

namespace dynamo::cli {

Result<std::set<std::string>> stored_with_prefix(Admin& admin, const RingView& ring,
                                                 const std::string& prefix) {
    std::vector<NodeInfo> nodes = ring.nodes;
    nodes.insert(nodes.end(), ring.leaving.begin(), ring.leaving.end());
    std::set<std::string> found;
    for (const bool hints : {true, false}) {
        for (const NodeInfo& node : nodes) {
            std::string next;
            do {
                auto page = admin.stored_keys_at(node.client_address, prefix, hints, next);
                if (!page) {
                    Error error = page.error();
                    error.message = "what " + node.name + " stores is unknown: " + error.message;
                    return std::unexpected(error);
                }
                std::erase_if(page->keys,
                              [](const std::string& key) { return is_reserved_key(key); });
                found.insert(page->keys.begin(), page->keys.end());
                next = page->next;
            } while (!next.empty() && found.size() < most_found);
        }
    }
    return found;
}

Result<void> check_no_keys(Admin& admin, const std::string& prefix) {
    const auto ring = admin.ring();
    if (!ring) {
        return std::unexpected(ring.error());
    }
    if (!ring->moving.empty()) {
        return fail(Code::refused, "data is moving, so keys could be missed; see dyn-ring wait");
    }
    const auto found = stored_with_prefix(admin, *ring, prefix);
    if (!found) {
        return std::unexpected(found.error());
    }
    if (found->empty()) {
        return {};
    }
    return fail(
        Code::refused,
        fmt::format("{}{} {} stored with this prefix, for example {}; move or delete them "
                    "first, see dyn-keys --prefix",
                    found->size() >= most_found ? "at least " : "", found->size(),
                    found->size() == 1 ? "key is" : "keys are", printable(*found->begin())));
}

}  // namespace dynamo::cli
