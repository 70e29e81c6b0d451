// Runs blocking code on a stack of its own, which gives way wherever it would wait.
//
// Threads: the one that created it
#pragma once

#include <ucontext.h>

#include <cstddef>
#include <functional>
#include <memory>

namespace dynamo::sim {

class Fiber {
  public:
    /// It begins with the first resume(), and must have ended when it is destroyed.
    explicit Fiber(std::function<void()> body);
    Fiber(const Fiber&) = delete;
    Fiber& operator=(const Fiber&) = delete;
    ~Fiber() = default;

    /// From outside: returns when the body yields or ends.
    void resume();
    /// From the body.
    void yield();
    [[nodiscard]] bool has_ended() const { return has_ended_; }

  private:
    static void enter();
    void arrive();

    std::function<void()> body_;
    std::unique_ptr<char[]> stack_;
    ucontext_t own_{};
    ucontext_t outer_{};
    const void* outer_stack_ = nullptr;
    std::size_t outer_bytes_ = 0;
    void* fake_stack_ = nullptr;  ///< AddressSanitizer's
    bool has_ended_ = false;
};

}  // namespace dynamo::sim
