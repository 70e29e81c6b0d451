#include "cli/redis/keyspace.h"

#include <algorithm>
#include <map>
#include <ranges>

#include "libdynamo/async/strict_add.h"
#include "libdynamo/os/cluster_clock.h"
#include "libdynamo/recipes/read_modify_write.h"

namespace dynamo::cli::redis {
namespace {

using recipes::Next;
using Deciding = async::Task<Result<Next>>;

constexpr std::size_t max_keys_at_once = 64;
constexpr std::size_t max_turns_per_batch = 256;
/// So the sum of a batch is within the limits of a counter.
constexpr std::int64_t max_addition = std::int64_t{1} << 37;
/// The wait before the next attempt is random, up to twice as long each time.
constexpr std::chrono::microseconds first_wait{500};
constexpr unsigned max_doublings = 6;

/// A TTL counts from the coordinator's clock, which an idle gateway has not heard for long.
std::chrono::milliseconds ttl_of(const Entry& entry) {
    const std::chrono::milliseconds left(entry.ends_ms - entry.now_ms);
    return entry.is_relative && left < std::chrono::years(100) ? left : expire_at(entry.ends_ms);
}

bool may_pass(const Error& error) {
    return error.code == Code::conflict || is_retryable(error.code);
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

std::optional<std::int64_t> Keyspace::Turn::addition() const {
    const auto by = execution->plan.steps[steps.front()].adds;
    if (steps.size() > 1 || !by || *by > max_addition || *by < -max_addition) return std::nullopt;
    return by;
}

/// The turns of one key that share a read and a write.
class Keyspace::Batch final : public recipes::Modifier {
  public:
    Batch(Keyspace& keyspace, const KeyQueue& queue)
        : keyspace_(keyspace),
          key_(queue.first),
          queue_(queue.second),
          deadline_(serve::Caller::Clock::now() + keyspace.client_.options().timeout) {}

    async::Task<Result<void>> run() {
        if (keyspace_.is_consistent_ && queue_.turns.front().addition()) return add();
        return recipes::read_modify_write(*keyspace_.io_, key_, *this);
    }

    async::Task<Result<Got>> read() override {
        return is_blind() ? async::Task<Result<Got>>(Got()) : keyspace_.io_->get(key_, {});
    }

    Deciding modify(Result<Got>& got) override {
        if (!got) return on_error(got.error());
        // Neither kind of key shows siblings.
        const auto live = std::ranges::find(got->versions, false, &Version::tombstone);
        entry_ = {.now_ms = cluster_now_ms()};
        if (live != got->versions.end()) {
            entry_.ends_ms = live->ends_ms;
            entry_.value = std::move(live->value);
        }
        const bool was_absent = !is_blind() && !entry_.value;
        run_steps();
        if (entry_.change == Entry::Change::none || (was_absent && !entry_.value))
            return Deciding(Next());
        const bool overwrites = !keyspace_.is_consistent_ || is_blind();
        if (!entry_.value)
            return Deciding(Next{.kind = Next::Kind::remove, .overwrites = overwrites});
        // A put of the value that was read would undo a concurrent write.
        if (!keyspace_.is_consistent_ && entry_.change == Entry::Change::expiry) return touch();
        return Deciding(Next{Next::Kind::put, &*entry_.value, ttl_of(entry_), overwrites});
    }

    Deciding on_written(const Got& /*got*/, const Result<Stored>& stored) override {
        return stored ? Deciding(Next()) : on_error(stored.error());
    }

  private:
    [[nodiscard]] bool is_blind() const {
        const Turn& first = queue_.turns.front();
        return first.execution->plan.steps[first.steps.front()].is_blind;
    }

    async::Task<Result<void>> add() {
        std::int64_t sum = 0;
        for (const Turn& turn : queue_.turns | std::views::take(queue_.batch))
            sum += turn.addition().value_or(0);
        while (true) {
            const auto total = co_await async::strict_add(keyspace_.client_, key_, sum);
            if (total) {
                entry_.value = std::to_string(*total - sum);
                run_steps();
                co_return Result<void>();
            }
            // The steps have Redis' errors, and its larger numbers.
            if (total.error().code == Code::refused && total.error().applied == Applied::no)
                co_return co_await recipes::read_modify_write(*keyspace_.io_, key_, *this);
            const Result<Next> waited = co_await on_error(total.error());
            if (!waited) co_return std::unexpected(waited.error());
        }
    }

    void run_steps() {
        for (const Turn& turn : queue_.turns | std::views::take(queue_.batch)) {
            Execution& execution = *turn.execution;
            for (const std::size_t at : turn.steps) {
                Reply& reply = execution.replies[at];
                execution.bytes -= reply.kind == Reply::Kind::null ? 0 : reply.bytes();
                reply = execution.plan.steps[at].run(entry_);
                if (execution.bytes + reply.bytes() > max_reply_bytes)
                    execution.failure = reply = reply_too_large();
                execution.bytes += reply.kind == Reply::Kind::null ? 0 : reply.bytes();
            }
        }
    }

    Deciding touch() {
        const async::Task<Result<bool>> touching;
        keyspace_.client_.touch_async(key_, ttl_of(entry_), {}, touching);
        const Result<bool> touched = co_await touching;
        if (touched) co_return Next();
        co_return co_await on_error(touched.error());
    }

    Deciding on_error(Error error) {
        if (error.applied != Applied::no || !may_pass(error))
            return Deciding(std::unexpected(std::move(error)));
        if (serve::Caller::Clock::now() >= deadline_) {
            if (error.code == Code::conflict)
                error = {
                    error.code,
                    "other writers of the key came first until --timeout; nothing was written"};
            return Deciding(std::unexpected(std::move(error)));
        }
        const auto longest = first_wait * (1U << std::min(attempts_++, max_doublings));
        const std::chrono::microseconds wait(
            std::uniform_int_distribution<std::int64_t>(0, longest.count())(keyspace_.random_));
        const Deciding later;
        keyspace_.server_.after(wait, [later] { later(Next{Next::Kind::read}); });
        return later;
    }

    Keyspace& keyspace_;
    const std::string& key_;
    const Queue& queue_;
    serve::Caller::Clock::time_point deadline_;
    Entry entry_;
    unsigned attempts_ = 0;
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

/// The turns are of different connections, so any order is linearizable.
std::size_t Keyspace::gather(std::deque<Turn>& turns) const {
    const std::size_t count = std::min(turns.size(), max_turns_per_batch);
    if (!is_consistent_) return count;
    const bool adds = turns.front().addition().has_value();
    const auto others = std::ranges::stable_partition(
        turns | std::views::take(count),
        [adds](const Turn& turn) { return turn.addition().has_value() == adds; });
    return count - others.size();
}

void Keyspace::begin(KeyQueue& queue) {
    Queue& own = queue.second;
    own.batch = own.alone > 0 ? 1 : gather(own.turns);
    own.alone -= std::min<std::size_t>(own.alone, 1);
    const auto batch = std::make_shared<Batch>(*this, queue);
    const auto running = batch->run();
    running.then([this, &queue, batch, running] { finish(queue, running.take()); });
}

void Keyspace::finish(KeyQueue& queue, const Result<void>& ended) {
    if (!ended && ended.error().applied == Applied::no && !may_pass(ended.error()) &&
        queue.second.batch > 1) {
        // A value that is too large, say, fails only its own command.
        queue.second.alone = queue.second.batch;
        return begin(queue);
    }
    for (std::size_t left = queue.second.batch; left > 0; --left) {
        const std::shared_ptr<Execution> execution =
            std::move(queue.second.turns.front().execution);
        queue.second.turns.pop_front();
        if (!ended) execution->failure = Reply::error(ended.error());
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
