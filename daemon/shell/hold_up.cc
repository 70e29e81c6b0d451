#include "daemon/shell/hold_up.h"

#include <chrono>

#include "daemon/shell/process/process.h"

namespace dynamo {
namespace {

constexpr Duration between_measures = std::chrono::milliseconds(100);

}  // namespace

bool HoldUp::follow(Admission& admission) {
    const Instant now = now_of_system().instant;
    if (!admission.on_work(now)) {
        last_.reset();
        return false;
    }
    if (last_ && now - last_->at < between_measures) return true;
    const auto runnable = thread_runnable_time();
    if (runnable && last_)
        admission.on_held_up(2 * (*runnable - last_->runnable) < now - last_->at
                                 ? wire::Bottleneck::disk
                                 : wire::Bottleneck::processor);
    last_ = {now, runnable.value_or(Duration{0})};
    return true;
}

}  // namespace dynamo
