// Watch: a Watcher with a client of its own.
#include "dynamo/watch.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "libdynamo/client/channel/clock.h"
#include "libdynamo/client/watcher.h"
#include "libdynamo/os/wakeup.h"

namespace dynamo {

struct Watch::State {
    explicit State(Client its_client) : client(std::move(its_client)) {
        client.parts()->channel.wake_on(wakeup.descriptor());
    }

    /// Sends what is due, and waits for an event.
    void step(Instant until) {
        until = std::min(until, watcher->step());
        client.poll(std::max(until - steady_now(), Duration{0}));
    }

    Wakeup wakeup;
    std::atomic<bool> is_interrupted{false};
    Client client;
    std::shared_ptr<Watcher> watcher;
};

Watch::Watch(std::unique_ptr<State> state) : state_(std::move(state)) {}
Watch::Watch(Watch&&) noexcept = default;
Watch& Watch::operator=(Watch&&) noexcept = default;
Watch::~Watch() = default;

Result<Watch> Watch::open(ClientOptions options, const WatchQuery& query) {
    options.routing = Routing::coordinator;  // the follower needs the newest ring
    auto opened = Client::open(std::move(options));
    if (!opened) return std::unexpected(opened.error());
    auto state = std::make_unique<State>(std::move(*opened));
    Client& client = state->client;
    const auto watcher = Watcher::make(
        client, query,
        [&client](const KeyQuery& page, const auto& done) { done(client.keys(page)); });
    if (!watcher) return std::unexpected(watcher.error());
    if (const auto ring = client.cached_ring(); !ring) return std::unexpected(ring.error());
    state->watcher = *watcher;
    state->watcher->begin();
    while (!state->watcher->begun()) state->step(Instant::max());
    if (const auto begun = *state->watcher->begun(); !begun) return std::unexpected(begun.error());
    return Watch(std::move(state));
}

Result<std::optional<Change>> Watch::next(std::chrono::milliseconds wait) {
    const Instant until = steady_now() + std::min<Duration>(wait, std::chrono::hours(24 * 365));
    for (;;) {
        if (state_->is_interrupted.exchange(false))
            return fail(Code::cancelled, "the watch was interrupted");
        if (auto change = state_->watcher->take(); !change || *change) return change;
        state_->step(until);
        state_->wakeup.clear();
        if (steady_now() >= until) return state_->watcher->take();
    }
}

void Watch::interrupt() const {
    state_->is_interrupted = true;
    state_->wakeup.wake();
}

bool Watch::catches_up() const { return state_->watcher->catches_up(); }

std::string Watch::token() const { return state_->watcher->token(); }

}  // namespace dynamo
