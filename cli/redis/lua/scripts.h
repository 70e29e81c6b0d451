// Lua scripts on one key. A script is a step (plan.h): it runs against the value that was read.
//
// Threads: one owner at a time
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>

#include "cli/redis/commands/plan.h"

namespace dynamo::cli::redis {

class Scripts {
  public:
    /// Gets the notices and warnings of redis.log(): at most 10 lines a run, each cut after 256
    /// bytes and then made printable.
    using Log = std::function<void(const std::string&)>;

    explicit Scripts(bool is_read_only, Log log = {})
        : is_read_only_(is_read_only), log_(std::move(log)) {}

    /// For EVAL and EVALSHA. The plan refers to this object.
    [[nodiscard]] Plan eval(Words& words);
    /// For SCRIPT.
    [[nodiscard]] Reply manage(Words& words);

    struct Script {
        std::string source;
        std::string sha1;
    };

  private:
    /// Returns the SHA-1, or why it does not compile.
    [[nodiscard]] Reply load(std::string source);
    /// Clients load it again after NOSCRIPT.
    void evict_oldest();

    bool is_read_only_;
    Log log_;
    std::map<std::string, std::shared_ptr<const Script>> known_;
    std::deque<std::string> order_;  ///< the keys of `known_`, oldest first
    std::size_t bytes_ = 0;
};

}  // namespace dynamo::cli::redis
