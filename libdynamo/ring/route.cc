#include "libdynamo/ring/route.h"

#include <algorithm>
#include <set>

namespace dynamo {

namespace {

/// Returns the former members, with their latest properties.
std::map<NodeId, Member> former_members(const RingState& state) {
    std::map<NodeId, Member> former;
    for (const Epoch& epoch : state.epochs)
        for (const Member& member : epoch.members)
            if (!std::ranges::binary_search(state.head().members, member.id, {}, &Member::id))
                former[member.id] = member;
    return former;
}

}  // namespace

Routes::Routes(const RingState& state, const Sha256& digest)
    : digest_(digest),
      number_(state.head().number),
      partitions_(state.head().partitions),
      members_(state.head().members),
      lost_(state.head().lost),
      forced_(state.head().forced),
      replication_(replication_of(state.settings, state.head())),
      version_(state.head().version),
      list_size_(std::min<std::size_t>(state.head().copies, members_.size())) {
    const Epoch& head = state.head();
    for (std::size_t i = 0; i < sizeof fingerprint_; ++i)
        fingerprint_ = fingerprint_ << 8 | digest[i];
    std::vector<std::vector<std::uint16_t>> owned(members_.size());
    std::vector<std::uint16_t> changed;
    owners_.reserve(partitions_ * list_size_);
    for (std::uint16_t p = 0; p < partitions_; ++p) {
        for (std::size_t rank = 0; rank < list_size_; ++rank) {
            const std::uint16_t index = head.table[std::size_t{p} * head.copies + rank];
            owners_.push_back(members_[index].id);
            owned[index].push_back(p);
        }
        if (version_[p] > state.epochs.front().number) changed.push_back(p);
    }
    for (std::size_t i = 0; i < members_.size(); ++i)
        owned_.emplace_hint(owned_.end(), members_[i].id, std::move(owned[i]));
    follow_notes(state, changed);
}

void Routes::follow_notes(const RingState& state, const std::vector<std::uint16_t>& may_move) {
    peers_ = members_;
    released_ = state.released;
    for (const NodeId& node : lost_) released_.erase(node);
    for (auto& [id, member] : former_members(state))
        if (!is_released(state, id) && !is_lost(id))
            peers_.insert(std::ranges::lower_bound(peers_, id, {}, &Member::id), std::move(member));
    least_ = replication_;
    moving_.clear();
    served_.clear();
    for (const std::uint16_t p : may_move)
        if (auto lists = live_lists(state, p); lists.size() > 1)
            moving_[p].lists = std::move(lists);
    for (auto& [p, moving] : moving_) {
        for (const OwnerList& list : moving.lists)
            for (const NodeId& owner : list.owners)
                if (std::ranges::find(moving.serving, owner) == moving.serving.end())
                    moving.serving.push_back(owner);
        for (const OwnerList& list : moving.lists)
            for (const auto field :
                 {&Replication::copies, &Replication::read_quorum, &Replication::write_quorum})
                least_.*field = std::min(least_.*field, list.replication.*field);
        for (const NodeId& owner : owners(p))
            if (dynamo::is_synced(state, version_[p], owner, p)) moving.synced.push_back(owner);
        for (const NodeId& node : moving.serving) {
            if (is_owner(node, p)) continue;
            auto& served = served_.try_emplace(node, owned_by(node)).first->second;
            served.insert(std::ranges::lower_bound(served, p), p);
        }
    }
}

std::uint16_t Routes::partition_of(const Position& position) const {
    return partitions_ == 0 ? std::uint16_t{0} : dynamo::partition_of(position, partitions_);
}

const Member* Routes::find(const NodeId& id) const {
    // Each message asks several times, and equality costs a third of an ordering.
    constexpr std::size_t few_peers = 8;
    if (peers_.size() <= few_peers) {
        for (const Member& peer : peers_)
            if (peer.id == id) return &peer;
        return nullptr;
    }
    const auto at = std::ranges::lower_bound(peers_, id, {}, &Member::id);
    return at != peers_.end() && at->id == id ? &*at : nullptr;
}

bool Routes::is_member(const NodeId& id) const {
    return std::ranges::binary_search(members_, id, {}, &Member::id);
}

bool Routes::is_lost(const NodeId& id) const { return std::ranges::binary_search(lost_, id); }

std::span<const NodeId> Routes::owners(std::uint16_t partition) const {
    if (partition >= partitions_) return {};
    return std::span(owners_).subspan(partition * list_size_, list_size_);
}

bool Routes::is_owner(const NodeId& node, std::uint16_t partition) const {
    return std::ranges::count(owners(partition), node) > 0;
}

std::uint64_t Routes::version(std::uint16_t partition) const {
    return partition < partitions_ ? version_[partition] : 0;
}

std::uint64_t Routes::base(std::uint16_t partition) const {
    const auto& live = lists(partition);
    return live.empty() ? version(partition) : live.front().version;
}

const std::vector<OwnerList>& Routes::lists(std::uint16_t partition) const {
    static const std::vector<OwnerList> none;
    if (moving_.empty()) return none;
    const auto at = moving_.find(partition);
    return at == moving_.end() ? none : at->second.lists;
}

std::vector<OwnerList> Routes::all_lists(std::uint16_t partition) const {
    if (!stable(partition)) return lists(partition);
    const auto only = owners(partition);
    return {{version(partition), {only.begin(), only.end()}, replication_}};
}

std::span<const NodeId> Routes::serving(std::uint16_t partition) const {
    if (moving_.empty()) return owners(partition);
    const auto at = moving_.find(partition);
    return at == moving_.end() ? owners(partition) : at->second.serving;
}

bool Routes::serves(const NodeId& node, std::uint16_t partition) const {
    return std::ranges::count(serving(partition), node) > 0;
}

Routes::RingComparison Routes::standing(std::uint64_t number, std::uint16_t partition) const {
    if (number > number_) return RingComparison::behind;
    return number < version(partition) ? RingComparison::newer : RingComparison::same;
}

bool Routes::is_synced(const NodeId& node, std::uint16_t partition) const {
    const auto at = moving_.find(partition);
    return at != moving_.end() &&
           std::ranges::find(at->second.synced, node) != at->second.synced.end();
}

bool Routes::is_being_filled(const NodeId& node, std::uint16_t partition) const {
    return !stable(partition) && serves(node, partition) && !is_synced(node, partition) &&
           std::ranges::count(lists(partition).front().owners, node) == 0;
}

std::vector<NodeId> Routes::fallbacks(std::uint16_t partition, std::size_t limit) const {
    if (partition >= partitions_) return {};
    const auto in_lists = serving(partition);
    std::set<NodeId> seen(in_lists.begin(), in_lists.end());
    const auto serving_members =
        std::ranges::count_if(in_lists, [this](const NodeId& node) { return is_member(node); });
    const std::size_t others =
        std::min(limit, members_.size() - static_cast<std::size_t>(serving_members));
    std::vector<NodeId> standing_in;
    const auto take = [&](const NodeId& node) {
        if (seen.insert(node).second) standing_in.push_back(node);
    };
    for (std::size_t step = 1; step < partitions_ && standing_in.size() < others; ++step)
        take(owners_[(partition + step) % partitions_ * list_size_]);
    for (std::size_t i = 0; standing_in.size() < others; ++i) take(members_[i].id);
    return standing_in;
}

namespace {

const std::vector<std::uint16_t>& partitions_in(
    const std::map<NodeId, std::vector<std::uint16_t>>& nodes, const NodeId& node) {
    static const std::vector<std::uint16_t> nothing;
    const auto at = nodes.find(node);
    return at == nodes.end() ? nothing : at->second;
}

}  // namespace

const std::vector<std::uint16_t>& Routes::owned_by(const NodeId& node) const {
    return partitions_in(owned_, node);
}

const std::vector<std::uint16_t>& Routes::served_by(const NodeId& node) const {
    return partitions_in(served_.contains(node) ? served_ : owned_, node);
}

std::vector<std::uint16_t> Routes::moving() const {
    std::vector<std::uint16_t> partitions;
    for (const auto& [partition, moving] : moving_) partitions.push_back(partition);
    return partitions;
}

}  // namespace dynamo
