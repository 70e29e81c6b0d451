#include "cli/dump/silent_owners.h"

#include <algorithm>
#include <iterator>
#include <string>

namespace dynamo::cli {

bool SilentOwners::lacks_owners(unsigned partition, unsigned r) {
    constexpr std::chrono::seconds max_answer_age{5};
    if (std::chrono::steady_clock::now() >= asks_again_) {
        std::vector<std::string> addresses;
        std::ranges::transform(ring_.nodes, std::back_inserter(addresses),
                               &NodeInfo::client_address);
        hellos_ = admin_.hellos_at(addresses);
        asks_again_ = std::chrono::steady_clock::now() + max_answer_age;
    }
    // Former owners may have it.
    if (std::ranges::count(ring_.moving, partition, &MovingPartition::partition) > 0) {
        return false;
    }
    const std::vector<unsigned>& owners = ring_.owners[partition];
    const std::size_t usual =
        owners.size() - std::min<std::size_t>(ring_.write_quorum, owners.size()) + 1;
    const auto answering = std::ranges::count_if(
        owners, [this](unsigned owner) { return hellos_[owner].has_value(); });
    return static_cast<std::size_t>(answering) < (r == 0 ? usual : std::min<std::size_t>(r, usual));
}

}  // namespace dynamo::cli
