// The forger: a client that invents contexts, and honest ones that write after it.
//
//     honest writes ──► a real context ──► the same with writes that nobody has made ──► put or
//     merge
//                                                                                          │
//     shown at the end: each of them ◄── honest writes through every owner, right after ◄──┘
//
// An invented context may supersede what there is: its sender could as well have read that. It must
// not hide what is written later. The ledger cannot follow such a key, whose clocks hold writes
// that were never made, so it is left out there, and values are compared here.
//
// Threads: one
#pragma once

#include <optional>
#include <set>

#include "tests/sim/cluster.h"

namespace dynamo::sim {

class Forger {
  public:
    struct Attack {
        std::uint64_t ahead = 1;  ///< counters beyond the last real one
        bool merges = false;      ///< a whole state is invented, and merged
        unsigned through = 0;     ///< an owner, by its place
        /// An owner that hears nothing of it before the honest writes.
        std::optional<unsigned> cut_off = std::nullopt;
        /// An owner that hears `through`, but is not heard by it, and so seems to be down.
        std::optional<unsigned> unheard = std::nullopt;
        /// An owner that `through` has just begun to suspect, and reaches over a slow link.
        std::optional<unsigned> suspected = std::nullopt;
    };

    Forger(World& world, Cluster& cluster) : world_(world), cluster_(cluster) {}

    void strike(const Attack& attack);
    /// Several of them, drawn from the seed.
    void strike_at_random();

  private:
    [[nodiscard]] unsigned owner(unsigned place) const;
    [[nodiscard]] wire::GetReply read(std::uint32_t r);
    void write(unsigned place);
    void invent(const Attack& attack);
    void make_suspected(unsigned place, unsigned through);
    void isolate(unsigned node, bool on);
    void expect_all_shown();

    World& world_;
    Cluster& cluster_;
    std::set<Bytes> acknowledged_;
    std::uint64_t written_ = 0;
};

}  // namespace dynamo::sim
