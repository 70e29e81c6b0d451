// The ZeroMQ context of a process: all channels share its threads and their descriptors, however
// many clients there are.
//
// The first channel that connects creates it, the last one that ends destroys it. Nothing static is
// left to wait for at exit. A forked process has the memory of its parent's context but not the
// threads, so it creates its own and does not touch the other.
//
// Threads: thread-safe
// Errors:  null when the process has no descriptors left
#pragma once

#include <memory>

namespace dynamo {

class ChannelContext {
  public:
    [[nodiscard]] static std::shared_ptr<ChannelContext> get();
    /// Waits until libzmq has closed the sockets; the owners must have closed all of them before.
    ~ChannelContext();
    ChannelContext(const ChannelContext&) = delete;
    ChannelContext& operator=(const ChannelContext&) = delete;

    [[nodiscard]] void* handle() const { return handle_; }
    /// Returns whether this process created it, and not a parent from which it was forked.
    [[nodiscard]] bool is_own() const;

  private:
    explicit ChannelContext(void* handle);
    void* handle_;
    unsigned process_;  ///< its fork_generation()
};

}  // namespace dynamo
