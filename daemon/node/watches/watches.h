// Requests that wait for the next change of a key (dyn-watch).
//
//     watch ──► changes there are ──► answered at once
//           └─► none: waits ──► the next change, or the end of its time ──► answered
//
// Waiting requests are looked at together, after a step that has noted a change, and at most every
// `pause`: so a burst of puts is answered once, and costs a put nothing. A new ring ends all of
// them, so that the clients learn of it before this node may leave.
//
// Shape:   at most most_waiting requests, with most_bytes of keys
// Threads: event loop only
// Errors:  busy, if there are more
#pragma once

#include <vector>

#include "daemon/node/runtime/background_part.h"
#include "daemon/node/services/operation_services.h"
#include "daemon/node/watches/expiries.h"

namespace dynamo {

class Watches final : public BackgroundPart {
  public:
    Watches(OperationServices& services, LocalStores& stores)
        : services_(services), expiries_(services.runtime, stores) {}

    void on(const Origin& origin, wire::WatchRequest request, Duration timeout);
    /// The client has disconnected: its requests wait no longer.
    void on_gone(ClientHandle client);
    /// Adds changes to the feed.
    void on(const std::vector<KeyChange>& changes);
    void tick() override;
    [[nodiscard]] Instant wake_at() const override;

  private:
    static constexpr std::size_t most_waiting = 1024;
    static constexpr std::size_t most_bytes = 16u << 20;
    static constexpr Duration pause = std::chrono::milliseconds(10);

    struct Waiting {
        Origin origin;
        wire::WatchRequest request;
        Instant until;
        std::size_t bytes = 0;
        bool is_answered = false;
    };
    /// Answers it if there is something to tell, or no time left. Returns whether it did.
    bool answered(Waiting& waiting);
    [[nodiscard]] Instant answers_at() const;
    [[nodiscard]] bool is_new_ring() const { return services_.runtime.routes.number() != ring_; }

    OperationServices& services_;
    ChangeFeed feed_;
    Expiries expiries_;
    std::vector<Waiting> waiting_;
    std::size_t bytes_ = 0;               ///< of the keys and prefixes in `waiting_`
    Instant first_end_ = Instant::max();  ///< when the first of them has waited long enough
    Instant looked_at_;
    std::uint64_t looked_to_ = 0;  ///< number of the last change that was looked at
    std::uint64_t ring_ = 0;       ///< of the first request that waits, or a later one
};

}  // namespace dynamo
