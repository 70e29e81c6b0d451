// The event loop of a gateway: takes connections up to a limit, and ends in order.
//
// Threads: all but Mailbox::post() runs in the thread of run()
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <unordered_map>
#include <vector>

#include "cli/common/serve/listener.h"
#include "cli/common/serve/window.h"
#include "libdynamo/os/wakeup.h"

struct bufferevent;
struct event;
struct event_base;
struct evconnlistener;

namespace dynamo::cli::serve {

template <typename T>
using Owned = std::unique_ptr<T, void (*)(T*)>;

/// One connection, in the protocol of the gateway.
class Caller {
  public:
    using Clock = std::chrono::steady_clock;
    Caller() = default;
    Caller(const Caller&) = delete;
    Caller& operator=(const Caller&) = delete;
    virtual ~Caller() = default;

    /// There are too many connections: says so, and ends.
    virtual void refuse(const std::string& why) = 0;
    /// Five times a second. After interrupted() it has to end once it has answered. `is_crowded`:
    /// too many connections linger after their last answer.
    virtual void tick(Clock::time_point now, bool is_crowded) = 0;
};

struct Accepted {
    Owned<bufferevent> events;
    std::string peer;
    std::uint64_t id = 0;
    std::function<void()> on_last_answer;  ///< once, before on_closed
    std::function<void()> on_closed;       ///< the caller is destroyed after this event
};

/// Brings work to the server's thread. It outlives the server, for what comes late.
class Mailbox {
  public:
    /// Gets null if the connection has ended.
    using Job = std::function<void(Caller*)>;
    void post(std::uint64_t connection, Job job);

  private:
    friend class Server;
    Wakeup wakeup_;
    std::mutex mutex_;
    std::vector<std::pair<std::uint64_t, Job>> jobs_;
};

class Server {
  public:
    /// Prepares the process too: its limit of descriptors, and its signals.
    Server(std::string program, unsigned max_connections);
    Server(const Server&) = delete;
    Server& operator=(const Server&) = delete;
    ~Server() = default;

    [[nodiscard]] const std::shared_ptr<Mailbox>& mailbox() const { return mailbox_; }
    [[nodiscard]] Window& window() { return window_; }
    /// Calls `ready` whenever the descriptor can be read.
    void watch(int descriptor, std::function<void()> ready);
    void after(std::chrono::microseconds time, std::function<void()> job);

    /// Serves until interrupted(), and then until all connections have ended.
    using Welcome = std::function<std::unique_ptr<Caller>(Accepted)>;
    [[nodiscard]] Result<void> run(const Listener& listener, Welcome welcome);

  private:
    struct Waiting {
        std::function<void()> job;
        Owned<event> own;
    };

    void wait_for(int descriptor, short what, std::chrono::microseconds time,
                  std::function<void()> job);
    void on_accept(int socket, std::string peer);
    void on_wakeup();
    void on_tick();

    std::string program_;
    unsigned max_connections_;
    Welcome welcome_;
    std::shared_ptr<Mailbox> mailbox_ = std::make_shared<Mailbox>();
    Window window_{program_};
    Owned<event_base> base_;
    Owned<evconnlistener> listener_;
    std::unordered_map<std::uint64_t, Waiting> waiting_;
    std::unordered_map<std::uint64_t, std::unique_ptr<Caller>> callers_;
    std::uint64_t last_id_ = 0;
    std::size_t served_ = 0;  ///< connections that are neither refused nor lingering
    bool lacks_room_ = false;
};

}  // namespace dynamo::cli::serve
