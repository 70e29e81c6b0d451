// Updates one key: read, pipe through a command, put. Concurrent updates of the key wait for each
// other.
//
//     the turn on this machine (turn.h)
//     ─► read ─► run CMD ─► take the key's lock ─► read ─► put with what was read ─► release
//                   ▲                                │
//                   └──── the value has changed ─────┘
//
// A strongly consistent key needs no lock: its put is a compare-and-set. Without a majority for the
// lock, an ordinary key is still written; a read after the put notices siblings.
//
// If the answer to the put is lost, the key shows whether it was stored. If it was not, the same
// value is put again with the same context; if both arrive, readers see one value.
//
// Threads: one owner; blocks
// Errors:  see run(): the error says whether the value was written
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/lock/cluster_lock.h"
#include "cli/update/turn.h"
#include "dynamo/admin.h"

namespace dynamo::cli {

struct UpdateSettings {
    std::vector<std::string> command;  ///< empty: only the TTL changes
    unsigned r = 0;
    unsigned w = 0;
    unsigned retries = 5;
    std::chrono::milliseconds patience{2000};
    std::optional<std::chrono::milliseconds>
        ttl;  ///< none: as long as the old value has left; 0: no expiry
    bool if_present = false;
    bool allow_empty = false;
    std::optional<std::string> resolve;  ///< "newest" or "cmd:CMD"
};

struct Updated {
    bool absent = false;  ///< the key had no value, and nothing was done because of `if_present`
    std::string value;
    ContextToken context;
    unsigned runs = 0;  ///< how often the command ran
};

class Update {
  public:
    Update(ClientOptions options, UpdateSettings settings)
        : options_(std::move(options)), settings_(std::move(settings)) {}

    /// Errors: conflict with Applied::no if there were siblings and nothing was written, or with
    /// Applied::yes if another client wrote at the same time and both values are now siblings.
    /// bad_request if the command failed and nothing was written.
    [[nodiscard]] Result<Updated> run(const std::string& key);

  private:
    /// The result of a read, as input for the command.
    struct Base {
        std::string value;
        bool absent = false;
        bool operator==(const Base&) const = default;
    };

    [[nodiscard]] Result<Got> read();
    [[nodiscard]] Result<Got> read_settled();
    [[nodiscard]] Result<Base> base_of(const Got& got) const;
    [[nodiscard]] Result<void> run_command_on(const Base& base);
    void lock();
    void unlock();
    [[nodiscard]] Result<std::optional<ContextToken>> compare_and_set(const Got& got);
    [[nodiscard]] PutOptions options_for(const Got& got) const;
    [[nodiscard]] Result<Updated> expire_counter(const Got& got);
    [[nodiscard]] Result<std::optional<ContextToken>> put(const Got& got);
    [[nodiscard]] Result<Updated> in_turn();
    [[nodiscard]] Result<Updated> confirmed(const ContextToken& context);
    [[nodiscard]] bool may_retry(const Error& error);
    void pause() const;

    ClientOptions options_;
    UpdateSettings settings_;
    std::string key_;
    RingView ring_;
    std::optional<Client> client_;
    std::optional<ClusterLock> lock_;  ///< may be held
    std::optional<Base> computed_;     ///< the input from which `result_` was made
    std::string result_;
    unsigned runs_ = 0;
    unsigned retried_ = 0;
};

}  // namespace dynamo::cli
