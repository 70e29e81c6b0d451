#include "cli/redis/batch.h"

#include <algorithm>

#include "libdynamo/async/strict_add.h"
#include "libdynamo/base/check.h"
#include "libdynamo/os/cluster_clock.h"

namespace dynamo::cli::redis {
namespace {

using recipes::Next;

constexpr std::int64_t max_addition = std::int64_t{1} << 37;

/// A TTL counts from the coordinator's clock, which an idle gateway has not heard for long.
std::chrono::milliseconds ttl_of(const Entry& entry) {
    const std::chrono::milliseconds left(entry.ends_ms - entry.now_ms);
    if (entry.is_relative && left < std::chrono::years(100)) return left;
    return expire_at(entry.ends_ms);
}

}  // namespace

bool KeySteps::may_write() const {
    return std::ranges::any_of(steps, [this](std::size_t at) {
        return execution->plan.steps[at].effect != Step::Effect::reads;
    });
}

std::optional<std::int64_t> KeySteps::addition() const {
    const auto by = execution->plan.steps[steps.front()].adds;
    if (steps.size() > 1 || !by || *by > max_addition || *by < -max_addition) return std::nullopt;
    return by;
}

Batch::Batch(async::Io& io, bool is_consistent, const std::string& key,
             std::vector<KeySteps> commands)
    : io_(io), is_consistent_(is_consistent), key_(key), commands_(std::move(commands)) {
    DYN_CHECK(!commands_.empty() && commands_.size() <= max_commands);
    for (const KeySteps& command : commands_) deadline_ = std::max(deadline_, command.deadline);
}

async::Task<Result<void>> Batch::run(std::int64_t default_ttl_ms) {
    default_ttl_ms_ = default_ttl_ms;
    std::int64_t sum = 0;
    for (const KeySteps& command : commands_) {
        const auto addition = command.addition();
        if (!addition) return recipes::read_modify_write(io_, key_, *this);
        sum += *addition;
    }
    return add(sum);
}

async::Task<Result<void>> Batch::add(std::int64_t sum) {
    DYN_CHECK(is_consistent_);
    const auto total = co_await async::strict_add(*io_.client(), key_, sum, time_left());
    if (total) {
        entry_.value = std::to_string(*total - sum);
        for (KeySteps& command : commands_) run_steps(command);
        co_return Result<void>();
    }
    // The steps have Redis' errors, and its larger numbers.
    if (total.error().code == Code::refused && total.error().applied == Applied::no)
        co_return co_await recipes::read_modify_write(io_, key_, *this);
    co_return std::unexpected(total.error());
}

async::Task<Result<Got>> Batch::read() {
    if (is_blind()) return async::Task<Result<Got>>(Got());
    return io_.get(key_, {.timeout = time_left()});
}

Batch::Deciding Batch::modify(Result<Got>& got) {
    if (!got) return Deciding(std::unexpected(got.error()));
    // Neither kind of key shows siblings.
    const auto live = std::ranges::find(got->versions, false, &Version::tombstone);
    entry_ = {.now_ms = cluster_now_ms()};
    if (live != got->versions.end()) {
        entry_.ends_ms = live->ends_ms;
        entry_.value = std::move(live->value);
    }
    // Where the last write wins, the read may have missed a value.
    const bool was_absent = is_consistent_ && !is_blind() && !entry_.value;
    run_commands();
    if (entry_.change == Entry::Change::none || (was_absent && !entry_.value))
        return Deciding(Next());

    Next write{.kind = Next::Kind::remove,
               .overwrites = !is_consistent_ || is_blind(),
               .timeout = time_left()};
    if (!entry_.value) return Deciding(write);
    // A put of the value that was read would undo a concurrent write.
    if (!is_consistent_ && entry_.change == Entry::Change::expiry) return touch();
    write.kind = Next::Kind::put;
    write.value = &*entry_.value;
    write.ttl = ttl_of(entry_);
    return Deciding(write);
}

Batch::Deciding Batch::on_written(const Got& /*got*/, const Result<Stored>& stored) {
    if (!stored) return Deciding(std::unexpected(stored.error()));
    return Deciding(Next());
}

Batch::Deciding Batch::touch() {
    const async::Task<Result<bool>> touching;
    io_.client()->touch_async(key_, ttl_of(entry_), {.timeout = time_left()}, touching);
    const Result<bool> touched = co_await touching;
    if (!touched) co_return std::unexpected(touched.error());
    co_return Next();
}

/// Each command sees the key as if the one before had been written, with the TTL of its rule.
void Batch::run_commands() {
    std::int64_t default_ends_ms = 0;
    for (KeySteps& command : commands_) {
        if (command.has_ended) continue;
        const bool is_written = entry_.value && entry_.change != Entry::Change::none;
        if (is_written && entry_.ends_ms == 0 && default_ttl_ms_ != 0)
            entry_.ends_ms = default_ends_ms = entry_.now_ms + default_ttl_ms_;
        run_steps(command);
    }
    // The daemon decides: the rule may just have changed.
    if (entry_.ends_ms == default_ends_ms && !entry_.is_relative) entry_.ends_ms = 0;
}

void Batch::run_steps(KeySteps& command) {
    Execution& execution = *command.execution;
    const auto bytes_of = [](const Reply& reply) { return reply.bytes() - Reply().bytes(); };
    command.is_reply_too_large = false;
    command.hits = command.misses = 0;
    for (const std::size_t at : command.steps) {
        const Step& step = execution.plan.steps[at];
        if (step.effect == Step::Effect::reads && entry_.value) ++command.hits;
        if (step.effect == Step::Effect::reads && !entry_.value) ++command.misses;
        Reply& reply = execution.replies[at];
        execution.reply_bytes -= bytes_of(reply);
        reply = step.run(entry_);
        if (execution.reply_bytes + bytes_of(reply) > max_reply_bytes) {
            command.is_reply_too_large = true;
            // An assignment would keep the string's memory.
            (void)std::exchange(reply, {});
        }
        execution.reply_bytes += bytes_of(reply);
    }
}

bool Batch::is_blind() const {
    const KeySteps& first = commands_.front();
    return first.execution->plan.steps[first.steps.front()].effect == Step::Effect::replaces;
}

std::chrono::milliseconds Batch::time_left() const {
    using std::chrono::milliseconds;
    // Zero would stand for the whole timeout.
    return std::max(std::chrono::ceil<milliseconds>(deadline_ - SteadyClock::now()),
                    milliseconds(1));
}

}  // namespace dynamo::cli::redis
