// Brings registers to where they belong, in two cases (voter.h):
//
//     the ring has changed     each new owner sees to it that they move (register_move.h). Only
//                              then may its copy of the partition count as complete.
//     this node has lost its   it copies what so many other owners hold that one of them has seen
//     registers                each value that was chosen. Until then it does not vote.
//
// If all other owners have answered there is nothing left to copy. If too many of them have lost
// their registers too, the ordinary records stand in, and the partition counts as lost
// (daemon/node/runtime/losses.h).
//
// Shape:   a few partitions at a time
// Threads: event loop only
#pragma once

#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "daemon/node/moves/register_move.h"
#include "daemon/node/registers/turns.h"
#include "daemon/node/registers/voter.h"
#include "daemon/node/runtime/background_part.h"

namespace dynamo {

class RegisterCopies final : public BackgroundPart {
  public:
    RegisterCopies(NodeRuntime& runtime, LocalStore& objects, RegisterVoter& voter,
                   RegisterTurns& turns, const FailureDetector& failure_detector)
        : runtime_(runtime),
          objects_(objects),
          lost_(objects.lost_registers()),
          voter_(voter),
          failure_detector_(failure_detector),
          turns_(turns) {}

    /// The ring has changed, or the lists in force have.
    void on_ring() override;
    void rolled_back() override;
    void on(const NodeId& from, const wire::RegisterRowsReply& reply);
    void on(const NodeId& from, const wire::RegisterRowsAsk& ask);
    void tick() override;
    [[nodiscard]] Instant wake_at() const override;

    /// Returns how many partitions' registers this node has yet to receive for a ring change; one
    /// that is under way counts in part.
    [[nodiscard]] double partitions_left() const;
    /// Returns registers that are to be written anew.
    [[nodiscard]] std::vector<Bytes> take_keys() { return std::exchange(keys_, {}); }
    /// Returns partitions whose registers all lists have, and the version of the newest list.
    using Carried = std::vector<std::pair<std::uint16_t, std::uint64_t>>;
    [[nodiscard]] Carried take_carried() { return std::exchange(carried_, {}); }

  private:
    struct Source {
        std::uint64_t asked = 0;  ///< id of the question
        Bytes next;
        bool done = false;
        bool whole = true;  ///< it had lost none itself at any of its answers
    };
    struct Job {
        std::unique_ptr<RegisterMove> move;  ///< none: this node has lost its registers
        std::uint64_t version = 0;
        std::uint64_t base = 0;
        Instant asks_again;
        // Of a loss.
        std::map<NodeId, Source> sources;
        WallMs lost_ms = 0;  ///< as other owners report it
        bool is_settled = false;
    };
    [[nodiscard]] std::map<std::uint16_t, Job> wanted() const;
    /// Goes on with the jobs that are still wanted by the same lists.
    void follow();
    void work_on(std::uint16_t partition, Job& job);
    void ask(std::uint16_t partition, const NodeId& node, Source& source);
    void take(std::uint16_t partition, Job& job, const NodeId& from,
              const wire::RegisterRowsReply& reply);
    /// `or_all_asked`: it is also enough that no owner is left to ask.
    [[nodiscard]] bool has_each_value(std::uint16_t partition, const Job& job,
                                      bool or_all_asked) const;
    [[nodiscard]] bool has_each_value(std::span<const NodeId> owners, const Job& job,
                                      bool or_all_asked) const;
    /// All was copied that can be. Returns whether this node may vote again.
    [[nodiscard]] bool settle(std::uint16_t partition, Job& job);
    /// Returns whether the job is done.
    [[nodiscard]] bool advance(std::uint16_t partition, Job& job);

    NodeRuntime& runtime_;
    LocalStore& objects_;
    LostRegisters& lost_;
    RegisterVoter& voter_;
    const FailureDetector& failure_detector_;
    RegisterTurns& turns_;
    std::map<std::uint16_t, Job> jobs_;
    /// Moving partitions whose registers were carried, with the version of the list.
    std::map<std::uint16_t, std::uint64_t> finished_;
    std::set<std::uint16_t> followed_;  ///< the losses that `jobs_` was made for
    std::vector<std::uint16_t> served_;
    std::vector<Bytes> keys_;
    Carried carried_;
    std::size_t restored_bytes_ = 0;  ///< in the present step
};

}  // namespace dynamo
