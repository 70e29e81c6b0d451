#include "libdynamo/recipes/turn.h"

#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <thread>
#include <utility>

#include "dynamo/admin.h"

namespace dynamo::recipes {
namespace {

using Clock = std::chrono::steady_clock;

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

enum class Outcome : std::uint8_t { over, not_connected, too_long, unknown };

/// Waits until the process that holds the name releases it.
Outcome watch(const Name& name, Clock::time_point end) {
    const int watcher = new_socket();
    if (watcher < 0) return Outcome::unknown;
    auto outcome = Outcome::over;
    if (::connect(watcher, name.get(), name.length) == 0) {
        pollfd item{watcher, POLLIN, 0};
        const auto left = std::chrono::ceil<std::chrono::milliseconds>(end - Clock::now()).count();
        const int woken = ::poll(&item, 1, static_cast<int>(std::clamp(left, 0L, 3'600'000L)));
        if (woken == 0) outcome = Outcome::too_long;
    } else if (errno == EAGAIN || errno == ECONNREFUSED) {
        // Too many processes wait already, or the name was taken or released just now.
        std::this_thread::sleep_for(std::chrono::milliseconds(2));
        outcome = Clock::now() < end ? Outcome::not_connected : Outcome::too_long;
    } else {
        outcome = Outcome::unknown;
    }
    ::close(watcher);
    return outcome;
}

}  // namespace

Turn Turn::wait_for(const std::string& key, std::chrono::milliseconds patience) {
    patience = std::min<std::chrono::milliseconds>(patience, std::chrono::hours(24));
    for (int number = 0; number < names; ++number, patience *= 2) {
        const Name name(key, number);
        auto until = Clock::now() + patience;
        for (;;) {
            const int own = new_socket();
            if (own < 0) return Turn(-1);
            if (::bind(own, name.get(), name.length) == 0 && ::listen(own, most_waiting) == 0)
                return Turn(own);
            const bool is_taken = errno == EADDRINUSE;
            ::close(own);
            if (!is_taken) return Turn(-1);
            const Outcome outcome = watch(name, until);
            if (outcome == Outcome::unknown) return Turn(-1);
            if (outcome == Outcome::too_long) break;
            // Each update ahead of this one gets the full time.
            if (outcome == Outcome::over) until = Clock::now() + patience;
        }
    }
    return Turn(-1);
}

Turn::Turn(Turn&& other) noexcept : socket_(std::exchange(other.socket_, -1)) {}

Turn::~Turn() { end(); }

void Turn::end() {
    if (socket_ >= 0) ::close(std::exchange(socket_, -1));
}

}  // namespace dynamo::recipes
