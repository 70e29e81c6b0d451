// Runs steps on the keys of the cluster.
//
//     queue of a key ──► read ──► all steps that wait, in order ──► compare-and-set ──► replies
//                          ▲                                              │ conflict
//                          └──────────────────────────────────────────────┘
//
// A key has one such batch at a time, so a hot key costs one write for many commands. A batch that
// changes nothing needs no write, and one that begins with a blind step needs no read.
//
// Additions to a consistent key form batches of their own, whose sum the daemon adds. They cannot
// conflict, so other writers do not starve them.
//
// Threads: the server's
// Errors:  what was not applied is tried again until the timeout
#pragma once

#include <deque>
#include <memory>
#include <random>
#include <unordered_map>

#include "cli/common/serve/server.h"
#include "cli/redis/plan.h"
#include "dynamo/client.h"
#include "libdynamo/async/io.h"

namespace dynamo::cli::redis {

class Keyspace {
  public:
    Keyspace(Client& client, serve::Server& server, std::string prefix, bool is_consistent)
        : client_(client),
          io_(async::io_of(client)),
          server_(server),
          prefix_(std::move(prefix)),
          is_consistent_(is_consistent) {}

    /// The steps of each key take effect together. `done` may be called at once.
    void run(Plan plan, std::function<void(Reply)> done);

  private:
    struct Execution;
    class Batch;
    /// The steps of one plan for one key.
    struct Turn {
        std::shared_ptr<Execution> execution;
        std::vector<std::size_t> steps;
        /// Returns what it adds, if the daemon can do that.
        [[nodiscard]] std::optional<std::int64_t> addition() const;
    };
    struct Queue {
        std::deque<Turn> turns;
        std::size_t batch = 0;  ///< the first so many are running
        std::size_t alone = 0;  ///< the next so many run one by one
    };
    using Queues = std::unordered_map<std::string, Queue>;
    /// Stays where it is while the map grows.
    using KeyQueue = Queues::value_type;

    void submit_next(const std::shared_ptr<Execution>& execution);
    /// Brings the turns of the next batch to the front, and returns their number.
    [[nodiscard]] std::size_t gather(std::deque<Turn>& turns) const;
    void begin(KeyQueue& queue);
    void finish(KeyQueue& queue, const Result<void>& ended);

    Client& client_;
    std::unique_ptr<async::Io> io_;
    serve::Server& server_;
    std::string prefix_;
    bool is_consistent_;
    Queues queues_;
    std::minstd_rand random_{std::random_device()()};
};

}  // namespace dynamo::cli::redis
