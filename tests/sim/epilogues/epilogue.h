// Epilogues: what may happen to strongly consistent keys once a run has healed. Each needs steps in
// an order that independent faults hardly ever take. The seed chooses nodes, times and variants.
//
//     loads       dumps of a cluster whose rounds and clock are off are loaded between writes
//     snapshot    an owner returns to an image of its disk from before a delete
//     creators    callers without resends create one key at once, over links that stall
//     fast-clock  calls begin in the future, and later ones are resent
//
// Threads: one
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "tests/sim/cluster.h"

namespace dynamo::sim {

class Epilogue {
  public:
    /// `number` tells the epilogues of one run apart.
    Epilogue(World& world, Cluster& cluster, std::uint64_t number)
        : world_(world),
          cluster_(cluster),
          random_(world.chance.at(Stream::epilogue, number)),
          name_("epilogue" + std::to_string(number)) {}

    /// Plays one of those that the cluster is fit for.
    void play_at_random();
    /// Returns false if there is none of that name.
    [[nodiscard]] bool play(std::string_view name);

  private:
    void load_dumps();
    void check_tokens_go_on(std::uint64_t loaded_round);
    void restore_snapshot();
    void put_back(unsigned node, Disk::Image image);
    void restore_during_gc(unsigned node, const Bytes& key);
    void check_stays_deleted(unsigned restored, const Bytes& key);
    void create_at_once();
    using Answers = std::map<std::uint64_t, wire::ClientReply>;
    void contend_for(const Bytes& key, const Answers& answers);
    void stall_link(unsigned from, unsigned to, Duration round_trip);
    void set_clocks_right();
    void freeze_after_correction();

    [[nodiscard]] Bytes consistent_key(std::string_view name) const;
    [[nodiscard]] unsigned any_owner(const Bytes& key);
    [[nodiscard]] WallMs time_at(unsigned node);
    /// Returns none for an error or silence.
    [[nodiscard]] std::optional<wire::ClientReply> ask(unsigned node, wire::ClientRequest request,
                                                       const wire::Attempt& attempt = {});
    /// The same with a deadline by the node's clock, as the library sends it.
    bool send_attempt(unsigned node, wire::ClientRequest request, wire::Attempt attempt);
    /// For a request that may be repeated: asks until it succeeds, or notes a violation.
    std::optional<wire::ClientReply> insist(unsigned node, const wire::ClientRequest& request);
    /// Returns the value of a key; empty if it has none.
    [[nodiscard]] Bytes value_at(unsigned node, const Bytes& key);

    World& world_;
    Cluster& cluster_;
    Random random_;
    std::string name_;
    std::string last_error_;
};

}  // namespace dynamo::sim
