// A quorum counts answers towards R or W (paper section 4.5).
//
// It knows nothing of messages, keys or time: its caller says which owners have answered, and it
// returns whether they are enough. While a partition moves (libdynamo/ring/transition.h) it has
// several lists of owners, and each of them needs its answers.
//
// Shape:   each owner counts once, whatever it answers and however often
// Threads: value type
#pragma once

#include <algorithm>
#include <span>
#include <utility>
#include <vector>

#include "libdynamo/base/id.h"
#include "libdynamo/ring/transition.h"

namespace dynamo {

class Quorum {
  public:
    /// R or W.
    using Kind = std::uint16_t Replication::*;

    Quorum() = default;
    explicit Quorum(std::size_t needed) : wanted_(needed), needed_(needed) {}
    /// Needs `wanted` answers from each list, or all of a shorter one. Without lists it counts
    /// `owners`. With `standard`, each list needs its own R or W instead.
    Quorum(std::size_t wanted, std::vector<OwnerList> lists, std::span<const NodeId> owners,
           Kind standard = nullptr)
        : wanted_(wanted), standard_(standard) {
        follow(std::move(lists), owners);
    }
    /// The ring has these quorums now. Call it before the other follow().
    void follow(const Replication& replication) {
        if (standard_) wanted_ = replication.*standard_;
    }
    /// Continues with other lists or owners. A new list may be longer than the one before. Owners
    /// of a list that has ended do not count any more.
    void follow(std::vector<OwnerList> lists, std::span<const NodeId> owners) {
        lists_ = std::move(lists);
        answered_.reserve(owners.size());
        needed_ = lists_.empty() ? std::min(wanted_, owners.size()) : wanted_;
        if (!lists_.empty()) return;
        std::erase_if(answered_, [&](const Answer& answer) {
            return std::ranges::find(owners, answer.owner) == owners.end();
        });
    }

    /// Counts an owner once. `by`: the node that answered, the owner or its fallback.
    void count(const NodeId& owner, const NodeId& by) {
        if (!has(owner)) answered_.push_back({owner, by});
    }
    void count(const NodeId& owner) { count(owner, owner); }
    /// The node has become an owner itself: answers that it gave as a fallback do not count any
    /// more.
    void forget_as_stand_in(const NodeId& node) {
        std::erase_if(answered_, [&](const Answer& answer) {
            return answer.by == node && answer.owner != node;
        });
    }

    [[nodiscard]] bool has(const NodeId& owner) const {
        return std::ranges::find(answered_, owner, &Answer::owner) != answered_.end();
    }
    [[nodiscard]] bool met() const {
        if (lists_.empty()) return answered_.size() >= needed_;
        return in_each_list([this](const NodeId& owner) { return has(owner); });
    }
    /// Returns whether answers of these owners would be enough.
    [[nodiscard]] bool could_be_met_by(const std::vector<NodeId>& owners) const {
        if (lists_.empty()) return owners.size() >= needed_;
        return in_each_list(
            [&](const NodeId& owner) { return std::ranges::find(owners, owner) != owners.end(); });
    }
    [[nodiscard]] std::size_t answered() const { return answered_.size(); }
    [[nodiscard]] std::size_t needed() const { return needed_; }

  private:
    struct Answer {
        NodeId owner;
        NodeId by;
    };
    template <typename Counts>
    [[nodiscard]] bool in_each_list(const Counts& counts) const {
        return std::ranges::all_of(lists_, [&](const OwnerList& list) {
            const auto there = std::ranges::count_if(list.owners, counts);
            const std::size_t needed = standard_ ? list.replication.*standard_ : needed_;
            return static_cast<std::size_t>(there) >= std::min(needed, list.owners.size());
        });
    }

    std::size_t wanted_ = 0;  ///< requested number
    std::size_t needed_ = 0;  ///< limited by the number of owners
    Kind standard_ = nullptr;
    std::vector<OwnerList> lists_;
    std::vector<Answer> answered_;
};

}  // namespace dynamo
