#include "daemon/shell/hold_up.h"

#include <chrono>

#include "daemon/shell/process/process.h"

namespace dynamo {
namespace {

constexpr Duration between_measures = std::chrono::milliseconds(100);

}  // namespace

bool HoldUp::follow(Admission& admission) {
    const Instant now = now_of_system().instant;
    const bool is_behind = admission.on_work(now);
    if (!is_behind && admission.waiting() == 0) {
        last_.reset();
        return false;
    }
    if (last_ && now - last_->at < between_measures) return is_behind;
    const auto runnable = thread_runnable_time();
    if (runnable && last_) {
        const Duration busy = *runnable - last_->runnable;
        const Duration passed = now - last_->at;
        if (is_behind && last_->is_behind)
            admission.on_held_up(2 * busy < passed ? wire::Bottleneck::disk
                                                   : wire::Bottleneck::processor);
        if (4 * busy > 3 * passed) admission.on_processor_busy(now);
    }
    last_ = {now, runnable.value_or(Duration{0}), is_behind};
    return is_behind;
}

}  // namespace dynamo
