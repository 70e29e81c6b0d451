// A removal without a majority, while the removed nodes may be alive on the other side of a cut and
// change the ring themselves. It ends a run, and has keys of its own, which the ledger does not
// follow.
//
// Threads: one
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/cluster.h"

namespace dynamo::sim {

class Split {
  public:
    /// What the removed nodes do meanwhile.
    enum class Others : std::uint8_t { die, write, change_ring, force };
    struct Story {
        unsigned survivors = 1;  ///< at most half of the members
        Others others = Others::write;
        bool is_rough = false;  ///< survivors are killed, and two operators commit at once
    };

    Split(World& world, Cluster& cluster) : world_(world), cluster_(cluster) {}
    void play_at_random();
    void play(const Story& story);

  private:
    using Side = std::vector<unsigned>;

    [[nodiscard]] Side members_at(unsigned node) const;
    [[nodiscard]] bool serves(unsigned node);
    /// Returns the error's name, "ok" or "silence".
    std::string tell(unsigned node, const wire::ClientRequest& request);
    std::string commit(unsigned via);
    void stage_forced(unsigned via, const Side& nodes);
    [[nodiscard]] bool force(const Side& side, const Side& lost, bool is_rough);
    [[nodiscard]] bool await_rest(const Side& side);
    [[nodiscard]] std::optional<std::uint64_t> token_at(unsigned via);
    void cut(bool is_cut);
    void write_keys();
    void check_refused_while_heard();
    void let_others_act(Others others);
    void check_keys();
    void check_tokens(std::uint64_t before, bool others_forced);
    void check_one_side_left(bool others_forced);
    void fail(const char* rule, const std::string& text) { world_.verdict.fail(rule, {}, text); }

    World& world_;
    Cluster& cluster_;
    Random random_ = world_.chance.at(Stream::split);
    Side survivors_;
    Side others_;
    std::map<Bytes, bool> written_;  ///< and whether a survivor has stored it
};

}  // namespace dynamo::sim
