// Brings the registers of one partition under the newest ring version (voter.h), a page at a time.
// tests/models/register_pages.py checks the rules.
//
//     reading ──► a majority of each list has sent its page, and has the highest floor
//        ▲                                     │
//        │                                     ▼
//        └── a majority of the new list ◄── storing
//            holds each register
//
// Whoever answers knows the new ring, and refuses coordinators that do not. So if the latest value
// is chosen, only a ballot of the new version can follow it. The new owners store such a value
// without a promise, under a ballot below all that can follow. Any other register is written anew
// by a round of its own. Owners of an older release get only such rounds.
//
// Each new owner is responsible for all of this. Questions tell how far their sender is, so the
// others wait as long as one makes progress, and go on from there if it stops.
//
// Shape:   one page of each owner in memory
// Threads: event loop only
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "daemon/node/registers/voter.h"

namespace dynamo {

class RegisterMove {
  public:
    /// It is valid while the partition has the same lists.
    RegisterMove(NodeRuntime& runtime, RegisterVoter& voter,
                 const FailureDetector& failure_detector, std::uint16_t partition);

    /// Adds the registers that need a round of their own to `rounds`.
    void advance(std::vector<Bytes>& rounds);
    [[nodiscard]] bool is_done() const { return stage_ == Stage::done; }
    /// Returns the share of the partition's registers that has not moved yet, from 0 to 1.
    [[nodiscard]] double share_left() const;
    [[nodiscard]] Instant wake_at() const { return wake_at_; }

    /// Returns false if it answers another question.
    [[nodiscard]] bool on(const NodeId& from, const wire::RegisterRowsReply& reply);
    /// The question of another new owner.
    void on(const NodeId& from, const wire::RegisterRowsAsk& ask);
    void on_round_ended(const Bytes& key, bool has_succeeded);

  private:
    enum class Stage : std::uint8_t { waiting, reading, throttled, storing, done };
    struct Page {
        std::vector<wire::RegisterRow> chosen;  ///< with their new ballots
        std::set<Bytes> unsettled;              ///< keys that need a round
        Bytes next;                             ///< empty after the last page
    };

    void enter(Stage stage);
    void read();
    void wait_for_throttle();
    void store(std::vector<Bytes>& rounds);
    void end_page();

    [[nodiscard]] wire::RegisterRowsAsk question() const;
    void ask_missing(std::span<const NodeId> nodes);
    void take(const NodeId& from, const wire::RegisterRowsReply& reply);
    [[nodiscard]] bool has_answered(const NodeId& node) const;
    /// Call it once enough have answered. Returns whether others may still do so in time.
    [[nodiscard]] bool awaits_others(std::span<const NodeId> nodes);
    [[nodiscard]] Page merge_answers() const;
    /// `held`: what each owner has of one register.
    [[nodiscard]] std::optional<wire::RegisterRow> chosen_of(
        const std::map<NodeId, const wire::RegisterRow*>& held) const;

    NodeRuntime& runtime_;
    RegisterVoter& voter_;
    const FailureDetector& failure_detector_;
    std::uint16_t partition_;
    Stage stage_ = Stage::waiting;
    Bytes first_;  ///< all rows before it have moved
    Floor floor_;  ///< the highest that was heard of
    bool has_rows_ = false;
    bool has_waited_ = false;                ///< for another owner, at this page
    std::map<NodeId, std::uint64_t> asked_;  ///< ids of open questions
    std::map<NodeId, wire::RegisterRowsReply> answers_;
    std::set<NodeId> unable_;        ///< they have answered with an error
    std::uint64_t answered_in_ = 0;  ///< the commit with this node's own answer
    Page page_;
    std::set<Bytes> begun_;   ///< unsettled keys whose round runs
    std::set<Bytes> failed_;  ///< the same, whose round is repeated with the questions
    Instant asks_at_;
    std::optional<Instant> awaits_until_;
    Instant wake_at_;
};

}  // namespace dynamo
