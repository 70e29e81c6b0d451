#include "cli/redis/keyspace.h"

#include <algorithm>
#include <set>

#include "cli/redis/commands/failures.h"
#include "libdynamo/base/check.h"
#include "libdynamo/base/overload.h"
#include "libdynamo/ring/rules.h"

namespace dynamo::cli::redis {
namespace {

/// The wait before the next attempt is random, up to twice as long each time.
constexpr std::chrono::microseconds first_wait{500};
constexpr std::chrono::microseconds first_wait_if_overloaded{8000};
constexpr unsigned max_doublings = 6;
constexpr auto deadline_interval = std::chrono::milliseconds(20);

bool may_pass(const Error& error) {
    return error.code == Code::conflict || is_retryable(error.code);
}

std::int64_t default_ttl_ms(const std::vector<PrefixRule>& rules, const std::string& key) {
    const PrefixRule* const rule = rule_for(rules, key);
    if (rule == nullptr) return 0;
    return static_cast<std::int64_t>(rule->ttl_ms);
}

Result<Reply> result_of(Execution& execution) {
    if (!execution.failure) return execution.plan.combine(std::move(execution.replies));
    Error error = *execution.failure;
    if (execution.has_written) {
        error.applied = Applied::maybe;
        error.message =
            std::string(without_verdict(error)) + "; the command's other keys may have changed";
    }
    return std::unexpected(std::move(error));
}

}  // namespace

bool Keyspace::has_time_until(SteadyClock::time_point deadline) const {
    constexpr int min_share = 8;
    return deadline - SteadyClock::now() > timeout() / min_share;
}

void Keyspace::submit(Execution execution, SteadyClock::time_point deadline) {
    const auto shared = std::make_shared<Execution>(std::move(execution));
    const std::vector<Step>& steps = shared->plan.steps;
    DYN_CHECK(!steps.empty());
    for (std::size_t at = 0; at < steps.size(); ++at) shared->unqueued[steps[at].key].push_back(at);
    while (!shared->unqueued.empty() && shared->queued_keys < max_keys_at_once)
        queue_next_key(shared, deadline);
    watch_deadlines();
}

void Keyspace::queue_next_key(const std::shared_ptr<Execution>& execution,
                              SteadyClock::time_point deadline) {
    auto next = execution->unqueued.extract(execution->unqueued.begin());
    ++execution->queued_keys;
    const auto [queue, is_new] = queues_.try_emplace(std::string(next.key()));
    queue->second.waiting.push_back({execution, std::move(next.mapped()), deadline});
    if (is_new) due_.push_back(&*queue);
}

void Keyspace::flush() {
    // A connection that gets a reply submits its next commands, and calls this again.
    if (std::exchange(is_flushing_, true)) return;
    while (!ended_.empty() || !due_.empty()) {
        for (const auto& execution : std::exchange(ended_, {}))
            execution->done(result_of(*execution));
        for (KeyQueue* const queue : std::exchange(due_, {})) begin(*queue);
    }
    is_flushing_ = false;
}

/// Beside other writers, additions form batches of their own, so that they cannot starve.
std::vector<KeySteps> Keyspace::take_batch(Queue& queue) {
    std::size_t max_commands = Batch::max_commands;
    if (queue.alone > 0) {
        --queue.alone;
        max_commands = 1;
    }
    const bool adds = queue.waiting.front().addition().has_value();
    std::vector<KeySteps> batch;
    std::set<std::uint64_t> passed_connections;
    for (auto at = queue.waiting.begin();
         at != queue.waiting.end() && batch.size() < max_commands;) {
        const std::uint64_t connection = at->execution->connection;
        if (queue.is_contended && at->addition().has_value() != adds)
            passed_connections.insert(connection);
        if (passed_connections.contains(connection)) {
            ++at;
            continue;
        }
        batch.push_back(std::move(*at));
        at = queue.waiting.erase(at);
    }
    return batch;
}

void Keyspace::begin(KeyQueue& queue) {
    auto& [key, own] = queue;
    DYN_CHECK(own.batch == nullptr);
    end_overdue(own);
    if (own.waiting.empty()) {
        queues_.erase(queues_.find(key));
        return;
    }
    own.batch = std::make_unique<Batch>(*io_, is_consistent_, key, take_batch(own));
    const auto running = own.batch->run(default_ttl_ms(rules_, key));
    running.then([this, &queue, running] {
        finish(queue, running.take());
        flush();
    });
}

void Keyspace::finish(KeyQueue& queue, const Result<void>& result) {
    Queue& own = queue.second;
    std::vector<KeySteps> commands = std::move(own.batch->commands());
    own.batch.reset();
    const bool was_shared = commands.size() > 1;
    if (!result && result.error().applied == Applied::no && is_overloaded(result.error()))
        end_all_but_bulk(commands, result.error());
    std::erase_if(commands, [](const KeySteps& command) { return command.has_ended; });
    if (!result && result.error().applied == Applied::no &&
        (may_pass(result.error()) || was_shared)) {
        // A value that is too large, say, fails only its own command.
        if (!may_pass(result.error())) own.alone = commands.size();
        own.waiting.insert(own.waiting.begin(), commands.begin(), commands.end());
        return retry(queue, result.error());
    }
    if (result) monitor_.note_success();
    own.failed_attempts = 0;
    own.last_error.reset();
    for (KeySteps& command : commands) end(command, result);
    due_.push_back(&queue);
}

void Keyspace::end_all_but_bulk(std::vector<KeySteps>& commands, const Error& overload) {
    for (KeySteps& command : commands)
        if (!command.has_ended && !command.execution->is_bulk)
            end(command, std::unexpected(overload));
}

void Keyspace::retry(KeyQueue& queue, const Error& error) {
    Queue& own = queue.second;
    if (error.code == Code::conflict) {
        own.is_contended = true;
        own.last_error = {error.code, "other writers of the key came first until --timeout"};
    } else if (may_pass(error)) {
        own.last_error = error;
    }
    end_overdue(own);
    const auto max_wait = (is_overloaded(error) ? first_wait_if_overloaded : first_wait) *
                          (1U << std::min(own.failed_attempts++, max_doublings));
    const std::chrono::microseconds wait(
        std::uniform_int_distribution<std::int64_t>(0, max_wait.count())(random_));
    server_.after(wait, [this, &queue] {
        due_.push_back(&queue);
        flush();
    });
}

void Keyspace::end(KeySteps& command, Result<void> result) {
    Execution& execution = *command.execution;
    DYN_CHECK(!command.has_ended && execution.queued_keys > 0);
    command.has_ended = true;
    --execution.queued_keys;
    if (result && command.is_reply_too_large)
        result = fail(Code::too_large, std::string(reply_too_large_text), Applied::yes);
    if (result) {
        execution.has_written = execution.has_written || command.may_write();
        monitor_.stats().hits += command.hits;
        monitor_.stats().misses += command.misses;
    } else if (!execution.failure || execution.failure->applied == Applied::no) {
        execution.failure = result.error();
        // The write of the batch was that of another command.
        if (!command.may_write()) execution.failure->applied = Applied::no;
    }
    if (!execution.failure && !execution.unqueued.empty())
        queue_next_key(command.execution, SteadyClock::now() + timeout());
    if (execution.queued_keys == 0) ended_.push_back(command.execution);
}

void Keyspace::end_overdue(Queue& queue) {
    for (KeySteps& command : queue.waiting)
        if (!has_time_until(command.deadline))
            end(command, std::unexpected(queue.last_error.value_or(waited_too_long())));
    std::erase_if(queue.waiting, [](const KeySteps& command) { return command.has_ended; });
    if (queue.batch == nullptr) return;
    const auto now = SteadyClock::now();
    // The batch is about to end by itself, with an error that says more.
    if (now + deadline_interval >= queue.batch->deadline()) return;
    for (KeySteps& command : queue.batch->commands())
        if (!command.has_ended && now >= command.deadline)
            end(command, fail(Code::timed_out, waited_too_long().message, Applied::maybe));
}

/// A command may be in a batch, or behind one, that has a later deadline.
void Keyspace::watch_deadlines() {
    if (std::exchange(is_watching_, true)) return;
    server_.after(deadline_interval, [this] {
        is_watching_ = false;
        for (auto& [key, queue] : queues_) end_overdue(queue);
        flush();
        if (!queues_.empty()) watch_deadlines();
    });
}

}  // namespace dynamo::cli::redis
