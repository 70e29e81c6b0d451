// A program that loads and dumps runs while faults strike, as dyn-load and dyn-dump do.
//
// It loads numbered states of its own keys, old ones too; a higher number replaces a lower one.
//
//     a record is done       in the end every owner holds it; after a run, at once
//     a run of a dump        has each state that W owners held before the dump began, and no
//                            value of a consistent key that an acknowledged put had replaced
//
// Threads: one
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "dynamo/client.h"
#include "libdynamo/admin/run_merger.h"
#include "tests/sim/cluster.h"

namespace dynamo::sim {

class Backups {
  public:
    Backups(World& world, Cluster& cluster) : world_(world), cluster_(cluster) {}

    /// Called by the program: some loads and dumps with one client.
    void play(Client& client, const std::function<bool()>& goes_on);
    /// Called after the healing, and by no program.
    void check();

  private:
    /// The highest numbers of a key.
    struct Numbers {
        std::uint64_t sent = 0;
        std::uint64_t done = 0;
        std::uint64_t on_owners = 0;  ///< W of them
    };
    void load(Client& client, RunMerger& merger);
    /// Returns how many owners of the key have given way to a daemon without their data.
    [[nodiscard]] std::size_t wiped_owners(const Bytes& key);
    void note_done(const Bytes& key, std::uint64_t number, bool is_of_run,
                   std::size_t wiped_before);
    [[nodiscard]] bool holds(unsigned node, const Bytes& key, std::uint64_t number);
    void dump(Client& client);
    void check_run(const std::vector<KeyInfo>& run, unsigned bits, std::uint64_t range);
    [[nodiscard]] std::optional<Violation> misplaced();

    World& world_;
    Cluster& cluster_;
    std::map<Bytes, Numbers> keys_;
    Numbers consistent_;
    std::set<std::uint64_t> replaced_;  ///< of that key: acknowledged, and so was a later one
};

}  // namespace dynamo::sim
