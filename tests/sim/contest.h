// A contest: clients that change keys with one winner while the faults go on
// (daemon/node/registers/voter.h), and whether what they were told is one story.
//
//     put, round 7 ──► put with the context of 7, round 9 ──► delete, round 12 ──► create, round 15
//
// Each change of such a key has a round, which only grows. From the answers alone it follows what
// must not have been: two changes that both replaced the same value, an answer older than one that
// was known before its request, a value of which its writer was told that it was not written.
//
// Threads: one
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/checkers.h"
#include "tests/sim/cluster.h"

namespace dynamo::sim {

class Contest {
  public:
    Contest(World& world, Cluster& cluster) : world_(world), cluster_(cluster) {}

    /// Arranges for the requests of the setup.
    void schedule();
    /// Makes one put or delete through this node, and waits for it. Returns whether it succeeded.
    [[nodiscard]] bool change(unsigned node, bool deletes);
    /// After the healing: all nodes answer, and the story is one.
    void check(const Scene& scene);

  private:
    enum class Kind : std::uint8_t { get, create, swap, put, remove };
    enum class Told : std::uint8_t { nothing, yes, no };
    struct Deed {
        Kind kind = Kind::get;
        std::uint64_t number = 0;
        Bytes key;
        std::uint64_t seen = 0;  ///< the round of the context that it was sent with
        bool replaces = false;   ///< that context was of a value, not of an absent key
        Instant began;
        Instant ended;
        Told told = Told::nothing;
        std::uint64_t round = 0;  ///< of the state that it made, or was shown
        bool live = false;        ///< whether that state has a value
        Bytes value;
        [[nodiscard]] bool writes() const { return kind != Kind::get && told == Told::yes; }
        [[nodiscard]] bool may_remove() const { return kind == Kind::remove && told != Told::no; }
    };
    struct Memory {
        Bytes token;
        std::uint64_t round = 0;
        bool live = false;
    };
    void act(std::uint64_t number, Random random);
    void hear(const wire::Reply& reply);
    /// Asks every node for every key, as the last deeds.
    void read_all(const Scene& scene);
    void check_collected(const Scene& scene);
    void check_expiry(const Scene& scene);
    void await_removal(const Scene& scene, const Bytes& key);
    [[nodiscard]] std::uint64_t round_of(const Bytes& key, const Bytes& token) const;
    void compare(const Deed& before, const Deed& after) const;
    void check_winner(const Deed& winner) const;
    void check_value(const Deed& shown) const;
    /// Whether the key may have been deleted between the two.
    [[nodiscard]] bool may_be_removed(const Deed& before, const Deed& after) const;
    void fail(const Deed& one, const Deed& other, const std::string& what) const;
    [[nodiscard]] static std::string show(const Deed& deed);

    World& world_;
    Cluster& cluster_;
    std::map<std::uint64_t, Deed> deeds_;
    std::map<std::pair<std::uint64_t, Bytes>, Memory> memories_;  ///< by client
};

}  // namespace dynamo::sim
