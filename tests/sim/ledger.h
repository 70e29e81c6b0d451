// The ledger: every write of a run, the writes that each one supersedes, and who has held it.
//
// It knows what clients meant, not what the store made of it. A put with a context supersedes what
// its client had been shown; a blind one nothing. What an observing put or a delete has seen is
// known to its coordinator only: there the effect of its minting on the coordinator's own record is
// taken, and compared with what the answer claims later.
//
// With `past` so known, any state of a key is right exactly if its siblings are the maximal ones of
// the writes that its clock covers: no loss, no return, no false sibling, no false claim. That is
// checked on every record that any node commits.
//
// The version of a resend supersedes that of its call's first attempt, but not what that one
// supersedes: it has not seen those.
//
// Shape:   writes of a key are numbered from 0 in the order in which they were minted; `past` is
//          transitively closed, but for that
// Threads: one
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "libdynamo/version/siblings.h"
#include "tests/sim/timeline.h"
#include "tests/sim/verdict.h"
#include "tests/sim/write_set.h"

namespace dynamo::sim {

/// A put that was handed to the store, found again by its value, which no other put has.
struct Intent {
    Bytes key;
    Bytes value;
    bool once = false;      ///< its client does not send it again
    bool observes = false;  ///< what it supersedes, its coordinator decides
    WriteSet seen;          ///< otherwise: exactly these
};

struct Write {
    Dot dot;
    bool tombstone = false;
    Bytes value;
    WriteSet past;               ///< what it supersedes, without itself
    WriteSet beside;             ///< what its coordinator's record still showed when it was minted
    std::uint64_t held = 0;      ///< nodes that ever had a state that covers it durably, as bits
    std::uint64_t held_for = 0;  ///< owners for which a hint with such a state was ever durable
    unsigned minted_by = 0;      ///< a node
    bool acknowledged = false;
    bool is_destroyed = false;   ///< no disk has an intact record that covers it
    bool was_last_copy = false;  ///< damage has left one such disk
    bool is_forgiven = false;    ///< it was short of copies when a loss was accepted
    bool strict = false;         ///< and then W owners of each live list held it
    unsigned owners = 0;         ///< that held it for certain when it was acknowledged
    WallMs wall_ms = 0;
    WallMs ends_ms = 0;
    WallMs first_end_ms = 0;  ///< the earliest that it ever had, with touches
    Instant minted_at;
    CallId call;
};

/// A state of a key, as the ledger reads it.
struct Seen {
    WriteSet covered;   ///< by its clock
    WriteSet siblings;  ///< shown by it
};

class Ledger {
  public:
    /// `now`: simulated time, where there is any. `clocks_jump`: those of nodes may be wrong by
    /// hours, so a version may end for them at any time.
    explicit Ledger(
        Verdict& verdict, std::function<Instant()> now = [] { return Instant{}; },
        bool last_write_wins = false, bool clocks_jump = false)
        : verdict_(verdict),
          now_(std::move(now)),
          last_write_wins_(last_write_wins),
          clocks_jump_(clocks_jump) {}

    /// Returns whether a version with this end may count as deleted by now.
    [[nodiscard]] bool may_have_ended(WallMs ends_ms) const {
        return ends_ms != 0 && (clocks_jump_ || ends_ms <= wall_at(now_()));
    }
    /// Returns whether it has to, also for an answer that was made some seconds ago.
    [[nodiscard]] bool has_long_ended(WallMs ends_ms) const {
        constexpr WallMs slowest_answer = 10'000;
        return ends_ms != 0 && !clocks_jump_ && ends_ms + slowest_answer <= wall_at(now_());
    }

    void expect(Intent intent);
    /// What became of a put is now certain: it must never be found.
    void rule_out(const Bytes& value);

    /// A node has written `after` where it had `before` and has not committed it yet;
    /// notes what was minted.
    struct Where {
        unsigned node = 0;
        NodeId id;
        bool hint = false;  ///< kept for an owner, not its own record
    };
    void announced(const Where& where, const Bytes& key, const Object& before, const Object& after);
    /// A node asks others to store the state if they hold no more. Its one version counts as minted
    /// when any node stores it.
    void proposed(unsigned node, const Bytes& key, const Object& state);
    /// A node committed `after` where it had `before`; notes what was minted and checks the state.
    /// Returns the writes that it covers.
    WriteSet committed(unsigned node, const NodeId& id, const Bytes& key, const Object& before,
                       const Object& after, bool hint);
    /// The node has these writes as durably as the cluster promises; perhaps in a hint.
    void hold(unsigned node, std::optional<unsigned> hint_for, const Bytes& key,
              const WriteSet& writes);

    /// Reads a state; a violation when it holds what nobody wrote.
    Seen read(const Bytes& key, const Object& object);
    /// The writes that a clock covers; a violation when it covers a dot that nobody minted.
    WriteSet covered(const Bytes& key, const Clock& clock);

    /// Writes that some node's record has dropped for good when it was reduced, with all that they
    /// supersede: no state need tell of them any more.
    [[nodiscard]] const WriteSet& purged(const Bytes& key) const;
    /// With N=1 an owner that is behind tombstone GC keeps its data. No context tells any more that
    /// the destroyed writes have superseded the purged ones that it holds again.
    void only_owner_went_back(const Bytes& key);
    /// Every disk has lost its fence number, so nothing refuses a message from before tombstone GC.
    /// The same then holds for all purged writes, because a message may still hold any of them.
    void all_went_back(const Bytes& key);

    [[nodiscard]] const std::vector<Write>& writes(const Bytes& key) const;
    [[nodiscard]] std::vector<Write>& writes(const Bytes& key) { return keys_[key].writes; }
    [[nodiscard]] std::optional<std::size_t> find(const Bytes& key, const Dot& dot) const;
    /// Every minting of a put's value: more than one when it was sent again.
    [[nodiscard]] std::vector<std::size_t> find_value(const Bytes& key, const Bytes& value) const;
    [[nodiscard]] std::vector<Bytes> keys() const;

    /// The set with all that its members supersede.
    [[nodiscard]] WriteSet closure(const Bytes& key, WriteSet set) const;
    /// Its members that no other member supersedes.
    [[nodiscard]] WriteSet maximal(const Bytes& key, const WriteSet& set) const;
    /// The youngest of the set by wall clock, then by dot; the empty set of the empty set.
    [[nodiscard]] WriteSet youngest(const Bytes& key, const WriteSet& set) const;

    /// "{v17@n2/81:3 delete@n1/4711:1}": value, coordinator, birth and counter, for messages.
    [[nodiscard]] std::string show(const Bytes& key, const WriteSet& set) const;
    [[nodiscard]] std::string show(const Bytes& key, std::size_t number) const;

    /// Some states of the key that were met, for the laws of merging.
    [[nodiscard]] const std::vector<Object>& states(const Bytes& key) { return keys_[key].states; }

    /// Counted for the marks: mintings that went on with a new actor, on a hint, and so on.
    struct Counts {
        std::uint64_t minted = 0;
        std::uint64_t new_actor_after_restart = 0;
        std::uint64_t minted_by_stand_in = 0;
        std::uint64_t three_siblings = 0;
        std::uint64_t tombstones_purged = 0;
        std::uint64_t clocks_compacted = 0;
    };
    [[nodiscard]] const Counts& counts() const { return counts_; }
    void allow_touches(const Bytes& key) { touched_.insert(key); }

  private:
    struct Key {
        std::vector<Write> writes;
        std::map<Dot, std::size_t> by_dot;
        std::vector<Object> states;
        WriteSet purged;
        std::size_t commits = 0;
        std::map<Dot, std::pair<unsigned, Object>> proposals;
    };
    /// `effect`: what the minting was seen to supersede.
    void mint(unsigned node, const Bytes& key, const Sibling& sibling, WriteSet effect,
              WriteSet beside);
    /// A first copy that arrives after its resend is stored in the clock alone.
    void mint_resent_proposals(const Bytes& key, const Object& after);
    /// Puts the last write in order with the other attempts of its call.
    static void order_attempts(Key& entry);
    /// Whether a record was reduced: what is left is its live siblings, and less of its clock.
    [[nodiscard]] bool is_reduction(const Object& before, const Object& after) const;
    void purge(const Bytes& key, const Seen& was, const Seen& seen, bool erased);
    void check_state(unsigned node, const Bytes& key, const Seen& was, const Seen& seen);
    [[nodiscard]] WriteSet read_siblings(const Bytes& key, const Object& object) const;
    [[nodiscard]] WriteSet superseded(const Bytes& key, const Object& object) const;
    [[nodiscard]] const Key* find_key(const Bytes& key) const;

    Verdict& verdict_;
    std::function<Instant()> now_;
    bool last_write_wins_;
    bool clocks_jump_;
    std::map<Bytes, Key> keys_;
    std::map<Bytes, Intent> intents_;
    std::map<Bytes, bool> ruled_out_;
    Counts counts_;
    std::set<Bytes> touched_;
};

}  // namespace dynamo::sim
