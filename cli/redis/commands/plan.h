// A command on keys is a plan: a step for each key, and how their replies become one.
//
// A step is a function of one key's value and expiry, and knows nothing of the cluster. So the same
// step serves a command, a transaction and a script, and runs again if another writer came first.
//
// Threads: value types
#pragma once

#include <algorithm>
#include <functional>
#include <span>

#include "cli/redis/commands/parser.h"
#include "cli/redis/commands/reply.h"

namespace dynamo::cli::redis {

/// One key, as the steps before have left it. Times are the cluster's, in milliseconds since 1970.
struct Entry {
    enum class Change : std::uint8_t { none, expiry, value };
    std::int64_t now_ms = 0;
    std::optional<std::string> value = {};
    std::int64_t ends_ms = 0;  ///< 0: never
    bool is_relative = false;  ///< a command has given `ends_ms` as a time from now
    Change change = Change::none;

    void set(std::optional<std::string> next) {
        if (!next) {
            ends_ms = 0;
            is_relative = false;
        }
        value = std::move(next);
        change = Change::value;
    }
    /// None: never. A time that has passed deletes the key.
    void expire_at(std::optional<std::int64_t> time_ms, bool from_now = false) {
        if (time_ms && *time_ms <= now_ms) return set(std::nullopt);
        if (time_ms.value_or(0) != ends_ms) change = std::max(change, Change::expiry);
        ends_ms = time_ms.value_or(0);
        is_relative = from_now;
    }
};

struct Step {
    enum class Effect : std::uint8_t {
        reads,
        sets_expiry,    ///< to a time in the future, or to never
        changes_value,  ///< or may do so
        replaces,       ///< the value and the expiry, without looking at them
    };
    std::string key;
    std::function<Reply(Entry&)> run;
    Effect effect = Effect::changes_value;
    std::optional<std::int64_t> adds = {};  ///< if that is all that it does
};

struct Plan {
    // NOLINTNEXTLINE(*-explicit-*): most commands have errors to return
    Plan(Reply reply)
        : combine([reply = std::move(reply)](const std::vector<Reply>&) { return reply; }) {}
    Plan(std::vector<Step> its_steps, std::function<Reply(std::vector<Reply>)> its_combine)
        : steps(std::move(its_steps)), combine(std::move(its_combine)) {}
    /// One step, whose reply is that of the command.
    Plan(std::string key, std::function<Reply(Entry&)> run)
        : Plan({{std::move(key), std::move(run)}},
               [](std::vector<Reply> replies) { return std::move(replies.front()); }) {}

    /// What it writes depends on what it reads, so it is right only with compare-and-set.
    [[nodiscard]] Plan atomic(bool is = true) && {
        needs_atomicity = is;
        return std::move(*this);
    }
    [[nodiscard]] Plan with(Step::Effect effect) && {
        for (Step& step : steps) step.effect = effect;
        return std::move(*this);
    }
    [[nodiscard]] bool has_several_keys() const {
        return std::ranges::adjacent_find(steps, std::not_equal_to(), &Step::key) != steps.end();
    }

    std::vector<Step> steps;
    std::function<Reply(std::vector<Reply>)> combine;
    bool needs_atomicity = false;
    bool has_script = false;
    std::size_t held_bytes = 0;  ///< of the commands of a transaction
    /// If not 0, a failure of the cluster is answered with an array of so many errors.
    std::size_t error_replies = 0;
};

/// As COMMAND shows it.
struct Signature {
    enum class Access : std::uint8_t { none, reads, writes };
    std::string_view name;
    int arity = 0;  ///< words with the name; negative: at least so many
    Access access = Access::none;
    int first_key = 0;
    int last_key = 0;
    int key_step = 0;

    [[nodiscard]] bool fits(const Words& words) const {
        return arity < 0 ? std::ssize(words) >= -arity : std::ssize(words) == arity;
    }
};

struct KeyCommand {
    Signature signature;
    /// The first word is in lower case, and the words fit the signature.
    Plan (*plan)(Words& words);
};
[[nodiscard]] std::span<const KeyCommand> key_commands();
/// Returns null if there is none of that name, which is in lower case.
[[nodiscard]] const KeyCommand* find_key_command(std::string_view name);

// Errors that several commands have.
[[nodiscard]] inline Reply syntax_error() { return Reply::error("ERR syntax error"); }
[[nodiscard]] inline Reply no_integer() {
    return Reply::error("ERR value is not an integer or out of range");
}
[[nodiscard]] inline Reply wrong_arity(std::string_view name) {
    return Reply::error("ERR wrong number of arguments for '" + std::string(name) + "' command");
}
[[nodiscard]] inline Reply read_only_error() {
    return Reply::error("READONLY dyn-redis runs with --read-only; nothing was written");
}

}  // namespace dynamo::cli::redis
