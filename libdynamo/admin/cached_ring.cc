#include "libdynamo/admin/cached_ring.h"

#include "libdynamo/admin/ring_view.h"
#include "libdynamo/client/channel/clock.h"
#include "libdynamo/client/parts.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {

Error unreadable_ring(const std::string& address, const Error& why) {
    return {Code::internal, address + " gave a ring that cannot be read: " + why.message, address};
}

Result<RingState> to_state(Session::Completion&& completion) {
    const std::string address = completion.address;
    const auto reply = reply_as<wire::RingReply>(std::move(completion));
    if (!reply) return std::unexpected(reply.error());
    auto state = wire::decode_ring(reply->state);
    if (!state) return std::unexpected(unreadable_ring(address, state.error()));
    return state;
}

void Client::Parts::with_ring(bool refresh, RingDone done) {
    const bool is_current = view && view->number >= session.routes().number() &&
                            steady_now() < view_at + options.ring_refresh;
    if (is_current && !refresh) return done(view);
    ring_waiters.push_back(std::move(done));
    if (ring_waiters.size() == 1) fetch_ring(true);
}

void Client::Parts::fetch_ring(bool of_member) {
    const wire::RingRequest request{.rules = true, .current = of_member, .replication = true};
    submit(request, [this, of_member](Completion&& completion) {
        auto state = to_state(std::move(completion));
        if (!state && state.error().code == Code::not_joined && of_member) return fetch_ring(false);
        if (state) {
            view = std::make_shared<const RingView>(view_of(*state));
            view_at = steady_now();
            viewed_ring = std::move(*state);
        }
        for (const RingDone& done : std::exchange(ring_waiters, {}))
            state ? done(view) : done(std::unexpected(state.error()));
    });
}

Result<std::shared_ptr<const RingView>> Client::cached_ring(bool refresh) {
    const auto kept = parts();
    std::optional<Result<std::shared_ptr<const RingView>>> ring;
    kept->with_ring(refresh, [&ring](const auto& answer) { ring = answer; });
    while (!ring && !kept->ended) kept->poll(std::chrono::hours(1));
    return ring.value_or(fail(Code::bad_request, "a callback destroyed the client"));
}

}  // namespace dynamo
