// The loop connects the node to the network and the disk: drain → step → commit → send.
//
//     wait ──▶ drain peers, then clients ──▶ node ──▶ commit, begin a save ──▶ send ──┐
//      ▲                                                                              │
//      └──────────────────────────────────────────────────────────────────────────────┘
//
// Everything that arrived together is handled in one step, committed as one transaction, and
// answered with one frame to each peer and one batch to each client that sends batches. So a busy
// node forms batches by itself. A drain is bounded in messages and bytes, for peers and clients
// alike, so that neither waits for the other. The loop does not wait for syncs: what depends on one
// is sent in a later round (daemon/node/round.h). Other file work goes to node_files.h, and the
// runs of a load wait for their turn in waiting_runs.h.
//
// With several shards, each has a loop of its own (shard_loop.h). This one still owns all sockets.
// It decodes what arrives, and routes the messages about keys to the shards. For all others, and
// for what is due, it waits until the shards are idle and takes the step above itself.
//
// Threads: one, and one for each of several shards; run() returns at the end of the process
// Errors:  after a first failed commit the node is told, and the loop continues. The loop ends when
//          the storage engine reports that it is broken (after reads too), or when another commit
//          fails soon after; it sends pending replies first. It ends at once when a ring or a vote
//          cannot be saved.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "daemon/node/admission/stalls.h"
#include "daemon/node/local/shard_set.h"
#include "daemon/node/round.h"
#include "daemon/shell/activities.h"
#include "daemon/shell/command_log.h"
#include "daemon/shell/data_dir/data_directory.h"
#include "daemon/shell/growth.h"
#include "daemon/shell/hold_up.h"
#include "daemon/shell/loop_options.h"
#include "daemon/shell/node_files.h"
#include "daemon/shell/process/log.h"
#include "daemon/shell/request_sampler.h"
#include "daemon/shell/shard_loop.h"
#include "daemon/shell/stats.h"
#include "daemon/shell/transport/transport.h"
#include "daemon/shell/waiting_runs.h"
#include "libdynamo/wire/peer_frames.h"

namespace dynamo {

class Loop final : private NodeRoundIo {
  public:
    Loop(Node& node, ShardSet& storage, DataDirectory& directory, Transport& transport, Log& log,
         LoopOptions options);
    ~Loop() override;

    /// Commits and sends what the node produced when it was created: call it once, before run().
    [[nodiscard]] Result<void> begin();
    /// Runs until SIGTERM or SIGINT can be read from `signals` (a signalfd).
    [[nodiscard]] Result<void> run(int signals);
    /// Returns whether run() has read such a signal, even if it has failed afterwards.
    [[nodiscard]] bool was_signalled() const { return was_signalled_; }

    [[nodiscard]] const LoopStats& stats() const { return stats_; }

  private:
    /// A frame of a client.
    struct Arrived {
        Received from;
        std::vector<std::variant<wire::Request, wire::Rejected>> requests;
    };

    /// Returns true if a stop was requested.
    [[nodiscard]] bool wait(Duration at_most, int signals);
    [[nodiscard]] Result<void> turn();
    [[nodiscard]] Result<void> answer_held();
    /// Returns whether follow_files() has something to do.
    [[nodiscard]] bool has_file_news() const;
    [[nodiscard]] Result<void> follow_files();
    /// Tells the node of the end of its save, and waits for that if it has to.
    [[nodiscard]] Result<void> follow_save();
    /// Runs rounds until no save is left. Only while no request is served.
    [[nodiscard]] Result<void> settle_saves();
    [[nodiscard]] Result<void> finish(Instant began);
    /// The time since the last call went to this activity.
    void spent_on(std::string_view activity);
    void warn_if_long();
    void step(Now now);
    /// Call it after a message was received, and before it is handled.
    const Now& read_clock();
    void follow(const Transport::Noticed& noticed, Now now);
    /// Comes after all else about these clients.
    void forget(const std::vector<ClientHandle>& gone);
    void receive();
    /// Tells the only shard that this loop has work, and returns whether it is behind.
    bool note_work();
    /// Begins requests that have waited for admission, for a part of the loop's time.
    void begin_waiting();
    void do_what_is_due(Now now);
    bool drain(const std::function<bool()>& receive);
    /// Returns whether that was all.
    [[nodiscard]] bool receive_clients();
    /// Returns whether that was all. `passes_on`: the loops of the shards handle what is theirs.
    [[nodiscard]] bool receive_peers(bool passes_on);
    void take_peer_frame(const Received& received, bool passes_on);
    void take_client_frame(Received received);
    /// Handles what take_client_frame() has decoded.
    void serve_arrived(Now now);
    /// Stores at least one of the waiting runs, and more until this time has passed.
    void store_runs(Duration at_most);
    /// Returns false if the request is refused or dropped.
    [[nodiscard]] bool admits(const Received& from, const wire::Request& request);
    void serve(wire::PeerFrame& frame, Now now);
    void serve(const Received& from, std::variant<wire::Request, wire::Rejected>& request, Now now);
    template <typename Messages>
    void add_keys(const Messages& messages);
    /// Tells the node about the keys that were added since the last call.
    void expect_keys();
    /// Adds what only the transport knows of key pairs.
    void add_keys_in_use(wire::StatusReply& status) const;
    void reject(ClientHandle client, const wire::Rejected& rejected);
    [[nodiscard]] bool refer_client(const Received& received);
    void sample_load(Instant now);
    void scrub_directory(Instant now);
    [[nodiscard]] bool needs_early_sample() const;
    [[nodiscard]] Result<void> settle();
    [[nodiscard]] Result<void> commit(Durability durability, Seal seal) override;
    void begin_save(const Save& save) override { files_.begin_save(save); }
    [[nodiscard]] Instant send(Outbox& outbox) override;
    void count_commit(Duration took);
    /// Sets `fatal_` if the loop has to end.
    void note_failed_commit(const Error& error, Instant began);
    /// Gives the storage engine a small share of the time for its own work.
    /// Decides from `usage_` whether the disk is full.
    void check_room(Instant now);
    void tidy();
    void make_room_for_deletes();
    void send_to_peers(const std::vector<Outbox::ToPeer>& messages);

    void write_log(const std::vector<Outbox::LogLine>& lines);
    [[nodiscard]] std::vector<std::pair<std::string, double>> gauges() const;
    [[nodiscard]] Duration patience(Instant now) const;
    [[nodiscard]] Instant next_due() const;

    // With several shards.
    void start_shards();
    /// Takes the place of turn(). `is_last`: the process is about to stop.
    [[nodiscard]] Result<void> route(bool is_last);
    void pass_on(wire::PeerFrame frame, Instant now);
    void pass_on_last_arrived();
    void take_reports();
    /// `is_done` may change only when the bell rings.
    void wait_for(const std::function<bool()>& is_done);
    [[nodiscard]] Result<void> halt_shards();
    void resume_shards();

    Node& node_;
    ShardSet& storage_;
    DataDirectory& directory_;
    Transport& transport_;
    Log& log_;
    LoopOptions options_;
    LoopStats stats_;
    RequestSampler sampler_;
    CommandLog commands_{transport_, log_};
    Stalls stalls_;
    HoldUp hold_up_;
    Instant clients_left_at_;  // when their sockets were last read
    Activities activities_;
    Now now_;  // no earlier than the arrival of any message that was handled
    std::set<ClientHandle> batching_;  // clients that send batches, and so understand them
    std::vector<Outbox::ToClient> rejections_;
    std::vector<Arrived> arrived_;  // frames of clients that are not handled yet
    // They wait for the scrub of the data directory, which is the first part of theirs.
    std::vector<std::pair<ClientHandle, wire::Request>> scrubs_;
    WaitingRuns runs_;
    std::vector<BytesView> keys_;  // of messages that are handled one after the other
    bool more_ = false;            // a drain stopped at its bounds
    bool took_much_ = false;       // the last step took many bytes, or read as many
    bool is_full_ = false;
    bool is_saturated_ = false;  // at the last look at the load
    bool was_signalled_ = false;
    Usage usage_;  // at the last look at the load
    Growth growth_;
    std::optional<Instant> last_failure_;
    std::optional<Error> fatal_;  // ends the loop when the replies are sent
    Instant next_load_{};
    std::uint64_t taken_bytes_ = 0;  // since the last look at the load
    Instant next_turn_{};
    Instant next_tidy_{};
    bool is_tidy_idle_ = false;  ///< the last call had nothing to do
    Instant next_directory_scrub_{};

    Bell bell_;  // rings after a sync or a save, and for the loops of the shards
    NodeFiles files_;
    Transport::Noticed noticed_;                           // waits for a step of the whole node
    std::vector<wire::PeerFrame> from_peers_;              // wait for a step of the whole node
    Instant node_wakes_at_{};                              // as of its last step
    std::vector<std::unique_ptr<ShardLoop>> shard_loops_;  // none if there is one shard
};

}  // namespace dynamo
