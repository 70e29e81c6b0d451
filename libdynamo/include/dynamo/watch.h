// Watches keys: returns each state that clients give them.
//
//     auto watch = dynamo::Watch::open({.seeds = {"127.0.0.1:7100"}}, {.prefix = "cart:"});
//     while (auto change = watch->next(std::chrono::seconds(60))) {
//         if (*change) std::puts((*change)->key.c_str());
//     }
//
// Every member tells which keys have changed at it, so a watch continues while nodes fail. What is
// returned:
// - Every write that W nodes (the cluster's W) have acknowledged since open() returned, or since
//   the token, is in a returned state of its key. Changes of a key that quickly follow each other,
//   or come while the caller is busy, may be returned as one. The last state always is.
// - A value that expires is returned as a change, as if it was deleted then.
// - A write without W nodes, after an error or with a lower W, is returned too, unless the nodes
//   that stored it fail at that moment.
// - One watch returns no state twice, except after more than 100,000 changes of other keys.
//   Between a watch and the one that continues it, a state may be returned twice.
// - Nodes keep the latest change of each key in up to 16 MiB of memory, until no watch has asked
//   them for an hour. If W nodes have lost the same changes, by a restart or because the token is
//   too old, the current state of all keys that may have changed is returned instead.
//
// Threads: one owner at a time, except for interrupt(); every call blocks
// Errors:  Result<T>, as client.h; unknown_op if a daemon is too old. While no node answers, next()
//          waits for one.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "dynamo/client.h"

namespace dynamo {

struct WatchQuery {
    std::vector<std::string> keys = {};  ///< none: all keys with the prefix
    std::string prefix = {};
    std::string since = {};  ///< token of an earlier watch; empty: begin now
    bool current = false;    ///< first return the state of every key, and of deleted ones
    Extension extension = {};
};

struct Change {
    std::string key;
    Got got;               ///< its state; without values if it was deleted
    bool current = false;  ///< it may not have changed: see above, or WatchQuery::current
    Extension extension = {};
};

class Watch {
  public:
    /// Returns when all members have answered, or had the time for it: later changes are returned.
    [[nodiscard]] static Result<Watch> open(ClientOptions options, const WatchQuery& query);
    Watch(Watch&&) noexcept;
    Watch& operator=(Watch&&) noexcept;
    ~Watch();

    /// Waits up to `wait` for the next change; returns none if there is none. Returns lost in place
    /// of a state that is unknown because its partition is lost; the watch can be continued then.
    [[nodiscard]] Result<std::optional<Change>> next(std::chrono::milliseconds wait);
    /// Makes the running call of next(), or else the following one, return cancelled; the watch can
    /// be continued then. Any thread and any signal handler may call it.
    void interrupt() const;
    /// Returns whether current states are still to be returned. The next watch would begin with
    /// them again.
    [[nodiscard]] bool catches_up() const;
    /// Returns where another watch continues, after all that was returned.
    [[nodiscard]] std::string token() const;

  private:
    struct State;
    explicit Watch(std::unique_ptr<State> state);
    std::unique_ptr<State> state_;
};

}  // namespace dynamo
