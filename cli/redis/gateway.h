// What all connections of dyn-redis share.
//
// Threads: the server's
#pragma once

#include <chrono>

#include "cli/redis/keyspace.h"
#include "cli/redis/listings.h"
#include "cli/redis/lua/scripts.h"
#include "dynamo/shared_client.h"
#include "libdynamo/os/thread_pool.h"

namespace dynamo::cli::redis {

struct Settings {
    std::string prefix;
    std::optional<std::string> password;
    bool is_read_only = false;
    bool allows_flush = false;
    bool is_atomic_only = false;
    bool refuses_scripts = false;
    bool overlaps = false;                 ///< commands of one connection on different keys
    std::size_t request_bytes = 8U << 20;  ///< of a command, or of all in a transaction
    unsigned connections = 1024;
    /// To authenticate, to send the rest of a command, and to read a reply.
    std::chrono::milliseconds caller_time{30000};
};

class Gateway {
  public:
    using Done = std::function<void(Result<Reply>)>;

    /// Returns refused, with the commands that set a rule, if keys of the prefix can have siblings.
    [[nodiscard]] static Result<bool> is_consistent(ClientBase& client, const std::string& prefix);

    /// `client` is for the keys, and `blocking` for what takes other threads.
    Gateway(Settings settings, bool is_consistent, serve::Server& server, Client& client,
            const SharedClient& blocking);

    [[nodiscard]] const Settings& settings() const { return settings_; }
    [[nodiscard]] Monitor& monitor() { return monitor_; }
    [[nodiscard]] Keyspace& keyspace() { return keyspace_; }
    [[nodiscard]] Scripts& scripts() { return scripts_; }
    [[nodiscard]] serve::Window& window() { return server_.window(); }
    /// Of the commands in all pipelines.
    [[nodiscard]] std::size_t& pipeline_bytes() { return pipeline_bytes_; }
    /// Returns the kind of its keys, for people.
    [[nodiscard]] std::string_view kind() const {
        return is_consistent_ ? "consistent" : "last-write-wins";
    }

    /// Returns why the prefix or an option rules out the plan of that command.
    [[nodiscard]] std::optional<Reply> refusal(const std::string& command, const Plan& plan) const;
    /// Runs a listing, unless no thread is free before the deadline. `done` may be called at once.
    void list(const Database& database, const Words& words, SteadyClock::time_point deadline,
              const Done& done);

    /// Calls `done` when key_counts() is recent, or at the deadline; maybe at once.
    void count_keys(SteadyClock::time_point deadline, std::function<void()> done);
    /// None if the last count has failed, or the first has not ended.
    [[nodiscard]] const std::optional<KeyCounts>& key_counts() const { return key_counts_; }

  private:
    /// An operator may change the rules while it runs.
    void watch_rules();
    void tick();

    Settings settings_;
    bool is_consistent_;
    serve::Server& server_;
    SharedClient blocking_;
    Monitor monitor_{Reporter("dyn-redis", false)};
    Keyspace keyspace_;
    Scripts scripts_;
    ThreadPool threads_;
    std::size_t listings_ = 0;  ///< in `threads_`, also those whose deadline has passed
    std::size_t pipeline_bytes_ = 0;
    std::optional<Error> wrong_rules_;
    std::optional<KeyCounts> key_counts_;
    SteadyClock::time_point next_count_at_;
};

}  // namespace dynamo::cli::redis
