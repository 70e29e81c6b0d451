// The loop of one shard, on a thread of its own: it takes the messages about its keys from the
// main loop (loop.h), commits its own storage, and packs the frames that the main loop sends.
//
//     main loop   add() … hand_over() ──► queue ──► step → commit → pack ──► report ──► bell
//
// A busy shard finds more in its queue, so it forms batches by itself. While it is idle the main
// loop may use the shard's parts and its storage.
//
// Shape:   the main loop waits for room in the queue, and the thread for room in the report
// Threads: all functions belong to the main loop, and none of them waits; the thread is inside
// Errors:  after a failed commit it sends nothing and takes no step before resume()
#pragma once

#include <condition_variable>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <thread>
#include <variant>
#include <vector>

#include "daemon/node/round.h"
#include "daemon/node/shards/shard_parts.h"
#include "daemon/shell/bell.h"
#include "daemon/shell/hold_up.h"
#include "daemon/shell/transport/transport.h"

namespace dynamo {

class ShardLoop final : private RoundIo {
  public:
    /// What the steps since the last report have produced.
    struct Report {
        struct ToPeer {
            std::string address;
            NodeId node;
            wire::Frames frames;
        };
        struct Times {
            Duration step;
            Duration commit;
        };
        std::vector<ToPeer> peers;
        std::vector<std::pair<ClientHandle, wire::Frames>> clients;
        std::vector<Outbox::LogLine> log;
        std::vector<Times> times;
        std::optional<Instant> wake_at;
        std::size_t bytes = 0;  ///< of the frames
    };

    /// `bell` rings when there is a report, or the answer of a function below may change.
    ShardLoop(Node& node, unsigned shard, Durability durability, Bell& bell);
    ShardLoop(const ShardLoop&) = delete;
    ShardLoop& operator=(const ShardLoop&) = delete;
    /// Ends after the present step.
    ~ShardLoop() override;

    /// `batches`: the client understands batches.
    void add(ClientHandle client, bool batches, wire::Request&& request);
    void add(const Sender& from, wire::PeerMessage&& message);
    /// Gives the thread what was added. Returns false if its queue has no room now.
    [[nodiscard]] bool hand_over();
    /// Has the thread finish a round if a sync has ended since the last call.
    void follow_disk();
    /// Takes effect before the messages that wait in the queue.
    void tell(std::span<const Pace> paces);
    [[nodiscard]] Report take_report();
    /// Returns when the shard needs a step of the whole node, as of the last report.
    [[nodiscard]] Instant wake_at() const { return wake_at_; }

    /// Returns whether all that was handed over is done, or a commit has failed.
    [[nodiscard]] bool is_idle();
    /// Only while it is idle: the error of a failed commit.
    [[nodiscard]] std::optional<Error> failure() const { return failure_; }
    /// Only while it is idle: the client has disconnected.
    void forget(ClientHandle client) { batching_.erase(client); }
    /// Only while it is idle: the whole node has taken a step, and knows all that tell() has told.
    void resume();

  private:
    struct FromClient {
        ClientHandle client;
        bool batches;
        wire::Request request;
    };
    struct FromPeer {
        Sender from;
        wire::PeerMessage message;
    };
    struct Queue {
        std::vector<std::variant<FromClient, FromPeer>> messages;
        std::size_t bytes = 0;
    };

    void run(unsigned shard);
    /// Requires `lock_`.
    [[nodiscard]] bool is_full() const;
    /// Handles taken messages until a step is full. Returns the error of its commit.
    [[nodiscard]] std::optional<Error> step();
    void handle_next_few(Now now);
    /// Begins requests that have waited for admission, until a step is full.
    void begin_waiting();
    [[nodiscard]] Result<void> commit(Durability durability, Seal seal) override;
    [[nodiscard]] Instant send(Outbox& outbox) override;
    void pack(const std::vector<Outbox::ToPeer>& messages, Report& report) const;
    void publish(Report report);

    const Node& node_;
    ShardParts& shard_;
    Durability durability_;
    Bell& bell_;

    // Of the main loop.
    Queue added_;
    std::uint64_t synced_ = 0;
    Instant wake_at_;

    // Of the thread.
    Queue taken_;
    std::size_t handled_ = 0;  ///< of `taken_`
    std::vector<BytesView> keys_;
    std::set<ClientHandle> batching_;
    HoldUp hold_up_;
    Report round_;  ///< of the present step
    Instant commit_began_;
    Instant commit_ended_;

    std::mutex lock_;                  // guards what follows
    std::condition_variable to_work_;  // the thread waits for it
    Queue queued_;
    std::vector<Pace> paces_;
    Report report_;
    bool has_work_ = false;
    bool has_synced_ = false;  // since the last step began
    std::optional<Error> failure_;
    bool stops_ = false;
    std::thread thread_;
};

}  // namespace dynamo
