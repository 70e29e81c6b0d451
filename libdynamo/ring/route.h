// Finds the nodes that serve a key, without asking another node (paper sections 4.3, 4.6).
//
// Built once per ring state; every lookup is a table access. While a partition moves, several of
// its lists are live (transition.h). `owners` and functions named after it use the newest list,
// that of the current ring; `lists`, `serving` and `serves` use all live lists.
//
// Shape:   owners are distinct, at most N; fallbacks are the other members, clockwise
// Threads: thread-safe, except for follow_notes()
#pragma once

#include <map>
#include <span>
#include <vector>

#include "libdynamo/ring/ring.h"
#include "libdynamo/ring/transition.h"

namespace dynamo {

class Routes {
  public:
    Routes() = default;  ///< without members: every list is empty
    /// `digest` is the head's (wire/state_codec.h).
    Routes(const RingState& state, const Sha256& digest);
    /// Returns whether this is the digest of its head.
    [[nodiscard]] bool is_of(const Sha256& digest) const {
        return number_ != 0 && digest == digest_;
    }
    /// The same as new routes, at a small part of the cost. `state` has the same head, and knows
    /// all that the earlier state knew.
    void follow_notes(const RingState& state) { follow_notes(state, moving()); }

    [[nodiscard]] std::uint64_t number() const { return number_; }
    /// Returns the first four bytes of the head's digest, big-endian: peers compare it together
    /// with the number.
    [[nodiscard]] std::uint32_t fingerprint() const { return fingerprint_; }
    [[nodiscard]] std::uint16_t partitions() const { return partitions_; }
    [[nodiscard]] std::uint16_t partition_of(const Position& position) const;

    [[nodiscard]] const std::vector<Member>& members() const { return members_; }
    /// Returns the members, and removed nodes that have not transferred all their data yet.
    [[nodiscard]] const std::vector<Member>& peers() const { return peers_; }
    /// Searches the peers.
    [[nodiscard]] const Member* find(const NodeId& id) const;
    [[nodiscard]] bool is_member(const NodeId& id) const;
    /// Returns whether its storage was declared lost.
    [[nodiscard]] bool is_lost(const NodeId& id) const;
    /// Returns whether it was removed, and has handed over all its data.
    [[nodiscard]] bool has_left(const NodeId& id) const { return released_.contains(id); }
    /// Returns the nodes whose removal was forced (Epoch::forced).
    [[nodiscard]] const std::map<NodeId, WallMs>& forced() const { return forced_; }

    /// Returns N, R and W of the newest lists.
    [[nodiscard]] const Replication& replication() const { return replication_; }
    /// Returns the lowest N, R and W of any live list.
    [[nodiscard]] const Replication& least() const { return least_; }

    /// Returns the preference list of a partition, most preferred first.
    [[nodiscard]] std::span<const NodeId> owners(std::uint16_t partition) const;
    [[nodiscard]] bool is_owner(const NodeId& node, std::uint16_t partition) const;
    /// Returns the epoch in which that list was introduced.
    [[nodiscard]] std::uint64_t version(std::uint16_t partition) const;
    /// Returns the epoch of the oldest live list: equal to version() while the partition is stable.
    [[nodiscard]] std::uint64_t base(std::uint16_t partition) const;
    /// Returns whether the partition has only one live list.
    [[nodiscard]] bool stable(std::uint16_t partition) const { return lists(partition).empty(); }
    /// Returns the live lists, the oldest first; none while the partition is stable, because
    /// owners() is then the only one.
    [[nodiscard]] const std::vector<OwnerList>& lists(std::uint16_t partition) const;
    /// Returns a copy of them, or of the only list.
    [[nodiscard]] std::vector<OwnerList> all_lists(std::uint16_t partition) const;
    /// Returns the nodes of all live lists, each once: those of the oldest list first.
    [[nodiscard]] std::span<const NodeId> serving(std::uint16_t partition) const;
    [[nodiscard]] bool serves(const NodeId& node, std::uint16_t partition) const;
    /// Compares this ring with the ring `number` of a node that sent a request for the partition.
    enum class RingComparison : std::uint8_t {
        same,    ///< both have the newest list
        newer,   ///< the partition's list has changed since
        behind,  ///< the sender has a ring that is not known here
    };
    [[nodiscard]] RingComparison standing(std::uint64_t number, std::uint16_t partition) const;
    /// Returns the members outside all live lists, in the order in which they are used as
    /// fallbacks: the first owners of the following partitions, clockwise, distinct, then all
    /// others. Only the first `limit` are looked for.
    [[nodiscard]] std::vector<NodeId> fallbacks(std::uint16_t partition,
                                                std::size_t limit = max_members) const;
    /// Returns the partitions that the node owns, ascending.
    [[nodiscard]] const std::vector<std::uint16_t>& owned_by(const NodeId& node) const;
    /// Returns the partitions that the node serves, ascending.
    [[nodiscard]] const std::vector<std::uint16_t>& served_by(const NodeId& node) const;
    /// Returns whether the node, an owner in the newest list, is known to have a complete copy of a
    /// moving partition.
    [[nodiscard]] bool is_synced(const NodeId& node, std::uint16_t partition) const;
    /// Returns whether the node is a new owner of a moving partition, and not known to be complete.
    [[nodiscard]] bool is_being_filled(const NodeId& node, std::uint16_t partition) const;
    /// Returns the partitions with more than one live list.
    [[nodiscard]] std::vector<std::uint16_t> moving() const;

  private:
    void follow_notes(const RingState& state, const std::vector<std::uint16_t>& may_move);

    Sha256 digest_{};
    std::uint64_t number_ = 0;
    std::uint32_t fingerprint_ = 0;
    std::uint16_t partitions_ = 0;
    std::vector<Member> members_;
    std::vector<Member> peers_;  ///< sorted by id
    std::vector<NodeId> lost_;   ///< sorted
    std::map<NodeId, WallMs> forced_;
    std::map<NodeId, std::uint64_t> released_;
    Replication replication_;
    Replication least_;
    std::vector<std::uint64_t> version_;
    std::size_t list_size_ = 0;
    std::vector<NodeId> owners_;  ///< one list after the other
    std::map<NodeId, std::vector<std::uint16_t>> owned_;
    struct Moving {
        std::vector<OwnerList> lists;
        std::vector<NodeId> serving;
        std::vector<NodeId> synced;
    };
    std::map<std::uint16_t, Moving> moving_;
    /// Only for nodes where it differs from owned_.
    std::map<NodeId, std::vector<std::uint16_t>> served_;
};

}  // namespace dynamo
