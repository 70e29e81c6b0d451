// Connections of a client: one ZeroMQ connection per endpoint, kept open.
//
// Each endpoint has a DEALER socket, and a monitor that reports within a millisecond when nothing
// listens there. A message is sent at once or not at all. It never waits in a queue for a
// connection that may not succeed, because only then "nothing was sent" is certain. A connection
// that failed is not reopened automatically: it is closed, and opened again when the session asks
// for it.
//
// A name may have several addresses: all are tried, one after the other. Names are looked up in a
// thread of their own (lookup.h), not in libzmq's only thread, where a lookup would delay every
// other connection.
//
// A client with keys may trust several keys of daemons: they are tried one after the other, the one
// that worked last first.
//
// A connection takes two descriptors, and four while it is being opened (dealer.h). In a
// forked process, the connections of its parent count as closed.
//
// Threads: one owner at a time
// Errors:  as events; an address that ZeroMQ does not accept is `refused`
#pragma once

#include <poll.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "dynamo/keys.h"
#include "libdynamo/base/address.h"
#include "libdynamo/base/time.h"
#include "libdynamo/wire/frames.h"

namespace dynamo {

class Channel {
  public:
    struct Event {
        enum class Kind : std::uint8_t {
            connected,  ///< `text` has the numeric address
            refused,  ///< was never connected; `text` has the reason, to be read after the address
            closed,   ///< was connected before
            message,
        };
        EndpointIndex endpoint = 0;
        Kind kind = Kind::message;
        std::string text;
        wire::Frames frames;
        /// After `refused`: not_permitted if the reason is a key.
        Code code = Code::unreachable;
    };

    explicit Channel(const std::optional<ClientKeys>& keys = {});
    ~Channel();
    Channel(const Channel&) = delete;
    Channel& operator=(const Channel&) = delete;

    /// Starts to connect; `connected` or `refused` follows. `address` is canonical ("host:port").
    void connect(EndpointIndex endpoint, const std::string& address);
    /// Returns false when the endpoint is not connected (any more): then nothing was sent, and
    /// `closed` follows if the endpoint is known at all.
    [[nodiscard]] bool send(EndpointIndex endpoint, const wire::Frames& frames);
    /// Returns whether it is connected, connecting, or about to be reported as `closed`.
    [[nodiscard]] bool has(EndpointIndex endpoint) const;
    /// Resets the connection; no more events come from it until it is connected again. Ignores
    /// unknown endpoints.
    void close(EndpointIndex endpoint);

    /// Waits for an event, at most for `wait`, then appends all events. After `refused` and
    /// `closed` the connection is closed already.
    void wait(Duration wait, std::vector<Event>& events);
    /// From now on wait() also returns while this descriptor is readable.
    void wake_on(int descriptor);
    /// Returns what wait() would sleep on, and shortens `longest` to the time that it would sleep.
    [[nodiscard]] std::vector<pollfd> awaited(Duration& longest);

  private:
    struct Parts;
    std::unique_ptr<Parts> parts_;
};

}  // namespace dynamo
