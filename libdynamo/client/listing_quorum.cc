#include "libdynamo/client/listing_quorum.h"

#include <algorithm>
#include <utility>

#include "libdynamo/ring/transition.h"

namespace dynamo {

ListingQuorum::ListingQuorum(const Routes& routes, const KeyQuery& query,
                             std::optional<std::uint16_t> partition)
    : r_(query.r), answers_(routes.partitions()) {
    if (!partition) {
        for (unsigned each = 0; each < routes.partitions(); ++each)
            add_partition(routes, static_cast<std::uint16_t>(each));
        const std::set<std::string> all(addresses_.begin(), addresses_.end());
        addresses_.assign(all.begin(), all.end());
    } else if (query.node.empty()) {
        add_partition(routes, *partition);
    } else {
        addresses_ = {query.node};
        lists_ = {{*partition, addresses_, 1}};
        min_owners_ = 1;
    }
}

void ListingQuorum::add_partition(const Routes& routes, std::uint16_t partition) {
    const auto before = std::ssize(addresses_);
    for (const OwnerList& list : routes.all_lists(partition)) {
        Listers& listers = lists_.emplace_back(partition);
        for (const NodeId& owner : list.owners)
            if (const Member* const member = routes.find(owner); member && !routes.is_lost(owner))
                listers.addresses.push_back(member->client_address);
        listers.needed =
            std::min(listers.addresses.size(),
                     owners_that_meet(list.replication.write_quorum, list.owners.size()));
        for (const std::string& address : listers.addresses)
            if (std::find(addresses_.begin() + before, addresses_.end(), address) ==
                addresses_.end())
                addresses_.push_back(address);
    }
    min_owners_ = std::min(min_owners_, addresses_.size() - static_cast<std::size_t>(before));
}

std::size_t ListingQuorum::enough(const std::set<std::string>& silent) const {
    // Those that do not answer may all be of one list.
    std::size_t spare = addresses_.size();
    for (const Listers& listers : lists_)
        spare = std::min(spare, listers.addresses.size() - listers.needed);
    const std::size_t for_whole = addresses_.size() - spare;
    if (r_ == 0) return for_whole;
    const std::size_t for_partial = addresses_.size() - min_owners_ + r_;
    const auto heard = static_cast<std::size_t>(std::ranges::count_if(
        addresses_, [&](const std::string& address) { return !silent.contains(address); }));
    return std::min(for_whole, std::max(for_partial, heard));
}

void ListingQuorum::count(const std::string& address, std::vector<std::uint16_t> partitions) {
    for (const std::uint16_t partition : partitions)
        if (partition < answers_.size()) ++answers_[partition];
    listed_[address] = std::move(partitions);
}

std::size_t ListingQuorum::answered(const Listers& listers) const {
    return static_cast<std::size_t>(
        std::ranges::count_if(listers.addresses, [&](const std::string& address) {
            const auto its = listed_.find(address);
            return its != listed_.end() &&
                   std::ranges::binary_search(its->second, listers.partition);
        }));
}

bool ListingQuorum::is_partial() const {
    return std::ranges::any_of(
        lists_, [this](const Listers& listers) { return answered(listers) < listers.needed; });
}

Result<void> ListingQuorum::check(const Error& last) const {
    for (const Listers& listers : lists_) {
        const std::size_t count = answered(listers);
        if (count >= listers.needed || (r_ > 0 && answers_[listers.partition] >= r_)) continue;
        if (last.code == Code::not_permitted) return std::unexpected(last);
        const std::size_t needed = r_ > 0 ? std::min(r_, listers.needed) : listers.needed;
        return fail(Code::quorum_not_met, "partition " + std::to_string(listers.partition) + ": " +
                                              std::to_string(count) + " of its " +
                                              std::to_string(listers.addresses.size()) +
                                              " owners answered, a listing needs " +
                                              std::to_string(needed) + "; " + last.message);
    }
    return {};
}

}  // namespace dynamo
