// Sends a change of the ring to a member, for all of Admin's stage_ calls.
#include <algorithm>
#include <utility>

#include "libdynamo/client/channel/clock.h"
#include "libdynamo/client/parts.h"
#include "libdynamo/os/process_identity.h"

namespace dynamo {

Result<unsigned> Client::Parts::stage(wire::StageRequest request) {
    request.caller = process_identity().user;
    Completion answer = ask(std::move(request));
    const std::string address = answer.address;
    const auto reply = reply_as<wire::StageReply>(std::move(answer));
    if (!reply) return std::unexpected(reply.error());
    if (reply->announcing) await_announcement(address);
    return static_cast<unsigned>(reply->staged);
}

void Client::Parts::await_announcement(const std::string& address) {
    constexpr Duration longest_pause = std::chrono::milliseconds(50);
    const Instant end = steady_now() + wire::longest_announcement;
    Duration pause = std::chrono::milliseconds(1);
    while (steady_now() < end) {
        poll(pause);
        pause = std::min(2 * pause, longest_pause);
        const auto status = reply_as<wire::StatusReply>(ask(wire::StatusRequest{}, address));
        // The change is stored, so a failure here is not a failure of the staging.
        if (!status || !status->announcing) return;
    }
}

}  // namespace dynamo
