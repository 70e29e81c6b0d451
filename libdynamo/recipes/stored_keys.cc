#include "libdynamo/recipes/stored_keys.h"

#include <vector>

#include "libdynamo/text/reserved_keys.h"

namespace dynamo {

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
            } while (!next.empty() && found.size() < max_found_keys);
        }
    }
    return found;
}

}  // namespace dynamo
