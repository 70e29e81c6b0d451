#include "daemon/shell/activities.h"

#include "daemon/node/runtime/message_parts.h"

namespace dynamo {

std::string_view background_work_in(const wire::PeerMessage& message) {
    if (is_any_of<wire::TreeOffer, wire::TreeReply, wire::ExchangeOffer, wire::ExchangeReply>(
            message))
        return "comparisons of partitions";
    if (is_any_of<wire::GossipDigest, wire::GossipState, wire::GossipSummary, wire::GossipDelta>(
            message))
        return "gossip";
    if (is_any_of<wire::FenceAsk, wire::FenceReply, wire::PurgeOffer, wire::PurgeReply,
                  wire::PurgeOrder>(message))
        return "tombstone GC";
    if (is_any_of<wire::RegisterRowsAsk, wire::RegisterRowsReply>(message))
        return "upkeep of consistent keys";
    return is_any_of<wire::VoteAsk, wire::VoteReply>(message) ? "a ring change" : "";
}

std::string_view work_in(const wire::Request& request) {
    if (!key_in(request).empty()) return {};
    if (is_any_of<wire::ScrubRequest>(request.body)) return "the scrub";
    if (is_any_of<wire::MergeRunRequest>(request.body)) return load_of_a_dump;
    if (is_any_of<wire::RangeRequest, wire::ReverseRangeRequest, wire::KeysRequest,
                  wire::KeyRunRequest, wire::StoredKeysRequest>(request.body))
        return "a dump or a list of keys";
    return "requests of operators";
}

}  // namespace dynamo
