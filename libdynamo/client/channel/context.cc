#include "libdynamo/client/channel/context.h"

#include <pthread.h>
#include <sys/eventfd.h>
#include <unistd.h>
#include <zmq.h>

#include <algorithm>
#include <mutex>
#include <thread>
#include <vector>

#include "libdynamo/os/threads.h"

namespace dynamo {

namespace {

struct Shared {
    std::mutex mutex;
    std::weak_ptr<ChannelContext> current;
};

Shared& shared() {
    // Never destroyed: a static client may end later than anything here.
    static Shared& only = *new Shared;
    // A fork waits for the lock: a child that is forked while another thread holds it would never
    // get it.
    [[maybe_unused]] static const int locked_at_fork =
        pthread_atfork([] { shared().mutex.lock(); }, [] { shared().mutex.unlock(); },
                       [] { shared().mutex.unlock(); });
    return only;
}

/// Each thread of libzmq transfers about a gigabyte per second.
int io_threads() {
    return static_cast<int>(std::clamp(std::thread::hardware_concurrency() / 4, 1u, 4u));
}

/// Returns whether this number of descriptors is available now.
bool has_room_for(int descriptors) {
    std::vector<int> taken;
    while (std::ssize(taken) < descriptors) {
        const int next = ::eventfd(0, EFD_CLOEXEC);
        if (next < 0) break;
        taken.push_back(next);
    }
    for (const int descriptor : taken) ::close(descriptor);
    return std::ssize(taken) == descriptors;
}

void end(void* context) {
    while (zmq_ctx_term(context) != 0 && zmq_errno() == EINTR) {
    }
}

void* make_context() {
    // libzmq 4.3 aborts when epoll_create() fails for one of its threads (epoll.cpp), so it is only
    // started with enough descriptors. A thread takes two, the context and a socket one.
    if (!has_room_for(2 * (io_threads() + 1) + 2)) return nullptr;
    void* context = zmq_ctx_new();
    if (!context) return nullptr;
    zmq_ctx_set(context, ZMQ_IO_THREADS, io_threads());
    // The default of 1,023 would be used up by a hundred clients; descriptors are the real limit.
    zmq_ctx_set(context, ZMQ_MAX_SOCKETS, zmq_ctx_get(context, ZMQ_SOCKET_LIMIT));
    // The first socket starts the threads: now, while there are descriptors for them.
    void* first = zmq_socket(context, ZMQ_PAIR);
    if (first) {
        zmq_close(first);
        return context;
    }
    end(context);
    return nullptr;
}

}  // namespace

ChannelContext::ChannelContext(void* handle) : handle_(handle), process_(fork_generation()) {}

ChannelContext::~ChannelContext() {
    if (is_own()) end(handle_);
}

bool ChannelContext::is_own() const { return process_ == fork_generation(); }

std::shared_ptr<ChannelContext> ChannelContext::get() {
    const std::scoped_lock lock(shared().mutex);
    if (auto current = shared().current.lock(); current && current->is_own()) return current;
    void* handle = make_context();
    if (!handle) return nullptr;
    const std::shared_ptr<ChannelContext> made(new ChannelContext(handle));
    shared().current = made;
    return made;
}

}  // namespace dynamo
