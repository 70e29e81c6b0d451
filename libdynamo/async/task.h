// A value that comes later, and the result of a coroutine. The compiler makes the state machines.
//
// A coroutine runs at once, up to its first wait, and frees itself at its end. What it refers to
// must live until then.
//
// Threads: one; copies are handles of the same value
#pragma once

#include <coroutine>
#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

namespace dynamo::async {

struct Done {};

template <typename T = Done>
class [[nodiscard]] Task {
  public:
    Task() = default;
    explicit Task(T value) { state_->value.emplace(std::move(value)); }

    /// Gives it the value, unless it has one, and continues what waits for it.
    void operator()(T value = {}) const {
        if (is_ready()) return;
        state_->value.emplace(std::move(value));
        wake();
    }
    [[nodiscard]] bool is_ready() const { return state_->value || state_->thrown; }
    /// Once, when it is ready. Throws what its coroutine has thrown.
    T take() const {  // NOLINT(modernize-use-nodiscard): Done is nothing
        if (state_->thrown) std::rethrow_exception(state_->thrown);
        return std::move(state_->value).value();
    }
    void then(std::function<void()> next) const {
        state_->next = std::move(next);
        if (is_ready()) wake();
    }

    [[nodiscard]] bool await_ready() const { return is_ready(); }
    void await_suspend(std::coroutine_handle<> waiter) const { state_->next = waiter; }
    T await_resume() const { return take(); }  // NOLINT(modernize-use-nodiscard)

    class promise_type;  // NOLINT(readability-identifier-naming): the language names it

  private:
    struct State {
        std::optional<T> value;
        std::exception_ptr thrown;
        std::function<void()> next;
    };
    void wake() const {
        if (const auto next = std::exchange(state_->next, nullptr)) next();
    }
    std::shared_ptr<State> state_ = std::make_shared<State>();
};

template <typename T>
class Task<T>::promise_type {  // NOLINT(readability-identifier-naming)
  public:
    Task get_return_object() { return task_; }
    std::suspend_never initial_suspend() noexcept { return {}; }
    /// The variables of the coroutine are gone by now.
    std::suspend_never final_suspend() noexcept {
        task_.wake();
        return {};
    }
    void return_value(T value) { task_.state_->value.emplace(std::move(value)); }
    void unhandled_exception() { task_.state_->thrown = std::current_exception(); }

  private:
    Task task_;
};

}  // namespace dynamo::async
