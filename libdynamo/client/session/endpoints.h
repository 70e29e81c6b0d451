// The addresses that a client knows, and how each has behaved.
//
//     idle --connect--> connecting --connected--> connected
//      ^                    | refused                 | closed
//      +--------------------+-------------------------+       avoided for a while, then tried again
//
// An endpoint that accepts a request but does not answer (a stopped process, a lost network) is
// `silent`: it gets no more requests until it answers a probe, because the outcome of a write sent
// to it would be unknown. An endpoint that announces its stop is treated the same way.
//
// Shape:   an endpoint is an index that stays valid; addresses are unique, "host:port"
// Threads: one owner at a time
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "dynamo/error.h"
#include "libdynamo/base/address.h"
#include "libdynamo/base/remote_clock.h"
#include "libdynamo/base/time.h"
#include "libdynamo/client/session/distance.h"
#include "libdynamo/client/session/load_shedder.h"
#include "libdynamo/client/session/send_window.h"

namespace dynamo {

/// What a daemon has said in answer to `hello`, on the present connection.
struct Greeting {
    Instant at;
    RemoteClock clock;         ///< unknown for a release that knows no deadlines
    WallMs time_ms = 0;        ///< cluster time
    bool resends = false;      ///< its cluster can recognize a write that is sent again
    bool names_calls = false;  ///< that holds for ordinary keys too
    bool has_long_syncs = false;

    [[nodiscard]] WallMs cluster_time(Instant now) const {
        return time_ms + static_cast<WallMs>(in_milliseconds(now - at));
    }
};

struct Endpoint {
    enum class State : std::uint8_t { idle, connecting, connected };

    std::string address;
    /// Of the last connection; may be empty. With an outdated DNS answer two names have the same.
    std::string numeric_address;
    State state = State::idle;
    Instant connecting_since;
    Instant heard;          ///< when it last answered
    Instant used;           ///< when something was last sent to it
    Instant avoid_until;    ///< it failed: until then other endpoints come first
    Instant shunned_until;  ///< the same, although it answers: it cannot reach its peers
    Instant silent_since = Instant::max();
    unsigned failures = 0;  ///< in a row
    bool silent = false;    ///< it took a request and has not answered since, or announced its stop
    bool probing = false;   ///< a probe was sent and not answered yet
    bool locked = false;    ///< it refused the last connection because of a key
    bool is_remote = false;   ///< in another zone than the client
    bool is_drained = false;  ///< by its last reply
    Distance distance;
    std::optional<Greeting> greeting;
    /// Requests are held until it is connected, writes until it is greeted.
    std::vector<std::uint64_t> waiting;

    SendWindow window;
    /// The calls that wait for the window: since when, and their tickets. `shedder` bounds it.
    std::set<std::pair<Instant, std::uint64_t>> queue;
    Duration queue_timeout{0};  ///< of the call that last had to wait
    LoadShedder shedder;
    Error refusal;  ///< its last one as overloaded

    [[nodiscard]] bool has_capacity(Instant now) const {
        return queue.empty() && window.has_capacity(now);
    }
    [[nodiscard]] bool is_healthy(Instant now) const {
        return !silent && avoid_until <= now && shunned_until <= now;
    }
};

class Endpoints {
  public:
    /// Returns the endpoint of this address, and adds it when it is new.
    EndpointIndex intern(const std::string& address);
    [[nodiscard]] Endpoint& operator[](EndpointIndex index) { return all_[index]; }
    [[nodiscard]] const Endpoint& operator[](EndpointIndex index) const { return all_[index]; }
    [[nodiscard]] EndpointIndex count() const { return static_cast<EndpointIndex>(all_.size()); }

    /// Called when it failed: other endpoints come first for a time that doubles with each failure
    /// in a row.
    void avoid(EndpointIndex index, Instant now);
    /// Called when it took a request and did not answer.
    void suspect(EndpointIndex index, Instant now);
    /// Called when it could not serve a request that another endpoint has served.
    void shun(EndpointIndex index, Instant now);
    /// Called when it answered.
    void hear(EndpointIndex index, Instant now);
    /// Called when it announced its stop: it gets no more requests until it answers a probe
    /// normally.
    void leave_alone(EndpointIndex index, Instant now);
    /// Returns the next silent endpoint that is due for a probe, or count() when there is none.
    [[nodiscard]] EndpointIndex to_probe(Instant now) const;

  private:
    std::vector<Endpoint> all_;
    std::map<std::string, EndpointIndex> by_address_;
    unsigned silent_ = 0;  ///< number of silent endpoints
};

}  // namespace dynamo
