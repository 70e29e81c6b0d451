// Serves HTTP over libevent, and bounds what callers can make it hold.
//
// Threads: the handler and all callbacks run in the thread of the server; any thread may answer
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>

#include "cli/common/serve/server.h"
#include "cli/http/message.h"

namespace dynamo::cli::http {

struct Limits {
    std::size_t body_bytes = 1U << 20;
    unsigned connections = 512;
    /// To be idle, to send a request, and to read a response or a piece of a stream.
    std::chrono::milliseconds caller_time{30000};
    bool logs_requests = false;
};

class Connection;

/// Gets what is left of the timeout, or why the work must not be sent to the cluster.
using Admitted = std::function<void(Result<std::chrono::milliseconds>)>;

/// What a request, or a part of a batch, is about to send to the cluster.
struct Demand {
    std::size_t bytes = 0;
    std::chrono::milliseconds timeout{0};
    bool may_be_refused = true;
};

/// Answers one request: with one response, or with lines as they come.
class Reply {
  public:
    Reply(std::shared_ptr<serve::Mailbox> mailbox, std::uint64_t connection, Connection& handled)
        : mailbox_(std::move(mailbox)), connection_(connection), handled_(&handled) {}
    /// Call it once, last. After lines it ends the stream: a response other than 200 becomes the
    /// last line, and the connection is cut so that the caller notices.
    void send(Response response) const;
    /// `sent` gets false if the caller is gone, or the server is stopping.
    void write(std::string lines, std::function<void(bool)> sent) const;
    /// Only in the handler, for a stream without an end: says when nobody wants it any more.
    void on_unwanted(std::function<void()> cancel) const;
    /// Only in the handler. Takes a share of the gateway's window (window.h), which the next
    /// send() or write() gives back. `admitted` may be called at once.
    void admit(const Demand& demand, Admitted admitted) const;
    /// The same from any thread.
    void post_admit(const Demand& demand, Admitted admitted) const;

  private:
    std::shared_ptr<serve::Mailbox> mailbox_;
    std::uint64_t connection_;
    Connection* handled_;  ///< valid while the handler runs
};

using Handler = std::function<void(Request, const Reply&)>;

/// Serves until interrupted(), and then until the answers to what it has taken are sent.
[[nodiscard]] Result<void> serve_requests(serve::Server& server, const serve::Listener& listener,
                                          const Limits& limits, const Handler& handler);

}  // namespace dynamo::cli::http
