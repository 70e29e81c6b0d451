#include "libdynamo/os/threads.h"

#include <pthread.h>

#include <atomic>
#include <csignal>
#include <system_error>

namespace dynamo {

Result<std::thread> start_thread(std::function<void()> work) {
    sigset_t all;
    sigset_t before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    Result<std::thread> thread;
    try {
        thread = std::thread(std::move(work));
    } catch (const std::system_error& error) {
        thread = fail(Code::busy, std::string("cannot start a thread: ") + error.what());
    }
    pthread_sigmask(SIG_SETMASK, &before, nullptr);
    return thread;
}

unsigned fork_generation() {
    static std::atomic<unsigned> generation{0};
    [[maybe_unused]] static const int counted =
        pthread_atfork(nullptr, nullptr, [] { ++generation; });
    return generation.load(std::memory_order_relaxed);
}

}  // namespace dynamo
