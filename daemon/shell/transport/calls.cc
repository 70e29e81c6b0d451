#include "daemon/shell/transport/calls.h"

#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <map>
#include <mutex>

namespace dynamo {
namespace {

struct Ceilings {
    std::mutex mutex;
    std::map<int, int> by_listener;
    /// Closed for a moment when no descriptor is left at all, so that a waiting connection can be
    /// accepted and closed. Otherwise that connection would keep libzmq's thread awake.
    int spare = -1;
    std::atomic<std::uint64_t> refused = 0;
};
// Never destroyed, because libzmq's threads may outlive static objects.
Ceilings& ceilings() {
    static auto& all = *new Ceilings;
    return all;
}

int open_spare() { return ::open("/dev/null", O_RDONLY | O_CLOEXEC); }

int system_accept(int listener, sockaddr* address, socklen_t* size, int flags) {
    return static_cast<int>(::syscall(SYS_accept4, listener, address, size, flags));
}

/// Closes the connection with a reset, so that the other side notices at once.
void refuse(int descriptor) {
    ++ceilings().refused;
    const linger none{1, 0};
    (void)setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &none, sizeof none);
    (void)::close(descriptor);
}

int accept_below_ceiling(int listener, sockaddr* address, socklen_t* size, int flags) {
    const int descriptor = system_accept(listener, address, size, flags);
    const int error = errno;
    auto& all = ceilings();
    const std::scoped_lock lock(all.mutex);
    if (descriptor >= 0) {
        const auto found = all.by_listener.find(listener);
        if (found == all.by_listener.end() || descriptor < found->second) return descriptor;
        refuse(descriptor);
        errno = ECONNABORTED;
        return -1;
    }
    if (error == EMFILE || error == ENFILE) {
        if (all.spare >= 0) (void)::close(all.spare);
        const int last = system_accept(listener, nullptr, nullptr, SOCK_CLOEXEC);
        if (last >= 0) refuse(last);
        // Without a free descriptor libzmq would try the listener again without a pause.
        if (last < 0) (void)::poll(nullptr, 0, 10);
        all.spare = open_spare();
    }
    errno = error;
    return -1;
}

/// Marks in the data that libzmq gets back with an event: an address, whose highest bits are never
/// set.
constexpr std::uint64_t without_input = std::uint64_t{1} << 63;
constexpr std::uint64_t without_anything = std::uint64_t{1} << 62;

/// What one call moves of a large frame.
constexpr std::size_t piece_bytes = 128u << 10;

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables)
std::atomic<pid_t> own_process = 0;  // 0: not known
const bool children_forget = pthread_atfork(nullptr, nullptr, [] { own_process = 0; }) == 0;

}  // namespace

void set_accept_ceiling(int listener, int ceiling) {
    auto& all = ceilings();
    const std::scoped_lock lock(all.mutex);
    all.by_listener[listener] = ceiling;
    if (all.spare < 0) all.spare = open_spare();
    // libzmq leaves the listener blocking: a connection that is closed before it was accepted could
    // stop the thread that serves all others.
    (void)fcntl(listener, F_SETFL, fcntl(listener, F_GETFL) | O_NONBLOCK);
}

void forget_accept_ceiling(int listener) {
    auto& all = ceilings();
    const std::scoped_lock lock(all.mutex);
    all.by_listener.erase(listener);
}

std::uint64_t refused_for_descriptors() { return ceilings().refused; }

}  // namespace dynamo

// NOLINTBEGIN(readability-identifier-naming,readability-inconsistent-declaration-parameter-name)
extern "C" {

int accept4(int listener, sockaddr* address, socklen_t* size, int flags) {
    return dynamo::accept_below_ceiling(listener, address, size, flags);
}

int epoll_ctl(int epoll, int operation, int descriptor, epoll_event* event) noexcept {
    epoll_event marked{};
    if (operation != EPOLL_CTL_DEL && (event->events & EPOLLIN) == 0) {
        marked = *event;
        marked.data.u64 |= dynamo::without_input;
        if (marked.events == 0) {
            marked.data.u64 |= dynamo::without_anything;
            // The end of a connection is always reported. Reported only once, it does not keep the
            // thread awake.
            marked.events = EPOLLET;
        }
        event = &marked;
    }
    return static_cast<int>(::syscall(SYS_epoll_ctl, epoll, operation, descriptor, event));
}

int epoll_wait(int epoll, epoll_event* events, int most, int milliseconds) {
    const auto count =
        static_cast<int>(::syscall(SYS_epoll_pwait, epoll, events, most, milliseconds, nullptr, 0));
    int kept = 0;
    for (int i = 0; i < count; ++i) {
        epoll_event event = events[i];
        if ((event.data.u64 & dynamo::without_anything) != 0) continue;
        if ((event.data.u64 & dynamo::without_input) != 0) {
            event.data.u64 &= ~dynamo::without_input;
            // A socket that waits to write finds the end by writing.
            event.events = EPOLLOUT;
        } else if ((event.events & (EPOLLERR | EPOLLHUP)) != 0) {
            // libzmq would read for the end, and again for the data: the first read may have
            // stopped at a full queue, and the second would then give the connection up.
            event.events = (event.events & EPOLLOUT) | EPOLLIN;
        }
        events[kept++] = event;
    }
    return count < 0 ? count : kept;
}

// With _FORTIFY_SOURCE the C library has an inline function of that name.
ssize_t recv_piece(int descriptor, void* bytes, size_t size, int flags) __asm__("recv");
ssize_t recv_piece(int descriptor, void* bytes, size_t size, int flags) {
    if ((flags & MSG_WAITALL) == 0) size = std::min(size, dynamo::piece_bytes);
    return ::syscall(SYS_recvfrom, descriptor, bytes, size, flags, nullptr, nullptr);
}

ssize_t send(int descriptor, const void* bytes, size_t size, int flags) {
    size = std::min(size, dynamo::piece_bytes);
    const auto sent =
        ::syscall(SYS_sendto, descriptor, bytes, size, flags | MSG_NOSIGNAL, nullptr, 0);
    if (sent < 0 && errno == EACCES) errno = ECONNRESET;
    return sent;
}

pid_t getpid() noexcept {
    if (const pid_t known = dynamo::own_process) return known;
    const auto asked = static_cast<pid_t>(::syscall(SYS_getpid));
    if (dynamo::children_forget) dynamo::own_process = asked;
    return asked;
}

}  // extern "C"
// NOLINTEND(readability-identifier-naming,readability-inconsistent-declaration-parameter-name)
