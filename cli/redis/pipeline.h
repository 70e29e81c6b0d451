// The commands of one connection, from their arrival to their replies, which keep that order.
//
// A command starts when all before it have ended, or when those that run are on the same single
// key: the key's queue keeps their order. With --overlap, commands on different keys do not wait
// either.
//
// Its timeout counts from its arrival, so in an outage all commands end together. It counts anew
// whenever the cluster serves one of the connection, so a bulk load does not fail for its length.
//
// Large commands need a share of the gateway's window (window.h). If it is full, a connection waits
// for its own running commands first, and then queues for one command. So connections take turns.
//
// Shape:   bounded in the bytes that wait, also those of all connections together, and in the keys
//          that are read or written at a time
// Threads: the server's
#pragma once

#include <deque>

#include "cli/redis/session.h"

namespace dynamo::cli::redis {

class Pipeline {
  public:
    /// `on_reply` is called when a command has ended, maybe within start(). The pipeline must live
    /// until it is empty.
    Pipeline(Gateway& gateway, std::uint64_t connection, std::function<void()> on_reply)
        : gateway_(gateway), connection_(connection), on_reply_(std::move(on_reply)) {}

    [[nodiscard]] bool is_empty() const { return slots_.empty(); }
    [[nodiscard]] bool is_full() const;
    /// Returns whether the cluster has a command of it.
    [[nodiscard]] bool is_running() const { return running_ > 0; }

    /// `protocol` is that of its reply.
    void add(Call call, int protocol);
    /// Starts the commands that may start.
    void start();
    /// The commands have waited for the caller up to now, and not for the cluster.
    void restart_timeouts() { progressed_at_ = SteadyClock::now(); }
    /// Returns the bytes of the replies that are next.
    [[nodiscard]] std::string take_replies();

  private:
    static constexpr std::size_t min_script_window = 2;

    struct Slot {
        Call call;
        int protocol = 0;
        bool is_pipelined = false;  ///< it has arrived before the last reply was sent
        // Of its plan, which moves on when it starts:
        std::size_t steps = call.plan.steps.size();
        std::size_t error_replies = call.plan.error_replies;
        bool has_script = call.plan.has_script;
        SteadyClock::time_point started_at = {};
        SteadyClock::time_point arrived_at = SteadyClock::now();
        std::optional<Reply> reply = {};
        // While it runs, it has one of these:
        std::size_t exempt_bytes = 0;
        serve::Window::Share share = {};
    };
    [[nodiscard]] bool may_start(const Slot& slot) const;
    [[nodiscard]] std::size_t expected_bytes(const Slot& slot) const;
    [[nodiscard]] SteadyClock::time_point deadline_of(const Slot& slot) const;
    /// Returns false if the window has no room for it.
    [[nodiscard]] bool admit(Slot& slot);
    void wait_for_window(Slot& slot);
    void run(Slot& slot);
    void end(Slot& slot, Result<Reply> result);

    Gateway& gateway_;
    std::uint64_t connection_;
    std::function<void()> on_reply_;
    std::deque<Slot> slots_;
    std::size_t bytes_ = 0;
    std::size_t started_ = 0;  ///< the first so many slots
    std::size_t started_steps_ = 0;
    std::size_t running_ = 0;
    std::size_t exempt_bytes_ = 0;   ///< of the running commands
    std::size_t value_bytes_ = 0;    ///< for each key, in the last reply
    bool waits_for_window_ = false;  ///< the only running command
    std::optional<Error> overload_;  ///< that has failed a command since the last success
    /// A script starts only while fewer commands run. Scripts take the one thread, so many slow
    /// ones at a time would all miss their deadline. It grows while they are quick.
    std::size_t script_window_ = min_script_window;
    // Of the command that was started last:
    std::optional<std::string> single_key_;
    bool runs_alone_ = false;
    SteadyClock::time_point progressed_at_;
};

}  // namespace dynamo::cli::redis
