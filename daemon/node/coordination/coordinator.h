// The coordinator decides which node coordinates a request, and runs the requests in progress here
// (paper sections 4.5, 6.4).
//
//     get, state        any node coordinates it
//     put, del, merge   an owner coordinates it; another node forwards it to a healthy owner, in
//                       its own zone if it can, and coordinates it itself, as a fallback, only if
//                       no owner can be reached
//     a drained node    coordinates a client's write only if no other owner can; so does one whose
//                       disk is far behind
//     keys with one winner (registers/voter.h): any owner coordinates writes, but while several do,
//                       they refuse each other, and forward them to the first healthy owner
//
// Shape:   admission.h bounds the requests in progress, and options.max_requests those that ask no
//          other node
// Threads: event loop only
// Errors:  busy, if there are more
#pragma once

#include <functional>
#include <memory>
#include <unordered_map>
#include <utility>
#include <vector>

#include "daemon/node/admission/admission.h"
#include "daemon/node/coordination/forwards.h"
#include "daemon/node/coordination/register_queues.h"
#include "daemon/node/runtime/background_part.h"
#include "daemon/node/services/operation_services.h"
#include "libdynamo/base/timers.h"

namespace dynamo {

class Coordinator final : public BackgroundPart {
  public:
    Coordinator(OperationServices& service, unsigned shards)
        : services_(service), admission_(service, shards) {}

    /// Takes a request about a key, and begins it as soon as it is admitted.
    void on_request(const Origin& origin, wire::ClientRequest& request, Duration timeout);
    /// Begins a few of the requests that have waited for admission.
    void begin_waiting();
    [[nodiscard]] Admission& admission() { return admission_; }

    // Each of these begins a request that is admitted.
    void on(const Origin& origin, wire::GetRequest request, Duration timeout);
    void on(const Origin& origin, wire::PutRequest request, Duration timeout);
    void on(const Origin& origin, wire::TimedPutRequest request, Duration timeout);
    void on(const Origin& origin, wire::AddRequest request, Duration timeout);
    void on(const Origin& origin, wire::SetCounterRequest request, Duration timeout);
    void on(const Origin& origin, wire::TouchRequest request, Duration timeout);
    void on(const Origin& origin, wire::DelRequest request, Duration timeout);
    void on(const Origin& origin, wire::StateRequest request, Duration timeout);
    void on(const Origin& origin, wire::MergeRequest request, Duration timeout);

    void on(const NodeId& from, std::uint64_t its_run, const wire::ForwardRequest& request);
    void on(const NodeId& from, const wire::ForwardReply& reply);
    /// Returns true if the reply belongs to a request in progress here.
    bool on(const NodeId& from, const wire::ReadReply& reply);
    bool on(const NodeId& from, const wire::WriteReply& reply);
    void on(const NodeId& from, const wire::RegisterReply& reply);
    void on(const NodeId& from, const wire::ConditionalReply& reply);
    /// Writes a register anew under the present ring.
    void carry(Bytes key);
    /// Writes a register anew, and its value to the ordinary records.
    void publish(Bytes key);

    /// The client has disconnected: its reads that have not begun are dropped.
    void on_gone(ClientHandle client);
    void on_slow(ClientHandle client, bool is_slow) { services_.read_turns.slow(client, is_slow); }
    void on_unreachable(const NodeId& node);
    /// The lists of owners may have changed.
    void reroute();
    /// The commit after the present steps failed: what they stored was undone.
    void on_undone(const Error& error);
    /// The copy that this operation has stored here is durable.
    void on_durable(std::uint64_t id);
    /// The replies of the last steps have left.
    void on_sent();
    void tick() override;
    /// Returns a time no later than anything is due. It may be earlier, if an operation does not
    /// wait for that time any more.
    [[nodiscard]] Instant wake_at() const override;
    [[nodiscard]] std::size_t in_progress() const {
        return operations_.size() + admission_.waiting();
    }
    /// Returns the time since the last request came; zero while some are in progress.
    [[nodiscard]] Duration idle() const;

  private:
    struct Running {
        std::unique_ptr<Operation> operation;
        Instant wake;
        std::size_t announced = 0;  ///< its share of Windows::announce()
    };
    void begin(const Origin& origin, wire::ClientRequest& request, Duration timeout);
    void note_answer(const NodeId& from, Traffic traffic, std::uint64_t id, bool is_refusal);
    void remove(std::uint64_t id);
    template <typename ReadRequest>
    void read(const Origin& origin, ReadRequest request, Duration timeout);
    template <typename WriteRequest>
    void write(Origin origin, WriteRequest&& request, Duration timeout);
    template <typename WriteRequest>
    void write_register(const Origin& origin, WriteRequest&& request, const Position& position,
                        Duration timeout);
    /// Returns false if the operation has ended.
    template <typename Reply>
    bool pass_on(const NodeId& from, const Reply& reply);
    void run(std::uint64_t id, std::unique_ptr<Operation> operation);
    void run(std::uint64_t id, const Origin& origin, RegisterRequest request, Duration timeout);
    void each(const std::function<void(Operation&)>& step);
    /// Lets requests go on that have waited for the register or the record that they change.
    void follow_turns();
    void begin_waiting_reads();
    void begin_again(std::unique_ptr<Operation> operation);
    void set_timer(std::uint64_t id, Running& running);
    /// After a step of the operation: removes it if it is finished, restarts it if it is outdated,
    /// and otherwise updates its timer.
    void settle(std::uint64_t id, Running& running);
    [[nodiscard]] bool admits(const Origin& origin);
    [[nodiscard]] Instant deadline(Duration timeout) const;
    [[nodiscard]] Running* find(std::uint64_t id);
    /// Returns the ids of all operations, sorted, so that every run has the same order.
    [[nodiscard]] std::vector<std::uint64_t> ids() const;

    OperationServices& services_;
    Admission admission_;
    Instant last_came_;
    bool follows_turns_ = false;
    RegisterQueues queues_;
    SeenForwards seen_;
    OwnerClocks clocks_;
    std::unordered_map<std::uint64_t, Running> operations_;  ///< never iterated unsorted
    Timers timers_;
};

/// A request about one key.
template <typename Request>
concept Coordinated = requires(Coordinator& coordinator, Request request) {
    coordinator.on(Origin{}, std::move(request), Duration{});
};

}  // namespace dynamo
