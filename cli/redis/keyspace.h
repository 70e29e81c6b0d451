// Runs plans on the keys of the cluster.
//
//     queue of a key ──► batch (batch.h) ──► replies
//          ▲               │ not applied
//          └─── back-off ──┘
//
// A key has one batch at a time, so a hot key costs one write for many commands. The commands of
// one connection keep their order on each key.
//
// Threads: the server's
// Errors:  what was not applied is tried again until its deadline. An overload ends a command at
//          once, unless it is bulk
#pragma once

#include <list>
#include <random>
#include <unordered_map>

#include "cli/common/serve/server.h"
#include "cli/redis/batch.h"
#include "dynamo/client.h"

namespace dynamo::cli::redis {

class Keyspace {
  public:
    /// The further keys of a plan enter their queues later, each with a deadline of its own.
    static constexpr std::size_t max_keys_at_once = 64;

    Keyspace(Client& client, serve::Server& server, Monitor& monitor, bool is_consistent)
        : io_(async::io_of(client)),
          server_(server),
          monitor_(monitor),
          is_consistent_(is_consistent) {}

    void set_rules(std::vector<PrefixRule> rules) { rules_ = std::move(rules); }
    [[nodiscard]] std::chrono::milliseconds timeout() const { return io_->options().timeout; }
    /// Returns whether a request is still worth sending. Shortly before its deadline, a write would
    /// only end with an unknown outcome.
    [[nodiscard]] bool has_time_until(SteadyClock::time_point deadline) const;

    /// The plan has steps, with the cluster's names of their keys. Those of each key take effect
    /// together. Nothing runs before flush(), so that several plans can share a batch.
    void submit(Execution execution, SteadyClock::time_point deadline);
    /// Begins the batches that are due, and calls `done` of the plans that have ended.
    void flush();

  private:
    struct Queue {
        std::list<KeySteps> waiting;
        std::unique_ptr<Batch> batch;  ///< that is running
        std::size_t alone = 0;         ///< the next so many run one by one
        bool is_contended = false;     ///< a batch has met another writer
        unsigned failed_attempts = 0;  ///< in a row
        std::optional<Error> last_error;
    };
    using Queues = std::unordered_map<std::string, Queue>;
    /// Stays where it is while the map grows. It is either due, running or backing off.
    using KeyQueue = Queues::value_type;

    void queue_next_key(const std::shared_ptr<Execution>& execution,
                        SteadyClock::time_point deadline);
    [[nodiscard]] static std::vector<KeySteps> take_batch(Queue& queue);
    void begin(KeyQueue& queue);
    void finish(KeyQueue& queue, const Result<void>& result);
    void retry(KeyQueue& queue, const Error& error);
    void end_all_but_bulk(std::vector<KeySteps>& commands, const Error& overload);
    void end(KeySteps& command, Result<void> result);
    void end_overdue(Queue& queue);
    void watch_deadlines();

    std::unique_ptr<async::Io> io_;
    serve::Server& server_;
    Monitor& monitor_;
    bool is_consistent_;
    std::vector<PrefixRule> rules_;
    Queues queues_;
    std::vector<KeyQueue*> due_;
    std::vector<std::shared_ptr<Execution>> ended_;
    bool is_flushing_ = false;
    bool is_watching_ = false;
    std::minstd_rand random_{std::random_device()()};
};

}  // namespace dynamo::cli::redis
