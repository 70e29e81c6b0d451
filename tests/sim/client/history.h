// What the programs of callers.h have asked of the library and were told, and whether it was true.
//
// Threads: one
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "dynamo/error.h"
#include "tests/sim/cluster.h"

namespace dynamo::sim {

struct Call {
    enum class Kind : std::uint8_t { get, put, remove, add, swap, update, lock };
    std::size_t number = 0;
    Kind kind = Kind::get;
    Bytes key;
    Instant began;
    Instant returned = Instant::max();
    std::optional<Error> error = {};
    bool resends = true;
    /// What it writes, which no other call does; of an update, what it appends.
    Bytes value = {};
    std::vector<Bytes> shown = {};  ///< by a get
    Bytes context = {};             ///< of a get
    // Of strongly consistent keys.
    std::uint64_t round = 0;  ///< that it made or was shown; a lock's fencing token
    std::uint64_t seen = 0;   ///< the round of a swap's context
    bool saw_none = false;    ///< that context is of an absent key
    bool existed = false;
    std::int64_t total = 0;

    [[nodiscard]] bool succeeded() const { return returned != Instant::max() && !error; }
    [[nodiscard]] bool was_refused() const { return error && error->applied == Applied::no; }
};

using History = std::deque<Call>;

[[nodiscard]] std::string describe(const Call& call);

/// No write of an ordinary key has replaced one that began after its call had returned.
void check_calls_are_over(World& world, const History& history);
/// No attempt of a call has replaced or hidden a write that knew of the call. If the version that
/// its caller was told of is replaced, no other of its versions is left. The last get of each key
/// comes after all other calls.
void check_calls_are_one_write(World& world, const History& history);
/// No get has shown what a call had not applied by its own word, nor an update twice.
void check_calls_told_the_truth(World& world, const History& history);
/// For the calls of one strongly consistent key. Its last get comes after all others.
void check_one_winner(World& world, const std::vector<const Call*>& calls);
void check_counted_once(World& world, const std::vector<const Call*>& calls);

}  // namespace dynamo::sim
