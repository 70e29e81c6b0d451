// The requests of a load: when each begins, whatever the answers to the others, and how it ended.
//
// Each put has a key of its own, and the value follows from the key.
//
// Threads: one
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "dynamo/error.h"
#include "tests/sim/cluster.h"

namespace dynamo::sim {

inline constexpr std::chrono::milliseconds load_timeout{2000};

struct LoadRequest {
    enum class State : std::uint8_t {
        open,
        succeeded,
        refused,   ///< certainly not applied; for a get, answered with `busy`
        in_doubt,  ///< any other failure
    };
    Instant begins;
    Bytes key;
    unsigned bytes = 0;
    bool is_get = false;
    State state = State::open;
    Instant ended = {};
    Duration latency{0};
    std::string error = {};

    [[nodiscard]] Bytes value() const { return key + Bytes(bytes, '.'); }
};

/// Those of one client, by their beginning.
using LoadRequests = std::deque<LoadRequest>;

/// Tells the ledger of the requests, and notes their ends.
class LoadLog {
  public:
    LoadLog(World& world, const Cluster& cluster) : world_(world), cluster_(cluster) {}

    void begin_put(const LoadRequest& request);
    /// `since`: from when its latency counts.
    void end_put(LoadRequest& request, Instant since, const Bytes& context);
    void end_get(LoadRequest& request, Instant since, const std::vector<Bytes>& values);
    void fail(LoadRequest& request, const Error& error);

  private:
    void succeed(LoadRequest& request, Instant since) const;

    World& world_;
    const Cluster& cluster_;
};

}  // namespace dynamo::sim
