// The fence number bounds how old a state may be that is stored here: it keeps a deleted value from
// coming back after its tombstone is gone (past paper section 4.4).
//
// Every member holds a fence number. It rises from e to e+1 only when every member has reached e,
// and never while the node keeps hints, or records that it does not own. Every state that is sent
// carries the fence number at which it was read. A node refuses the state if its own number is
// higher by two or more. So if no owner has changed a record for some numbers, no message, hint or
// old copy holds it in another form, and what it has superseded cannot come back when the tombstone
// is removed (daemon/node/gc/tombstone_collector.h).
//
//     notes "fence"   u64 number
//
// A new number is named only when the disk has it. While it *rises*, the node already refuses what
// it will refuse afterwards, because a crash may leave it with either number.
//
// A node that finds its number two or more behind was restored from a backup. It is *out of date*:
// it stores and answers nothing until the other members have confirmed this, and then drops its
// data. Writes that it acknowledged until then would be lost. So a node that starts is *unsure*,
// and stores nothing, until one other member has sent its number.
//
// Threads: event loop only
// Errors:  those of storage; call read() again after a failed commit
#pragma once

#include <cstdint>

#include "daemon/node/runtime/copy_state.h"
#include "daemon/storage/storage.h"

namespace dynamo {

inline constexpr std::string_view fence_row = "fence";

class Fence {
  public:
    [[nodiscard]] std::uint64_t number() const { return number_; }
    /// Returns the highest number that the disk may have.
    [[nodiscard]] std::uint64_t highest() const { return is_rising_ ? number_ + 1 : number_; }
    /// Returns whether a state that was read at fence number `stamp` is refused. The number before
    /// the present one is allowed, because a member that keeps hints for an unreachable node stays
    /// there.
    [[nodiscard]] bool is_too_old(std::uint64_t stamp) const { return stamp + 1 < highest(); }

    /// Returns the best state that a copy on this node can have.
    [[nodiscard]] CopyState best_copy() const {
        if (out_of_date()) return CopyState::out_of_date;
        return unsure_ ? CopyState::unsure : CopyState::settled;
    }
    /// Returns whether a state that was read at fence number `stamp` may be stored.
    [[nodiscard]] bool takes(std::uint64_t stamp) const {
        return allows(best_copy(), CopyUse::store) && !is_too_old(stamp);
    }

    /// Reads the number from storage. Until this succeeds the node counts as out of date. A rise
    /// goes on.
    [[nodiscard]] Result<void> read(Storage& storage);
    [[nodiscard]] bool is_known() const { return is_known_; }
    /// Returns whether storage had a number at all.
    [[nodiscard]] bool is_noted() const { return is_noted_; }

    /// A run has begun, or the ring has changed.
    void disturb() { disturbed_at_ = highest(); }
    /// Returns whether every write from before that is with an owner, or is refused for good.
    [[nodiscard]] bool is_quiet() const { return number_ >= disturbed_at_ + quiet_numbers; }

    [[nodiscard]] bool unsure() const { return unsure_; }
    void sure() { unsure_ = false; }
    /// The number may have risen without this node.
    void doubt() { unsure_ = true; }
    /// Writes the number in the present transaction, and takes it at once.
    [[nodiscard]] Result<void> set(Storage& storage, std::uint64_t number);

    // The three steps of a rise.
    void begin_rise() { is_rising_ = true; }
    [[nodiscard]] Result<void> write_rise(Storage& storage) const;
    void end_rise();
    /// Only if the higher number is not in storage.
    void abandon_rise() { is_rising_ = false; }

    [[nodiscard]] bool out_of_date() const { return out_of_date_ || !is_known_; }
    void out_of_date(bool is) { out_of_date_ = is; }

  private:
    static constexpr std::uint64_t quiet_numbers = 5;

    std::uint64_t number_ = 0;
    std::uint64_t disturbed_at_ = 0;
    bool is_rising_ = false;
    bool out_of_date_ = false;
    bool is_known_ = false;
    bool is_noted_ = false;
    bool unsure_ = true;
};

}  // namespace dynamo
