// The services that a request in progress uses, and the interface of operations.
//
// Threads: event loop only
#pragma once

#include "daemon/node/backlog/windows.h"
#include "daemon/node/local/local_store.h"
#include "daemon/node/registers/removals.h"
#include "daemon/node/registers/turns.h"
#include "daemon/node/registers/voter.h"
#include "daemon/node/runtime/failure_detector.h"
#include "daemon/node/runtime/runtime.h"
#include "daemon/node/services/quorum.h"
#include "daemon/node/services/read_turns.h"
#include "libdynamo/base/remote_clock.h"
#include "libdynamo/version/context.h"

namespace dynamo {

/// How often a node is asked again whose ring or answer is outdated. Normally once is enough: it
/// was sent the ring, or asks the members itself what it has missed.
inline constexpr int most_asks = 4;

/// The receiver of the reply: a client of this node, or the node that forwarded the request.
struct Origin {
    ClientHandle client = 0;
    std::uint64_t id = 0;
    NodeId forwarder;  ///< none: a client of this node
    wire::Attempt attempt = {};

    /// Returns whether the caller may have stopped waiting, and written again. Only for writes.
    [[nodiscard]] bool is_late(Instant now) const {
        return microseconds_of(now) >= attempt.deadline_us;
    }
    /// Returns from when it is late, or `latest`.
    [[nodiscard]] Instant late_from(Instant latest) const {
        return Instant(Duration(std::min(attempt.deadline_us, microseconds_of(latest))));
    }
};

/// What a reply rests on; see Outbox::ToClient.
struct ReplyBasis {
    bool after_write = false;
    bool is_durable = false;
};
/// Of a write that W nodes hold durably.
inline constexpr ReplyBasis durable_write{.after_write = true, .is_durable = true};
/// Of a request that has not begun. It rests on nothing, so it waits for no sync.
inline constexpr ReplyBasis early_refusal{.is_durable = true};

struct OperationServices {
    NodeRuntime& runtime;
    LocalStore& objects;
    FailureDetector& failure_detector;
    RegisterVoter& registers;
    RegisterTurns& turns;
    ReadTurns& read_turns;
    Removals& removals;
    Windows& windows;

    void answer(const Origin& origin, wire::ClientReply&& reply, ReplyBasis basis = {});
    void answer(const Origin& origin, Error error, ReplyBasis basis = {});
    /// The error also holds for the earlier attempts of the call.
    void answer_never_applied(const Origin& origin, Error error, bool is_durable);
    /// Returns the error for requests that arrive while this node's data may be outdated.
    [[nodiscard]] static Error put_back();
    /// Counts a write that is late, and returns its error.
    [[nodiscard]] Error too_late();

    /// Returns the token that a client receives, with the tags of this node.
    [[nodiscard]] Bytes token_of(Context context) const;
    /// Returns what a client has seen according to its token. bad_context: it is damaged, of
    /// another key, or was not made by a node.
    [[nodiscard]] Result<Context> context_in(BytesView token, const Position& position) const;

    /// Returns the quorum for a request, over the partition's lists in force. `asked`: the
    /// request's value; 0: the cluster's default. bad_request if it is more than N.
    [[nodiscard]] Result<Quorum> quorum(std::uint32_t asked, Quorum::Kind standard,
                                        std::uint16_t partition, std::string_view name) const;

    /// Returns whether the owner should coordinate writes, if there is a choice.
    [[nodiscard]] bool takes_writes(const NodeId& owner) const;
    /// Returns the node that should coordinate a client's write of a consistent key.
    [[nodiscard]] NodeId register_coordinator(const Bytes& key, std::uint16_t partition,
                                              bool is_addition) const;

  private:
    [[nodiscard]] wire::ErrorReply counted(Error error);
};

/// A request between its first step and its last reply: a small state machine.
class Operation {
  public:
    Operation() = default;
    Operation(const Operation&) = delete;
    Operation& operator=(const Operation&) = delete;
    virtual ~Operation() = default;

    virtual void start() = 0;
    virtual void on(const NodeId&, const wire::ReadReply&) {}
    virtual void on(const NodeId&, const wire::WriteReply&) {}
    virtual void on(const NodeId&, const wire::RegisterReply&) {}
    virtual void on(const NodeId&, const wire::ConditionalReply&) {}
    /// It may begin: the requests before it that change the same register have ended, or enough of
    /// the large reads, or the dot of its record is not reserved any more.
    virtual void on_turn() {}
    /// The copy that it has noted in Unsynced is durable. It may not write: the commit is over.
    /// Returns whether wake_at() may be earlier now.
    [[nodiscard]] virtual bool on_durable() { return false; }
    /// The node's address refuses connections.
    virtual void on_unreachable(const NodeId& node) = 0;
    virtual void on_timer() = 0;
    /// The commit after the present steps failed: what they stored was undone.
    virtual void on_undone(const Error&) {}
    /// The ring has changed: the lists of owners may be different.
    virtual void on_ring() {}
    /// Returns whether the answers so far are useless because the lists of owners have changed.
    [[nodiscard]] virtual bool outdated() const { return false; }
    /// Restarts under a new id, so that replies to the old one are ignored.
    virtual void begin_again(std::uint64_t /*id*/) {}
    /// Returns the cost of the values that it is about to send to the owners.
    [[nodiscard]] virtual std::size_t unsent_cost() const { return 0; }
    /// Returns when on_timer() is due.
    [[nodiscard]] virtual Instant wake_at() const = 0;
    [[nodiscard]] virtual bool finished() const = 0;
};

}  // namespace dynamo
