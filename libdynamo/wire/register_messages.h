// The messages of registers: keys that have one winner (daemon/node/registers/voter.h).
//
// Threads: value type
#pragma once

#include <compare>
#include <cstdint>
#include <vector>

#include "libdynamo/wire/codec.h"
#include "libdynamo/wire/peer_status.h"
#include "libdynamo/wire/traits.h"

namespace dynamo::wire {

/// Orders the attempts to change registers. No two attempts have the same ballot.
struct RegisterBallot {
    std::uint64_t version = 0;  ///< the ring version of the partition's newest list of owners
    std::uint64_t round = 0;    ///< 0: no ballot
    std::uint64_t run = 0;      ///< of the coordinator's process
    auto operator<=>(const RegisterBallot&) const = default;
    [[nodiscard]] bool is_none() const { return round == 0; }
    static constexpr auto fields(auto&& use) {
        return use(field("version", &RegisterBallot::version),
                   field("round", &RegisterBallot::round), field("run", &RegisterBallot::run));
    }
};

/// What a register holds.
struct RegisterValue {
    RegisterBallot made;  ///< under which it was first proposed: no other value has it
    /// `made` of the values before it, the latest first, at most most_remembered. They tell a
    /// coordinator whether its value was among them.
    std::vector<RegisterBallot> before;
    Bytes object;  ///< encode(Object) with one version, which may be a tombstone
    /// Who has changed it lately, and up to when that is unknown
    /// (daemon/node/registers/recent_calls.h).
    Bytes calls = {};
    std::int64_t forgotten_ms = 0;
    bool operator==(const RegisterValue&) const = default;
    static constexpr std::size_t most_remembered = 8;
    [[nodiscard]] bool is_none() const { return made.is_none(); }
    static constexpr auto fields(auto&& use) {
        return use(field("made", &RegisterValue::made), field("before", &RegisterValue::before),
                   bin("object", &RegisterValue::object), bin("calls", &RegisterValue::calls),
                   field("forgotten_ms", &RegisterValue::forgotten_ms));
    }
};

/// A coordinator's question to an owner of the key.
struct RegisterAsk {
    enum class Kind : std::uint8_t {
        look = 0,     ///< what does it hold?
        promise = 1,  ///< accept nothing under an earlier ballot from now on; what does it hold?
        accept = 2,   ///< store `value`
        remove = 3,   ///< all owners hold the tombstone of this ballot: forget the register
    };
    std::uint64_t id = 0;
    Kind kind = Kind::look;
    Bytes key;
    RegisterBallot ballot;
    std::uint64_t run = 0;  ///< accept: the receiver's run when it promised
    RegisterValue value;
    RegisterBallot next;  ///< accept: promised at once for the coordinator's next change
    /// The ring version of the oldest list in force, as the sender knows it. Owners refuse others:
    /// a list that has ended may still hold what the present owners have removed.
    std::uint64_t base = 0;
    static constexpr auto fields(auto&& use) {
        return use(field("id", &RegisterAsk::id), field("kind", &RegisterAsk::kind),
                   bin("key", &RegisterAsk::key), field("ballot", &RegisterAsk::ballot),
                   field("run", &RegisterAsk::run), field("value", &RegisterAsk::value),
                   field("next", &RegisterAsk::next), field("base", &RegisterAsk::base));
    }
};
template <>
struct LastOf<RegisterAsk::Kind> {
    static constexpr RegisterAsk::Kind value = RegisterAsk::Kind::remove;
};

struct RegisterReply {
    std::uint64_t id = 0;
    PeerStatusCode status = PeerStatusCode::ok;
    RegisterAsk::Kind kind = RegisterAsk::Kind::look;  ///< of the question
    RegisterBallot ballot;                             ///< of the question
    bool granted = false;
    std::uint64_t run = 0;    ///< of the sender
    RegisterBallot promised;  ///< the latest that it has promised
    RegisterBallot accepted;  ///< under which it accepted `value`
    RegisterValue value;      ///< what it holds; none in the answer to `accept`
    RegisterBallot floor;  ///< the latest ballot of a register of the partition that is forgotten
    std::int64_t lost_ms = 0;       ///< Loss::lost_ms of the partition, unless it was accepted
    std::int64_t forgotten_ms = 0;  ///< as in RegisterValue, of all registers below `floor`
    /// Without a value: the round of the key's last delete, by its ordinary record.
    std::uint64_t deleted_round = 0;
    static constexpr Traits traits{.shows_records = true, .is_answer = true};
    static constexpr auto fields(auto&& use) {
        return use(field("id", &RegisterReply::id), field("status", &RegisterReply::status),
                   field("kind", &RegisterReply::kind), field("ballot", &RegisterReply::ballot),
                   field("granted", &RegisterReply::granted), field("run", &RegisterReply::run),
                   field("promised", &RegisterReply::promised),
                   field("accepted", &RegisterReply::accepted),
                   field("value", &RegisterReply::value), field("floor", &RegisterReply::floor),
                   field("lost_ms", &RegisterReply::lost_ms),
                   field("forgotten_ms", &RegisterReply::forgotten_ms),
                   field("deleted_round", &RegisterReply::deleted_round));
    }
};

struct RegisterRow {
    Bytes row;  ///< 8 bytes of position, then the key
    RegisterBallot accepted;
    RegisterValue value;
    static constexpr auto fields(auto&& use) {
        return use(bin("row", &RegisterRow::row), field("accepted", &RegisterRow::accepted),
                   field("value", &RegisterRow::value));
    }
};

/// Asks an owner for its registers of a partition, a page at a time.
struct RegisterRowsAsk {
    std::uint64_t id = 0;
    std::uint16_t partition = 0;
    Bytes first;  ///< the row to start at; empty: the first
    /// The receiver raises its own to these (RegisterReply).
    RegisterBallot floor = {};
    std::int64_t forgotten_ms = 0;
    // The rest is for a ring change (daemon/node/moves/register_move.h).
    std::uint64_t version = 0;             ///< as in RegisterBallot
    std::uint64_t base = 0;                ///< as in RegisterAsk
    std::uint64_t max_bytes = 0;           ///< of the page; 0: the receiver's limit
    std::vector<RegisterRow> chosen = {};  ///< to be stored; the reply then has no page
    bool leads = false;    ///< the sender moves registers, and has moved all before `first`
    bool is_done = false;  ///< it has moved all; the reply has no page
    static constexpr Traits traits{.shows_records = true};
    static constexpr auto fields(auto&& use) {
        return use(
            field("id", &RegisterRowsAsk::id), field("partition", &RegisterRowsAsk::partition),
            bin("first", &RegisterRowsAsk::first), field("floor", &RegisterRowsAsk::floor),
            field("forgotten_ms", &RegisterRowsAsk::forgotten_ms),
            field("version", &RegisterRowsAsk::version), field("base", &RegisterRowsAsk::base),
            field("max_bytes", &RegisterRowsAsk::max_bytes),
            field("chosen", &RegisterRowsAsk::chosen), field("leads", &RegisterRowsAsk::leads),
            field("is_done", &RegisterRowsAsk::is_done));
    }
};
struct RegisterRowsReply {
    std::uint64_t id = 0;
    /// not_ready: it has lost registers, and these are what is left.
    PeerStatusCode status = PeerStatusCode::ok;
    std::vector<RegisterRow> rows;
    Bytes next;  ///< start of the next page; empty: this is the last
    RegisterBallot floor;
    std::int64_t lost_ms = 0;       ///< Loss::lost_ms of the partition, unless it was accepted
    std::int64_t forgotten_ms = 0;  ///< as in RegisterReply
    /// The question's `version` and `base` are the sender's. Only then has it stored `chosen`.
    bool has_same_lists = false;
    // Only from a node with a limit of moves (daemon/node/registers/move_limits.h).
    std::uint64_t max_bytes = 0;  ///< of the next page that it sends or stores
    std::uint64_t rest_us = 0;    ///< it asks for a pause before that page
    static constexpr Traits traits{.shows_records = true, .is_answer = true};
    static constexpr auto fields(auto&& use) {
        return use(field("id", &RegisterRowsReply::id), field("status", &RegisterRowsReply::status),
                   field("rows", &RegisterRowsReply::rows), bin("next", &RegisterRowsReply::next),
                   field("floor", &RegisterRowsReply::floor),
                   field("lost_ms", &RegisterRowsReply::lost_ms),
                   field("forgotten_ms", &RegisterRowsReply::forgotten_ms),
                   field("has_same_lists", &RegisterRowsReply::has_same_lists),
                   field("max_bytes", &RegisterRowsReply::max_bytes),
                   field("rest_us", &RegisterRowsReply::rest_us));
    }
};

}  // namespace dynamo::wire
