// Up to a thousand node cores in one process, in simulated time, with their traffic counted.
//
// Every node is the daemon's core over the memory engine. A message takes half a millisecond
// whatever its size, and steps take no time: what shows is the protocol.
//
// Threads: one
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "daemon/node/node.h"
#include "daemon/storage/memory.h"
#include "tests/sim/timeline.h"

namespace dynamo::bench {

class Fleet {
  public:
    struct Machine {
        NodeOptions options;
        std::unique_ptr<MemoryStorage> storage = std::make_unique<MemoryStorage>();
        std::unique_ptr<Node> node;     ///< null while it is down; it is silent then
        std::optional<RingState> ring;  ///< while it is down
        Instant wakes = Instant::max();
        std::uint64_t sent_messages = 0;
        std::uint64_t sent_bytes = 0;
    };

    /// A tenth of the default, so that an hour of tombstone GC takes six simulated minutes.
    static constexpr Duration purge_interval = std::chrono::seconds(6);

    /// Starts so many members in three zones, and one more node that waits to be joined.
    Fleet(std::size_t members, std::uint16_t partitions);

    [[nodiscard]] Machine& operator[](std::size_t index) { return machines_[index]; }
    [[nodiscard]] std::vector<Machine>& machines() { return machines_; }
    [[nodiscard]] std::size_t index_of(const NodeId& id) const { return by_id_.at(id); }
    [[nodiscard]] Instant now() const { return timeline_.now(); }

    void stop(std::size_t index);
    void start(std::size_t index);
    /// Sends a request whose reply nobody waits for.
    void ask(std::size_t index, wire::ClientRequest request);
    /// Throws if the reply is an error.
    wire::ClientReply call(std::size_t index, wire::ClientRequest request);
    /// The same with all fields of request and reply. The id is replaced.
    wire::Reply exchange(std::size_t index, wire::Request request);
    void pass(Duration time);
    /// Returns how long it took until `holds` was true for every node that is up. Throws after
    /// ten minutes.
    Duration until_all(const std::function<bool(Node&)>& holds);

    /// Sees each message that is sent.
    std::function<void(std::size_t to, const wire::PeerMessage& message)> watcher;

  private:
    class Round;
    [[nodiscard]] Now clocks() const { return {now(), sim::wall_at(now())}; }
    void submit(std::size_t index, wire::Request request);
    void finish_step(std::size_t index);
    void send(std::size_t from, Outbox::ToPeer to);

    sim::Timeline timeline_;
    std::vector<Machine> machines_;
    std::map<NodeId, std::size_t> by_id_;
    std::map<std::string, std::size_t> by_address_;
    Random random_{1};
    std::uint64_t requests_ = 0;
    std::optional<wire::Reply> last_reply_;
};

}  // namespace dynamo::bench
