#include "libdynamo/wire/one_of.h"

#include "libdynamo/wire/client_messages.h"
#include "libdynamo/wire/peer_messages.h"

namespace dynamo::wire {

template <typename... Messages>
OneOf<Messages...>::OneOf() = default;
template <typename... Messages>
OneOf<Messages...>::OneOf(const OneOf&) = default;
template <typename... Messages>
OneOf<Messages...>::OneOf(OneOf&&) noexcept = default;
template <typename... Messages>
OneOf<Messages...>& OneOf<Messages...>::operator=(const OneOf&) = default;
template <typename... Messages>
OneOf<Messages...>& OneOf<Messages...>::operator=(OneOf&&) noexcept = default;
template <typename... Messages>
OneOf<Messages...>::~OneOf() = default;

// An explicit instantiation cannot name an alias. If a list differs, the linker says so.
template struct OneOf<
    HelloRequest, GetRequest, PutRequest, DelRequest, RingRequest, StatsRequest, StatusRequest,
    StageRequest, PlanRequest, CommitRequest, PeekRequest, KeysRequest, TreeRequest, RootsRequest,
    StateRequest, MergeRequest, RepairRequest, ThrottleRequest, FlushRequest, ScrubRequest,
    CheckRequest, GcRequest, JobRequest, JobsRequest, DrainRequest, KeyJobRequest, TimedPutRequest,
    AddRequest, WatchRequest, StoredKeysRequest, LostRequest, AcceptLossRequest, SetCounterRequest,
    RangeRequest, TouchRequest, ReverseRangeRequest, CreateRequest, CommitRuleRequest,
    LimitMovesRequest, MergeRunRequest, KeyRunRequest, CommitOutRequest>;
template struct OneOf<ErrorReply, HelloReply, GetReply, PutReply, DelReply, RingReply, StatsReply,
                      StatusReply, StageReply, PlanReply, CommitReply, PeekReply, KeysReply,
                      TreeNodesReply, RootsReply, StateReply, MergeReply, RepairReply,
                      ThrottleReply, FlushReply, ScrubReply, CheckReply, GcReply, JobReply,
                      JobsReply, DrainReply, KeyJobReply, TimedPutReply, AddReply, WatchReply,
                      StoredKeysReply, LostReply, AcceptLossReply, SetCounterReply, RangeReply,
                      TouchReply, ReverseRangeReply, CreateReply, CommitRuleReply, LimitMovesReply,
                      MergeRunReply, KeyRunReply, CommitOutReply>;
template struct OneOf<
    ReadRequest, ReadReply, WriteRequest, WriteReply, ForwardRequest, ForwardReply, Ping, Pong,
    GossipDigest, GossipState, ExchangeOffer, ExchangeReply, TreeOffer, TreeReply, FenceAsk,
    FenceReply, PurgeOffer, PurgeReply, PurgeOrder, VoteAsk, VoteReply, IdentityNotice, Places,
    RegisterAsk, RegisterReply, RegisterRowsAsk, RegisterRowsReply, LossTable, ConditionalWrite,
    ConditionalReply, GossipSummary, GossipDelta, LossGroups, CopiesMade>;

}  // namespace dynamo::wire
