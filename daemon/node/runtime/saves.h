// Saves are the slow file work of a node. They run beside the loop, one at a time, and the node
// serves requests meanwhile.
//
//     a step asks ──► wanted ──► running ──► Node::on_saved()
//     (Outbox)        gathers what is asked while another one runs
//
// Every save syncs all that the shards have committed, and then writes its files (round.h). So a
// part that has to wait for the disk takes next(), and goes on when that number is done.
//
// Threads: changed in steps of the whole node only; a running save is not changed
#pragma once

#include <cstdint>
#include <optional>

#include "daemon/node/runtime/outbox.h"

namespace dynamo {

struct Save {
    bool secures_notes = false;  ///< as in Storage::make_durable()
    std::optional<RingState> ring;
    std::optional<wire::Ballots> vote;
};

class Saves {
  public:
    /// Saves are counted from 1, so number 0 is always done.
    using Number = std::uint64_t;

    /// Returns the save that covers the present step, if the step asks for one.
    [[nodiscard]] Number next() const { return begun_ + 1; }
    [[nodiscard]] bool is_done(Number number) const { return number <= done_; }
    [[nodiscard]] bool is_running() const { return running_.has_value(); }
    /// Returns whether no message may leave (Outbox::holds_all).
    [[nodiscard]] bool holds_all() const { return !is_done(holds_all_until_); }

    /// Takes what a round's steps have asked for out of their outbox.
    void gather(Outbox& outbox);
    /// Returns the save to run now, which is valid until end(); null if there is none.
    [[nodiscard]] const Save* begin();
    /// Returns the save that has run.
    [[nodiscard]] Save end();

  private:
    std::optional<Save> wanted_;
    std::optional<Save> running_;
    Number begun_ = 0;
    Number done_ = 0;
    Number holds_all_until_ = 0;
};

}  // namespace dynamo
