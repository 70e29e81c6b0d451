// One attempt to run the steps of several commands on one key.
//
//     read ──► all steps, in order ──► compare-and-set
//
// A batch that changes nothing needs no write, and one that begins by replacing the value needs no
// read. If it has only additions, the daemon adds their sum, which cannot conflict.
//
// Threads: the server's
// Errors:  those of its requests; it repeats none
#pragma once

#include <memory>

#include "cli/redis/commands/plan.h"
#include "cli/redis/monitor.h"
#include "libdynamo/recipes/read_modify_write.h"

namespace dynamo::cli::redis {

/// A plan on its way through the cluster.
struct Execution {
    Plan plan;
    std::uint64_t connection = 0;
    std::function<void(Result<Reply>)> done;
    /// A part of a pipeline, or a command on several keys. A refusal would leave a hole in it, so
    /// it waits for an overload to pass.
    bool is_bulk = false;
    std::vector<Reply> replies = std::vector<Reply>(plan.steps.size());
    std::size_t reply_bytes = 0;
    std::map<std::string_view, std::vector<std::size_t>> unqueued = {};  ///< steps by key
    std::size_t queued_keys = 0;
    bool has_written = false;  ///< one of its keys
    std::optional<Error> failure = {};
};

/// The steps of one plan for one key.
struct KeySteps {
    std::shared_ptr<Execution> execution;
    std::vector<std::size_t> steps;
    SteadyClock::time_point deadline;
    bool has_ended = false;  ///< by its deadline, while its batch goes on
    // Of the last attempt:
    bool is_reply_too_large = false;
    unsigned hits = 0;
    unsigned misses = 0;

    [[nodiscard]] bool may_write() const;
    /// Returns what it adds, if the daemon can do that.
    [[nodiscard]] std::optional<std::int64_t> addition() const;
};

class Batch final : private recipes::Modifier {
  public:
    /// So that the sum of its additions is within the limits of a counter.
    static constexpr std::size_t max_commands = 256;

    Batch(async::Io& io, bool is_consistent, const std::string& key,
          std::vector<KeySteps> commands);

    /// `default_ttl_ms`: what the key's rule gives to a write without a TTL; 0: none.
    async::Task<Result<void>> run(std::int64_t default_ttl_ms);
    [[nodiscard]] std::vector<KeySteps>& commands() { return commands_; }
    /// The last one of its commands.
    [[nodiscard]] SteadyClock::time_point deadline() const { return deadline_; }

  private:
    using Deciding = async::Task<Result<recipes::Next>>;

    async::Task<Result<Got>> read() override;
    Deciding modify(Result<Got>& got) override;
    Deciding on_written(const Got& got, const Result<Stored>& stored) override;

    async::Task<Result<void>> add(std::int64_t sum);
    Deciding touch();
    void run_commands();
    void run_steps(KeySteps& command);
    [[nodiscard]] bool is_blind() const;
    [[nodiscard]] std::chrono::milliseconds time_left() const;

    async::Io& io_;
    bool is_consistent_;
    const std::string& key_;
    std::vector<KeySteps> commands_;
    SteadyClock::time_point deadline_;
    std::int64_t default_ttl_ms_ = 0;
    Entry entry_;
};

}  // namespace dynamo::cli::redis
