// Serves HTTP with libevent, and bounds what callers can make it hold.
//
// Threads: the handler runs in the thread of run(); any thread may answer
#pragma once

#include <chrono>
#include <functional>
#include <memory>

#include "cli/http/listener.h"

struct evhttp_request;

namespace dynamo::cli::http {

struct Limits {
    std::size_t body_bytes = 1U << 20;
    unsigned connections = 512;
    /// To send a request, and to read a response or a piece of a stream.
    std::chrono::milliseconds caller_time{30000};
};

class Server;
struct Flow;

/// Answers one request from a thread of its own: with one response, or with lines as they come.
class Stream {
  public:
    /// `lines` are not empty. Waits until the piece before was sent. Returns false if the caller or
    /// the server is gone.
    bool write(std::string lines);
    [[nodiscard]] bool is_wanted() const;
    [[nodiscard]] bool has_begun() const { return has_begun_; }

  private:
    friend class Server;
    Stream(Server& server, evhttp_request* request, std::shared_ptr<Flow> flow)
        : server_(server), request_(request), flow_(std::move(flow)) {}
    [[nodiscard]] bool await_sent() const;
    Server& server_;
    evhttp_request* request_;
    std::shared_ptr<Flow> flow_;
    bool has_begun_ = false;
};

/// Exactly one of its functions is called for each request.
class Reply {
  public:
    Reply(Server& server, evhttp_request* request) : server_(&server), request_(request) {}
    void send(Response response) const;
    /// Only in the handler. Once `work` has written to the stream, a response other than 200
    /// becomes its last line, and the connection is cut so that the caller notices.
    void from_thread(std::function<Response(Stream&)> work) const;

  private:
    Server* server_;
    evhttp_request* request_;
};

using Handler = std::function<void(Request, Reply)>;

/// Serves until interrupted(), and then until the requests that it has taken are answered.
[[nodiscard]] Result<void> serve(const Listener& listener, const Limits& limits,
                                 const Handler& handler);

}  // namespace dynamo::cli::http
