#include "tests/sim/client/fiber.h"

#include <utility>

// AddressSanitizer has to be told which stack is in use. Without it these are null.
// NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming)
extern "C" {
[[gnu::weak]] void __sanitizer_start_switch_fiber(void** saved, const void* stack,
                                                  std::size_t bytes);
[[gnu::weak]] void __sanitizer_finish_switch_fiber(void* saved, const void** old_stack,
                                                   std::size_t* old_bytes);
}
// NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming)

namespace dynamo::sim {
namespace {

constexpr std::size_t stack_bytes = 512U << 10;
// NOLINTNEXTLINE(*-avoid-non-const-global-variables): makecontext passes no pointer
thread_local Fiber* entering = nullptr;

void start_switch(void** saved, const void* stack, std::size_t bytes) {
    if (__sanitizer_start_switch_fiber != nullptr)
        __sanitizer_start_switch_fiber(saved, stack, bytes);
}

void finish_switch(void* saved, const void** old_stack, std::size_t* old_bytes) {
    if (__sanitizer_finish_switch_fiber != nullptr)
        __sanitizer_finish_switch_fiber(saved, old_stack, old_bytes);
}

}  // namespace

Fiber::Fiber(std::function<void()> body)
    : body_(std::move(body)), stack_(std::make_unique_for_overwrite<char[]>(stack_bytes)) {
    getcontext(&own_);
    own_.uc_stack = {.ss_sp = stack_.get(), .ss_flags = 0, .ss_size = stack_bytes};
    own_.uc_link = &outer_;
    makecontext(&own_, enter, 0);
}

void Fiber::enter() {
    Fiber& self = *entering;
    self.arrive();
    self.body_();
    self.has_ended_ = true;
    start_switch(nullptr, self.outer_stack_, self.outer_bytes_);
}

void Fiber::arrive() { finish_switch(fake_stack_, &outer_stack_, &outer_bytes_); }

void Fiber::resume() {
    entering = this;
    void* saved = nullptr;
    start_switch(&saved, stack_.get(), stack_bytes);
    swapcontext(&outer_, &own_);
    finish_switch(saved, nullptr, nullptr);
}

void Fiber::yield() {
    start_switch(&fake_stack_, outer_stack_, outer_bytes_);
    swapcontext(&own_, &outer_);
    arrive();
}

}  // namespace dynamo::sim
