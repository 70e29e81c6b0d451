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

Result<std::shared_ptr<const RingView>> Client::cached_ring(bool refresh) {
    const auto kept = parts();
    const bool is_current = kept->view && kept->view->number >= kept->session.routes().number() &&
                            steady_now() < kept->view_at + kept->options.ring_refresh;
    if (is_current && !refresh) return kept->view;
    const auto state = to_state(kept->ask_for_ring());
    if (!state) return std::unexpected(state.error());
    kept->view = std::make_shared<const RingView>(view_of(*state));
    kept->view_at = steady_now();
    return kept->view;
}

}  // namespace dynamo
