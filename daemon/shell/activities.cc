#include "daemon/shell/activities.h"

#include "daemon/node/runtime/message_parts.h"

namespace dynamo {

std::string_view background_work_in(const wire::PeerMessage& message) {
    using namespace wire;
    if (is_any_of<TreeOffer, TreeReply, ExchangeOffer, ExchangeReply>(message))
        return "comparisons of partitions";
    if (is_any_of<GossipDigest, GossipState, GossipSummary, GossipDelta>(message)) return "gossip";
    if (is_any_of<FenceAsk, FenceReply, PurgeOffer, PurgeReply, PurgeOrder>(message))
        return "tombstone GC";
    if (is_any_of<RegisterRowsAsk, RegisterRowsReply>(message)) return "upkeep of consistent keys";
    return is_any_of<VoteAsk, VoteReply>(message) ? "a ring change" : "";
}

std::string_view work_in(const wire::Request& request) {
    using namespace wire;
    if (!key_in(request).empty()) return {};
    if (is_any_of<ScrubRequest>(request.body)) return "the scrub";
    if (is_any_of<MergeRunRequest>(request.body)) return "a load";
    if (is_any_of<RangeRequest, ReverseRangeRequest, KeysRequest, KeyRunRequest, StoredKeysRequest>(
            request.body))
        return "a dump or a list of keys";
    return "requests of operators";
}

}  // namespace dynamo
