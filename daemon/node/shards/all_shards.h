// All shards of a node: which one a message is for, and what they hold together.
//
// Threads: event loop only; holder_of() also while shards take steps side by side
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "daemon/node/local/local_stores.h"
#include "daemon/node/shards/shard_parts.h"

namespace dynamo {

/// A message between peers that a shard handles. A reply goes to the shard that made its id.
template <typename Message>
concept ReplyToShard =
    std::is_same_v<Message, wire::ReadReply> || std::is_same_v<Message, wire::WriteReply> ||
    std::is_same_v<Message, wire::ForwardReply> || std::is_same_v<Message, wire::RegisterReply> ||
    std::is_same_v<Message, wire::RegisterRowsReply> ||
    std::is_same_v<Message, wire::ConditionalReply>;
template <typename Message>
concept AboutKey =
    std::is_same_v<Message, wire::ReadRequest> || std::is_same_v<Message, wire::WriteRequest> ||
    std::is_same_v<Message, wire::RegisterAsk> || std::is_same_v<Message, wire::ConditionalWrite>;
template <typename Message>
concept ForShard =
    ReplyToShard<Message> || AboutKey<Message> || std::is_same_v<Message, wire::ForwardRequest> ||
    std::is_same_v<Message, wire::RegisterRowsAsk>;

class AllShards {
  public:
    /// `first`: the runtime with the first of `storages`.
    AllShards(NodeRuntime& first, std::span<Storage* const> storages,
              FailureDetector& failure_detector);

    [[nodiscard]] std::size_t size() const { return shards_.size(); }
    [[nodiscard]] ShardParts& operator[](std::size_t shard) const { return *shards_[shard]; }
    [[nodiscard]] auto begin() const { return shards_.begin(); }
    [[nodiscard]] auto end() const { return shards_.end(); }
    [[nodiscard]] std::span<ShardParts* const> all() const { return all_; }
    [[nodiscard]] std::vector<LocalStore*> stores() const;

    /// Returns the shard that handles a message; none if it is not about one key or partition.
    [[nodiscard]] std::optional<unsigned> holder_of(const wire::ClientRequest& request) const;
    [[nodiscard]] std::optional<unsigned> holder_of(const wire::PeerMessage& message) const;

    /// Moves what the other shards want to send into the first one's outbox.
    void collect_outboxes();
    /// The same with counters and latencies.
    void collect_counters();

    /// Returns the number of requests in progress.
    [[nodiscard]] std::size_t in_progress() const;
    /// Returns how many of those have not been admitted yet.
    [[nodiscard]] std::size_t waiting() const;
    [[nodiscard]] std::uint64_t admitted() const;
    /// Returns why requests were refused in the last seconds; the bottleneck is `none` if none was.
    [[nodiscard]] Admission::Shedding shedding() const;
    /// Lets no shard take its wait for the syncs of others for a slow disk.
    void share_sync_time();
    /// Returns what the peers are to be told now.
    [[nodiscard]] Pressure pressure() const;
    /// Returns the time since the last request came; zero while some are in progress.
    [[nodiscard]] Duration idle() const;
    /// Returns the number of damaged records that are being repaired.
    [[nodiscard]] std::size_t repairs_in_progress() const;
    [[nodiscard]] std::size_t registers_to_remove() const;
    /// Looks at all hints at once, including declined ones.
    void flush_hints() const;

  private:
    [[nodiscard]] Duration sync_time() const;
    [[nodiscard]] unsigned holder_of_key(BytesView key) const;
    [[nodiscard]] unsigned holder_of_forward(const wire::ForwardRequest& forward) const;

    NodeRuntime& first_;
    std::vector<std::unique_ptr<NodeRuntime>> further_;
    std::vector<std::unique_ptr<ShardParts>> shards_;
    std::vector<ShardParts*> all_;
};

}  // namespace dynamo
