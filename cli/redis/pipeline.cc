#include "cli/redis/pipeline.h"

#include "cli/redis/commands/failures.h"
#include "libdynamo/base/check.h"
#include "libdynamo/base/overload.h"

namespace dynamo::cli::redis {
namespace {

constexpr std::size_t max_pipeline_bytes = 8U << 20;
/// While all pipelines together hold more, each reads only a little ahead.
constexpr std::size_t max_total_bytes = 64U << 20;
constexpr std::size_t min_pipeline_bytes = 64U << 10;
constexpr std::size_t bytes_per_slot = 512;
/// Each may bring a value that has to wait for an earlier reply.
constexpr std::size_t max_started_steps = 128;

/// Returns whether no queue of a key would keep it in order with other commands.
bool has_to_run_alone(const Call& call) {
    return call.job || call.plan.steps.size() > Keyspace::max_keys_at_once;
}

}  // namespace

bool Pipeline::is_full() const {
    const bool is_crowded = gateway_.pipeline_bytes() >= max_total_bytes;
    return bytes_ >= (is_crowded ? min_pipeline_bytes : max_pipeline_bytes);
}

void Pipeline::add(Call call, int protocol) {
    slots_.push_back({std::move(call), protocol, !slots_.empty()});
    Slot& slot = slots_.back();
    slot.call.bytes += bytes_per_slot + slot.steps * sizeof(Step) + slot.call.plan.held_bytes;
    if (slot.steps == 0 && !slot.call.job) {
        slot.reply = slot.call.plan.combine({});
        slot.call.bytes += slot.reply->bytes();
    }
    bytes_ += slot.call.bytes;
    gateway_.pipeline_bytes() += slot.call.bytes;
}

bool Pipeline::may_start(const Slot& slot) const {
    if (started_steps_ > 0 && started_steps_ + slot.steps > max_started_steps) return false;
    if (running_ == 0) return true;
    if (waits_for_window_) return false;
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
        const bool is_admitted = admit(slot);
        if (!is_admitted && running_ > 0) break;
        ++running_;
        started_steps_ += slot.steps;
        is_admitted ? run(slot) : wait_for_window(slot);
    }
    gateway_.keyspace().flush();
}

/// The size of a value is unknown until it is read. The last reply is the best guess.
std::size_t Pipeline::expected_bytes(const Slot& slot) const {
    return slot.call.bytes + std::min(slot.steps, Keyspace::max_keys_at_once) * value_bytes_;
}

SteadyClock::time_point Pipeline::deadline_of(const Slot& slot) const {
    return std::max(slot.arrived_at, progressed_at_) + gateway_.keyspace().timeout();
}

bool Pipeline::admit(Slot& slot) {
    const std::size_t bytes = expected_bytes(slot);
    if (exempt_bytes_ + bytes <= serve::Window::exempt_bytes) {
        slot.exempt_bytes = bytes;
        exempt_bytes_ += bytes;
        return true;
    }
    const auto share = gateway_.window().try_take(bytes, gateway_.keyspace().timeout());
    if (share) slot.share = *share;
    return share.has_value();
}

void Pipeline::wait_for_window(Slot& slot) {
    waits_for_window_ = true;
    const auto admitted = [this, &slot](Result<serve::Window::Share> share) {
        waits_for_window_ = false;
        if (!share) return end(slot, std::unexpected(share.error()));
        slot.share = *share;
        run(slot);
        gateway_.keyspace().flush();
    };
    gateway_.window().wait(expected_bytes(slot), gateway_.keyspace().timeout(), deadline_of(slot),
                           admitted);
}

void Pipeline::run(Slot& slot) {
    Call& call = slot.call;
    slot.started_at = SteadyClock::now();
    runs_alone_ = has_to_run_alone(call);
    const auto done = [this, &slot](Result<Reply> result) { end(slot, std::move(result)); };
    const auto deadline = deadline_of(slot);
    if (call.job) return call.job(deadline, done);
    if (call.plan.has_several_keys())
        single_key_.reset();
    else
        single_key_ = call.plan.steps.front().key;
    const bool is_bulk = slot.is_pipelined || slots_.size() > 1 || !single_key_;
    gateway_.keyspace().submit({std::move(call.plan), connection_, done, is_bulk}, deadline);
}

void Pipeline::end(Slot& slot, Result<Reply> result) {
    DYN_CHECK(running_ > 0 && !slot.reply);
    --running_;
    exempt_bytes_ -= slot.exempt_bytes;
    value_bytes_ = result && slot.steps > 0 ? result->bytes() / slot.steps : 0;
    const auto now = SteadyClock::now();
    if (slot.has_script) {
        const bool was_quick = now - slot.started_at < gateway_.keyspace().timeout() / 8;
        const std::size_t window = was_quick ? script_window_ + 1 : script_window_ / 2;
        script_window_ = std::clamp(window, min_script_window, max_started_steps);
    }
    if (result) {
        // INFO has a reply in an outage too.
        if (slot.call.name != "info") progressed_at_ = now;
        overload_.reset();
        slot.reply = std::move(*result);
    } else {
        // A command whose time has passed behind a refused one names that cause.
        if (is_overloaded(result.error()) && result.error().applied == Applied::no)
            overload_ = result.error();
        if (overload_ && slot.is_pipelined && result.error().code == Code::timed_out &&
            result.error().applied == Applied::no)
            result = std::unexpected(*overload_);
        gateway_.monitor().note_failure(result.error());
        slot.reply = failure(result.error());
        if (slot.error_replies > 0)
            slot.reply = Reply::array(std::vector(slot.error_replies, *slot.reply));
    }
    // The connections that wait come before this one's next command.
    gateway_.window().give_back(std::exchange(slot.share, {}));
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
        gateway_.pipeline_bytes() -= slot.call.bytes;
        started_steps_ -= slot.steps;
        slots_.pop_front();
    }
    return bytes;
}

}  // namespace dynamo::cli::redis
