#include "cli/redis/keyspace.h"

#include <map>
#include <ranges>

#include "libdynamo/os/cluster_clock.h"

namespace dynamo::cli::redis {
namespace {

constexpr std::size_t max_keys_at_once = 64;
constexpr std::size_t max_turns_per_batch = 256;
/// The wait before the next attempt is random, up to twice as long each time.
constexpr std::chrono::microseconds first_wait{500};
constexpr unsigned max_doublings = 6;

/// A TTL counts from the coordinator's clock, which an idle gateway has not heard for long.
std::chrono::milliseconds ttl_of(const Entry& entry) {
    const std::chrono::milliseconds left(entry.ends_ms - entry.now_ms);
    return entry.is_relative && left < std::chrono::years(100) ? left : expire_at(entry.ends_ms);
}

}  // namespace

struct Keyspace::Execution {
    Plan plan;
    std::function<void(Reply)> done;
    std::vector<Reply> replies = std::vector<Reply>(plan.steps.size());
    std::map<std::string_view, std::vector<std::size_t>> waiting = {};  ///< steps by key
    std::size_t keys = 0;
    std::size_t running = 0;
    std::size_t bytes = 0;  ///< of the replies
    std::optional<Reply> failure = {};
};

void Keyspace::run(Plan plan, std::function<void(Reply)> done) {
    if (plan.steps.empty()) return done(plan.combine({}));
    const auto execution = std::make_shared<Execution>(std::move(plan), std::move(done));
    for (std::size_t at = 0; at < execution->plan.steps.size(); ++at)
        execution->waiting[execution->plan.steps[at].key].push_back(at);
    execution->keys = execution->waiting.size();
    while (!execution->waiting.empty() && execution->running < max_keys_at_once)
        submit_next(execution);
}

void Keyspace::submit_next(const std::shared_ptr<Execution>& execution) {
    auto next = execution->waiting.extract(execution->waiting.begin());
    ++execution->running;
    const auto [queue, is_new] = queues_.try_emplace(prefix_ + std::string(next.key()));
    queue->second.turns.push_back({execution, std::move(next.mapped())});
    if (is_new) begin(*queue);
}

void Keyspace::begin(KeyQueue& queue) {
    Queue& own = queue.second;
    own.batch = own.alone > 0 ? 1 : std::min(own.turns.size(), max_turns_per_batch);
    own.alone -= std::min<std::size_t>(own.alone, 1);
    own.attempts = 0;
    own.deadline = serve::Caller::Clock::now() + client_.options().timeout;
    read(queue);
}

void Keyspace::read(KeyQueue& queue) {
    const Turn& first = queue.second.turns.front();
    if (first.execution->plan.steps[first.steps.front()].is_blind)
        return apply(queue, {}, std::nullopt);
    client_.get_async(queue.first, {}, [this, &queue](Result<Got> got) {
        if (!got) return on_error(queue, got.error());
        // Neither kind of key shows siblings.
        const auto live = std::ranges::find(got->versions, false, &Version::tombstone);
        Entry entry;
        if (live != got->versions.end()) {
            entry.ends_ms = live->ends_ms;
            entry.value = std::move(live->value);
        }
        apply(queue, std::move(entry), got->context);
    });
}

void Keyspace::apply(KeyQueue& queue, Entry entry, const std::optional<ContextToken>& seen) {
    const std::string& key = queue.first;
    const bool was_absent = seen && !entry.value;
    entry.now_ms = cluster_now_ms();
    for (const Turn& turn : queue.second.turns | std::views::take(queue.second.batch)) {
        Execution& execution = *turn.execution;
        for (const std::size_t at : turn.steps) {
            Reply& reply = execution.replies[at];
            execution.bytes -= reply.kind == Reply::Kind::null ? 0 : reply.bytes();
            reply = execution.plan.steps[at].run(entry);
            if (execution.bytes + reply.bytes() > max_reply_bytes)
                execution.failure = reply = reply_too_large();
            execution.bytes += reply.kind == Reply::Kind::null ? 0 : reply.bytes();
        }
    }
    if (entry.change == Entry::Change::none || (was_absent && !entry.value))
        return finish(queue, std::nullopt);
    const auto written = [this, &queue](const auto& result) {
        result ? finish(queue, std::nullopt) : on_error(queue, result.error());
    };
    const bool compares = is_consistent_ && seen;
    const PutMode mode = compares ? PutMode::context : PutMode::observe;
    const ContextToken context = compares ? *seen : ContextToken{};
    if (!entry.value) return client_.del_async(key, {.mode = mode, .context = context}, written);
    const auto ttl = ttl_of(entry);
    // A put of the value that was read would undo a concurrent write.
    if (!is_consistent_ && entry.change == Entry::Change::expiry)
        return client_.touch_async(key, ttl, {}, written);
    client_.put_async(key, std::move(*entry.value),
                      {.mode = mode, .context = context, .overwrite = !compares, .ttl = ttl},
                      written);
}

void Keyspace::on_error(KeyQueue& queue, const Error& error) {
    Queue& own = queue.second;
    const bool is_lost_race = error.code == Code::conflict;
    const bool may_pass = is_lost_race || is_retryable(error.code);
    if (error.applied != Applied::no) return finish(queue, error);
    if (!may_pass && own.batch > 1) {
        // A value that is too large, say, fails only its own command.
        own.alone = own.batch;
        return begin(queue);
    }
    if (!may_pass || serve::Caller::Clock::now() >= own.deadline)
        return finish(
            queue,
            is_lost_race
                ? Error{error.code,
                        "other writers of the key came first until --timeout; nothing was written"}
                : error);
    const auto longest = first_wait * (1U << std::min(own.attempts++, max_doublings));
    server_.after(std::chrono::microseconds(
                      std::uniform_int_distribution<std::int64_t>(0, longest.count())(random_)),
                  [this, &queue] { read(queue); });
}

void Keyspace::finish(KeyQueue& queue, const std::optional<Error>& error) {
    for (std::size_t left = queue.second.batch; left > 0; --left) {
        const std::shared_ptr<Execution> execution =
            std::move(queue.second.turns.front().execution);
        queue.second.turns.pop_front();
        if (error) execution->failure = Reply::error(*error);
        --execution->running;
        if (!execution->failure && !execution->waiting.empty()) submit_next(execution);
        if (execution->running > 0) continue;
        if (execution->failure && execution->keys > 1)
            execution->failure->text += "; the command's other keys may have changed";
        execution->done(execution->failure
                            ? *execution->failure
                            : execution->plan.combine(std::move(execution->replies)));
    }
    if (queue.second.turns.empty())
        queues_.erase(queues_.find(queue.first));
    else
        begin(queue);
}

}  // namespace dynamo::cli::redis
