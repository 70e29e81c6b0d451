#include "cli/redis/pipeline.h"

#include "cli/redis/commands/failures.h"
#include "libdynamo/base/check.h"

namespace dynamo::cli::redis {
namespace {

constexpr std::size_t max_pipeline_bytes = 8U << 20;
constexpr std::size_t bytes_per_slot = 512;
/// Each may bring a value that has to wait for an earlier reply.
constexpr std::size_t max_started_steps = 128;

/// Returns whether no queue of a key would keep it in order with other commands.
bool has_to_run_alone(const Call& call) {
    return call.job || call.plan.steps.size() > Keyspace::max_keys_at_once;
}

}  // namespace

bool Pipeline::is_full() const { return bytes_ >= max_pipeline_bytes; }

void Pipeline::add(Call call, int protocol) {
    slots_.push_back({std::move(call), protocol});
    Slot& slot = slots_.back();
    slot.call.bytes += bytes_per_slot + slot.steps * sizeof(Step) + slot.call.plan.held_bytes;
    if (slot.steps == 0 && !slot.call.job) {
        slot.reply = slot.call.plan.combine({});
        slot.call.bytes += slot.reply->bytes();
    }
    bytes_ += slot.call.bytes;
}

bool Pipeline::may_start(const Slot& slot) const {
    if (started_steps_ > 0 && started_steps_ + slot.steps > max_started_steps) return false;
    if (running_ == 0) return true;
    if (slot.has_script && running_ >= script_window_) return false;
    if (runs_alone_ || has_to_run_alone(slot.call)) return false;
    if (gateway_.settings().overlaps) return true;
    const Plan& plan = slot.call.plan;
    return !plan.has_several_keys() && plan.steps.front().key == single_key_;
}

void Pipeline::start() {
    for (; started_ < slots_.size(); ++started_) {
        Slot& slot = slots_[started_];
        if (slot.reply) continue;
        if (!may_start(slot)) break;
        run(slot);
    }
    gateway_.keyspace().flush();
}

void Pipeline::run(Slot& slot) {
    Keyspace& keyspace = gateway_.keyspace();
    Call& call = slot.call;
    ++running_;
    slot.started_at = SteadyClock::now();
    started_steps_ += slot.steps;
    runs_alone_ = has_to_run_alone(call);
    const auto done = [this, &slot](Result<Reply> result) { end(slot, std::move(result)); };
    const auto deadline = std::max(slot.arrived_at, progressed_at_) + keyspace.timeout();
    if (call.job) return call.job(deadline, done);
    if (call.plan.has_several_keys())
        single_key_.reset();
    else
        single_key_ = call.plan.steps.front().key;
    keyspace.submit({std::move(call.plan), connection_, done}, deadline);
}

void Pipeline::end(Slot& slot, Result<Reply> result) {
    DYN_CHECK(running_ > 0 && !slot.reply);
    --running_;
    const auto now = SteadyClock::now();
    if (slot.has_script) {
        const bool was_quick = now - slot.started_at < gateway_.keyspace().timeout() / 8;
        const std::size_t window = was_quick ? script_window_ + 1 : script_window_ / 2;
        script_window_ = std::clamp(window, min_script_window, max_started_steps);
    }
    if (result) {
        // INFO has a reply in an outage too.
        if (slot.call.name != "info") progressed_at_ = now;
        slot.reply = std::move(*result);
    } else {
        gateway_.monitor().note_failure(result.error());
        slot.reply = failure(result.error());
        if (slot.error_replies > 0)
            slot.reply = Reply::array(std::vector(slot.error_replies, *slot.reply));
    }
    on_reply_();
}

std::string Pipeline::take_replies() {
    std::string bytes;
    for (; started_ > 0; --started_) {
        const Slot& slot = slots_.front();
        if (!slot.reply) break;
        slot.reply->encode(slot.protocol, bytes);
        gateway_.monitor().note_reply(slot.call.name, *slot.reply,
                                      SteadyClock::now() - slot.arrived_at);
        bytes_ -= slot.call.bytes;
        started_steps_ -= slot.steps;
        slots_.pop_front();
    }
    return bytes;
}

}  // namespace dynamo::cli::redis
