#include "libdynamo/recipes/turn.h"

#include <poll.h>
#include <pthread.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <mutex>
#include <set>
#include <thread>
#include <utility>

#include "dynamo/admin.h"

namespace dynamo::recipes {
namespace {

// Names per key. If an update exceeds the patience, the others continue with the next name and
// twice the patience; after the last name updates no longer wait. The patience grows because on a
// machine where every update is slow, running all of them at once would only make it slower.
constexpr int names = 8;
// The operating system has a limit of its own, which is usually lower.
constexpr int most_waiting = 4096;

/// An abstract socket address: it begins with a zero byte and has no file.
struct Name {
    sockaddr_un address{};
    socklen_t length;

    Name(const std::string& key, int number) {
        const std::string text =
            "dyn-update/" + std::to_string(number) + "/" + RingView::position_of(key);
        address.sun_family = AF_UNIX;
        std::memcpy(address.sun_path + 1, text.data(), text.size());
        length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + text.size());
    }
    [[nodiscard]] const sockaddr* get() const {
        return reinterpret_cast<const sockaddr*>(&address);
    }
};

int new_socket() { return ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0); }

/// The turns of this process. A forked child closes them, or it would keep the names.
struct HeldTurns {
    /// Further updates go without one, so that thousands need no more descriptors.
    static constexpr std::size_t max_size = 64;
    std::mutex mutex;
    std::set<int> sockets;
};

HeldTurns& held_turns() {
    static HeldTurns& held = *new HeldTurns;
    [[maybe_unused]] static const int registered =
        ::pthread_atfork([] { held.mutex.lock(); }, [] { held.mutex.unlock(); },
                         [] {
                             for (const int socket : std::exchange(held.sockets, {}))
                                 ::close(socket);
                             held.mutex.unlock();
                         });
    return held;
}

bool is_readable(int socket, Moment wait) {
    pollfd item{socket, POLLIN, 0};
    return ::poll(&item, 1, static_cast<int>(std::clamp(wait.count(), 0L, 3'600'000L))) > 0;
}

}  // namespace

std::optional<Turn> Turn::try_name(const std::string& key, int number) {
    HeldTurns& held = held_turns();
    const std::scoped_lock lock(held.mutex);
    const Name name(key, number);
    const int own = new_socket();
    if (own < 0) return Turn();
    const bool is_bound = ::bind(own, name.get(), name.length) == 0;
    const bool is_taken = !is_bound && errno == EADDRINUSE;
    if (is_bound && held.sockets.size() < HeldTurns::max_size && ::listen(own, most_waiting) == 0) {
        held.sockets.insert(own);
        return Turn(own);
    }
    ::close(own);
    return is_taken ? std::nullopt : std::optional(Turn());
}

std::optional<Turn> Turn::Wait::step(Moment max_blocked) {
    const Moment left = std::min(max_blocked, since_ + patience_ - moment_now());
    const bool is_over = watcher_ && is_readable(watcher_->get(), left);
    // Each update ahead of this one gets the full time.
    if (is_over || moment_now() >= since_ + patience_) {
        watcher_.reset();
        since_ = moment_now();
        number_ += is_over ? 0 : 1;
        patience_ *= is_over ? 1 : 2;
    }
    if (watcher_) return std::nullopt;
    if (number_ == names) return Turn();
    if (auto turn = try_name(key_, number_)) return turn;
    const Name name(key_, number_);
    if (::connect(watcher_.emplace(new_socket()).get(), name.get(), name.length) == 0)
        return std::nullopt;
    if (errno != EAGAIN && errno != ECONNREFUSED) return Turn();
    // Too many processes wait already, or the name was taken or released just now.
    watcher_.reset();
    std::this_thread::sleep_for(std::min(max_blocked, Moment(2)));
    return std::nullopt;
}

Turn::Turn(Turn&& other) noexcept : socket_(std::exchange(other.socket_, -1)) {}

Turn::~Turn() { end(); }

bool Turn::end() {
    if (socket_ < 0) return false;
    const int socket = std::exchange(socket_, -1);
    HeldTurns& held = held_turns();
    const std::scoped_lock lock(held.mutex);
    return held.sockets.erase(socket) > 0 && is_readable(Descriptor(socket).get(), Moment(0));
}

}  // namespace dynamo::recipes
