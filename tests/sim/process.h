// One daemon process on one machine: the node core, its disk, and the loop that drives them.
//
//     drain → step → commit → begin a save → send
//           ▲      ▲        ▲              ▲  ▲ in the middle
//           └──────┴────────┴──────────────┴──┴── where a crash can be armed
//
// The order is the daemon's own code (daemon/node/round.h). Time passes between the commit and the
// sending, so that packets queue up and are taken as a batch. Syncs go on beside the turns, one at
// a time for each shard. So does a save, each part of which takes its time (process_saves.cc).
//
// Its disk and its processor may have a limited speed (capacity/).
//
// With several shards, each takes its own step for the messages that are routed to it. The turn
// of the whole node follows if anything is left for it.
//
// What the daemon does about its storage is done here too: an engine that is broken or a sync that
// failed ends the process.
//
// Threads: one
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "daemon/node/admission/stalls.h"
#include "daemon/node/local/shard_set.h"
#include "daemon/node/node.h"
#include "daemon/node/runtime/saves.h"
#include "tests/sim/capacity/disk_writes.h"
#include "tests/sim/capacity/processor.h"
#include "tests/sim/disk.h"
#include "tests/sim/network.h"
#include "tests/sim/world.h"

namespace dynamo::sim {

enum class Boundary : std::uint8_t {
    none,
    before_commit,
    before_ring,  ///< committed; the ring that goes with it is not saved
    before_send,
    mid_send,
    after_send,
    between_shards,  ///< in a commit with notes of the node: some shards have committed
    in_save,         ///< after one of the parts of a save with more than a sync
};

/// What the processes need of what is around them.
class Surroundings {
  public:
    virtual ~Surroundings() = default;
    /// Frames for a peer, by its address.
    virtual void send_peer(unsigned from, const std::string& address, wire::Frames frames) = 0;
    virtual void send_client(unsigned from, ClientHandle client, wire::Frames frames) = 0;
    /// A transaction is about to be committed. Peers may get what it wrote even if that fails.
    virtual void announced(unsigned node, const std::vector<Disk::Change>& changes) = 0;
    /// The node sends a write that it has not stored.
    virtual void proposed(unsigned node, const wire::ConditionalWrite& write) = 0;
    /// A transaction of the node is committed.
    virtual void committed(unsigned node, const std::vector<Disk::Change>& changes) = 0;
    /// Its process has ended.
    virtual void stopped(unsigned node) = 0;
    /// Power loss has undone commits of a node.
    virtual void lost_commits() = 0;
    /// The node has saved this ring.
    virtual void saved_ring(unsigned node, const RingState& ring) = 0;
    /// Returns whether the node has a ring, and is no member any more.
    [[nodiscard]] virtual bool has_left(unsigned node) const = 0;
    /// A reply leaves for a client. `passed_on`: the node has it from another, which coordinated.
    virtual void replied(unsigned node, ClientHandle client, const wire::Reply& reply,
                         bool passed_on) = 0;
};

class Process {
  public:
    Process(World& world, Surroundings& around, unsigned index, NodeOptions options);

    void start();
    /// Dies. After power loss, of the unsynced commits the oldest `kept` stay and nobody refuses
    /// connections in its place.
    void kill();
    void lose_power(std::size_t kept);
    [[nodiscard]] bool up() const { return node_ != nullptr; }
    /// Down, but its machine answers: connections are refused.
    [[nodiscard]] bool refuses() const { return !up() && refuses_; }

    /// The next turn that has something to store or to say dies there; it is up again after
    /// `down`. With `must_store`, only a turn that has something to store.
    void arm(Boundary boundary, Duration down, bool must_store = false);
    /// It is never started again.
    void retire() { retired_ = true; }
    /// The data directory is gone, identity and ring with it: a new daemon starts in its place.
    void start_as_stranger(const NodeId& id, const std::string& seed);
    /// It ends, and its machine has another address from now on.
    void move_to(const std::string& host);
    /// Another member's data directory was copied here.
    void start_as_copy_of(const Process& other);
    void pause(bool on);
    [[nodiscard]] bool is_paused() const { return paused_; }
    /// Each sync beside its turns takes so long; zero: as usual.
    void sync_in(Duration time) { sync_time_ = time; }
    /// Its commits and syncs take up to two seconds until then.
    void slow_until(Instant until) { slow_until_ = until; }
    /// Of its log the last transactions are gone; recovery will not notice, the mark will.
    void shorten_log(std::size_t lost);
    /// Returns the partitions that it knows to be lost; none while it is down.
    [[nodiscard]] std::vector<wire::LostPartition> lost() const;
    /// What it holds may be older than what it held: it may have to give it up, until it has heard
    /// from all members.
    [[nodiscard]] bool is_doubtful() {
        if (is_doubtful_ && node_ && node_->settled()) is_doubtful_ = was_put_back_ = false;
        return is_doubtful_;
    }
    void doubt() { is_doubtful_ = true; }
    /// Its disk is an older image, and not all members have heard from it since.
    [[nodiscard]] bool was_put_back() { return is_doubtful() && was_put_back_; }
    void put_back();
    void jump_clock(std::int64_t ms) { wall_offset_ += ms; }
    [[nodiscard]] std::int64_t clock_error_ms() const { return wall_offset_; }
    /// Fills the disk or gives room again. `told`: the loop notices and tells the core.
    void fill_disk(Disk::Full full, bool told);

    /// Tells the core what the loop measures once a second, with the time of the last sync.
    void sample_load();
    [[nodiscard]] DiskWrites& disk_writes() { return disk_writes_; }
    [[nodiscard]] Processor& processor() { return processor_; }
    /// Returns how often this run has begun to suspect a peer.
    [[nodiscard]] std::uint64_t suspicions();
    /// Returns what its steady clock shows at an instant of the timeline.
    [[nodiscard]] Instant steady_time(Instant instant) const;

    void receive(const Packet& packet);
    void unreachable(const NodeId& node);

    [[nodiscard]] Disk& disk() { return disk_; }
    [[nodiscard]] const Disk& disk() const { return disk_; }
    [[nodiscard]] const Node* node() const { return node_.get(); }
    [[nodiscard]] const NodeOptions& options() const { return options_; }
    /// The member that lives, or lived, here.
    [[nodiscard]] const NodeId& id() const { return member_; }
    /// Starts so far.
    [[nodiscard]] std::uint64_t runs() const { return runs_; }
    [[nodiscard]] unsigned index() const { return index_; }
    /// The ring as it would be read after a crash now.
    [[nodiscard]] const Bytes& saved_ring() const { return ring_; }

  private:
    struct Input {
        enum class Kind : std::uint8_t { packet, unreachable };
        Kind kind = Kind::packet;
        Packet packet;
        NodeId node;
    };
    /// A shard that takes a step by itself; none: the whole node.
    using Part = std::optional<unsigned>;
    class Round;
    class SaveParts;

    [[nodiscard]] Now now() const;
    /// The steady clocks of two machines, or of two boots, have nothing in common.
    [[nodiscard]] Duration steady_offset() const;
    void wake(Instant when);
    void wake_for_work();
    [[nodiscard]] Duration disk_time(Random random) const;
    /// Returns what the next sync takes beside its bytes.
    [[nodiscard]] Duration next_sync_time();
    void begin_sync(unsigned shard);
    void begin_save(const Save& save);
    /// Does the parts one after the other. The process crashes when `crashes_with` are left.
    void go_on_saving(std::deque<std::function<void()>> parts,
                      std::optional<std::size_t> crashes_with);
    void check_fence_is_durable(std::uint64_t fence);
    /// After a commit of the whole node: its notes vouch only for what the disk has.
    void check_notes(Seal seal);
    [[nodiscard]] std::vector<std::uint64_t> last_commits() const;
    [[nodiscard]] bool has_synced(const std::vector<std::uint64_t>& commits,
                                  unsigned first_shard) const;
    void turn();
    void take(const Input& input);
    // Admission, as the loops drive it (process_admission.cc).
    /// Returns whether the process is behind.
    bool note_work();
    void begin_waiting(unsigned shard);
    /// Charges the processor for the requests that have begun since the last call.
    void pay_for_admitted();

    void take_client(const Packet& packet);
    void take_peer(const Packet& packet);
    /// For the trace: what is unusual about the sender of a frame.
    [[nodiscard]] std::string describe_sender(unsigned from,
                                              const wire::PeerEnvelope& envelope) const;
    void serve(Part part, const wire::PeerEnvelope& envelope, wire::PeerMessage message);
    /// Handles a message now if there is one shard, and otherwise in the step of its part.
    void route(Part part, std::function<void()> handle);
    [[nodiscard]] bool open_shards();
    /// Returns whether the whole node takes a step too, whatever is due.
    [[nodiscard]] bool step_shards();
    [[nodiscard]] Outbox& outbox_of(Part part);
    [[nodiscard]] bool has_changes(Part part);
    [[nodiscard]] bool seals();

    [[nodiscard]] Boundary crash_in(Part part);

    /// Of the requests of one put, those to more than W - 1 others are lost: only anti-entropy
    /// finds the rest.
    void keep_exactly_w(std::vector<Outbox::ToPeer>& peers);
    /// The second half of a turn: commit, begin a save, send.
    void settle(Part part = {});

    [[nodiscard]] bool is_unheard(const Outbox::ToPeer& to) const;
    /// Sends only some of it if the process crashes meanwhile.
    void send(const Outbox& outbox, const wire::PeerEnvelope& envelope, Boundary crash);
    void crash(Boundary at);
    void stop();
    /// The storage is of no use any more: ends, and starts again a little later.
    void die_of(const char* cause);
    [[nodiscard]] LoadSample load() const;

    World& world_;
    Surroundings& around_;
    unsigned index_;
    NodeOptions options_;
    NodeId member_;
    Disk disk_;
    DiskWrites disk_writes_;
    Processor processor_{world_.timeline};
    unsigned loops_;
    std::optional<ShardSet> shards_;
    std::map<Part, std::vector<std::function<void()>>> routed_;
    std::optional<Error> shard_failure_;
    Bytes ring_;  ///< encoded; empty: none saved
    wire::Ballots vote_;
    std::unique_ptr<Node> node_;
    std::deque<Input> inbox_;  ///< packets wait at the processor instead, if that has a limit
    Stalls stalls_{options_.request_timeout};
    std::uint64_t runs_ = 0;
    std::uint64_t turns_ = 0;
    std::uint64_t paid_requests_ = 0;
    std::size_t request_bytes_ = 0;  ///< of the last one that has arrived
    unsigned failed_commits_ = 0;    ///< since the last input
    Instant last_save_;
    unsigned saves_at_once_ = 0;  ///< that have begun at `last_save_`
    Instant turn_due_ = Instant::max();
    unsigned sending_ = 0;     ///< steps whose messages have not left
    bool has_synced_ = false;  ///< since the last turn
    bool has_saved_ = false;   ///< and the node has not heard of it
    bool paused_ = false;
    bool refuses_ = true;
    bool retired_ = false;
    bool refuse_writes_ = false;
    Boundary armed_ = Boundary::none;
    Duration armed_down_{0};
    bool crash_must_store_ = false;
    std::int64_t wall_offset_ = 0;
    Duration ahead_{0};  ///< of the timeline: the time of the latest step is never taken back
    Instant slow_until_;
    Duration sync_time_{0};
    Duration last_sync_took_{0};
    std::set<unsigned> syncing_;  ///< shards
    std::uint64_t syncs_ = 0;
    std::uint64_t fence_told_ = 0;
    std::vector<std::uint64_t> before_rise_;  ///< last_commits() when the present rise began
    bool is_doubtful_ = false;
    bool was_put_back_ = false;
    std::map<std::uint64_t, std::set<NodeId>> asked_;  ///< for keep_exactly_w(), by request
    std::set<std::uint64_t> passed_on_;  ///< answers to clients that another node coordinated
};

}  // namespace dynamo::sim
