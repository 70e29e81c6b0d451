#include "daemon/node/membership/vote.h"

#include <algorithm>
#include <utility>

#include "libdynamo/base/check.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

/// How long a voter waits for an outcome, and the longest time until a proposer tries again, in
/// multiples of patience().
constexpr int longest_ballot = 12;
constexpr Duration shortest_vote = std::chrono::seconds(1);
constexpr Duration longest_vote = std::chrono::minutes(5);
/// How long joining nodes have to answer, in multiples of the replica timeout.
constexpr int greeting = 4;
/// After this many failed ballots the time for the next one is no longer doubled. Disks may need
/// longer than a message.
constexpr int max_doublings = 3;
/// One stall of a disk must not put off a vote for long.
constexpr Duration max_patience = std::chrono::seconds(5);

std::unexpected<Error> is_committing() {
    return fail(Code::busy, "this node is committing a change already; see dyn-ring status");
}

}  // namespace

bool Vote::open() const {
    const RingState* ring = members_.ring();
    return ring && (proposal_ || (!voter_.value.empty() && voter_.number > ring->head().number));
}

void Vote::recall(wire::Ballots ballots) {
    voter_ = std::move(ballots);
    if (open()) takes_over_ = runtime_.now.instant + longest_ballot * patience();
}

void Vote::commit(const Operator& who, const wire::CommitRequest& request, Duration timeout) {
    const auto is_forced = [&](const Result<Epoch>& epoch) {
        return epoch && epoch->forced != runtime_.routes.forced();
    };
    // Without a majority, the attempts to complete another node's vote never end.
    if (proposal_ && (proposal_->who || !is_forced(members_.proposed(request)))) {
        outcomes_.push_back({who, is_committing()});
        return;
    }
    // A client that got no reply sends its request again.
    if (const auto number = members_.made_of(request.plan)) {
        outcomes_.push_back({who, wire::CommitReply{*number}});
        return;
    }
    auto epoch = members_.proposed(request);
    if (!epoch) {
        outcomes_.push_back({who, std::unexpected(epoch.error())});
        return;
    }
    if (timeout <= Duration::zero()) timeout = runtime_.options.request_timeout;
    propose(wire::encode(*epoch), who,
            runtime_.now.instant + std::clamp(timeout, shortest_vote, longest_vote));
    proposal_->planned = request.plan;
    for (const Member& member : runtime_.routes.members())
        if (is_forced(epoch) &&
            (member.id == runtime_.self() || !std::ranges::binary_search(epoch->lost, member.id)))
            proposal_->survivors.insert(member.id);
    for (const Member& member : epoch->members)
        if (!runtime_.routes.find(member.id)) proposal_->awaited.emplace(member.id, member);
    proposal_->awaited_until = runtime_.now.instant + greeting * runtime_.options.replica_timeout;
    greet();
}

void Vote::commit(const Operator& who, const wire::CommitRuleRequest& request, Duration timeout) {
    auto plan = proposal_ ? is_committing() : members_.stage_at_once(request);
    if (!plan) return outcomes_.push_back({who, std::unexpected(plan.error())});
    commit(who, wire::CommitRequest{std::move(*plan)}, timeout);
}

void Vote::commit(const Operator& who, const wire::CommitOutRequest& request, Duration timeout) {
    auto plan = proposal_ ? is_committing() : members_.stage_at_once(request);
    if (!plan) return outcomes_.push_back({who, std::unexpected(plan.error())});
    commit(who, wire::CommitRequest{std::move(*plan)}, timeout);
}

void Vote::propose(Bytes plan, std::optional<Operator> who, Instant deadline) {
    // Only the attempt to complete another vote gives way: an operator waits for the outcome.
    DYN_CHECK(!proposal_ || !proposal_->who);
    proposal_ = Proposal{};
    proposal_->number = members_.ring()->head().number + 1;
    proposal_->plan = std::move(plan);
    proposal_->who = who;
    proposal_->deadline = deadline;
}

void Vote::greet() {
    Proposal& proposal = *proposal_;
    if (proposal.awaited.empty()) return begin();
    if (runtime_.now.instant >= proposal.awaited_until) {
        const Member& member = proposal.awaited.begin()->second;
        return close(fail(Code::refused,
                          member.name + " does not answer at its peer address " +
                              member.peer_address +
                              ", so nothing was changed; start it, or make it reachable there"));
    }
    proposal.id = runtime_.next_id();
    proposal.asks_again = runtime_.now.instant + runtime_.options.replica_timeout;
    for (const auto& [node, member] : proposal.awaited)
        runtime_.send_to_address(member.peer_address, wire::Ping{proposal.id});
}

void Vote::on(const NodeId& from, const wire::Pong& pong) {
    if (proposal_ && proposal_->id == pong.id && proposal_->awaited.erase(from) > 0 &&
        proposal_->awaited.empty())
        begin();
}

void Vote::begin() {
    DYN_CHECK(proposal_ && proposal_->awaited.empty());
    if (!proposal_->survivors.empty()) return ask_survivors();
    ++proposal_->ballots;
    if (voter_.number == proposal_->number)
        highest_round_ = std::max(highest_round_, voter_.promised.round);
    proposal_->ballot = {++highest_round_, runtime_.self()};
    proposal_->accepting = false;
    proposal_->granted.clear();
    proposal_->seen = {};
    proposal_->choice.clear();
    ask_all();
}

void Vote::ask_all() {
    Proposal& proposal = *proposal_;
    proposal.id = runtime_.next_id();
    proposal.asks_again = Instant::max();  // until the questions have left
    const wire::VoteAsk ask{proposal.id, proposal.number, proposal.ballot.round,
                            proposal.accepting ? proposal.choice : Bytes{}};
    for (const Member& member : runtime_.routes.members()) {
        if (member.id == runtime_.self() || proposal.granted.contains(member.id)) continue;
        unsent_asks_[member.id] = ask;
    }
    if (runtime_.routes.is_member(runtime_.self()) && !proposal.granted.contains(runtime_.self()))
        count(runtime_.self(), judge(runtime_.self(), ask));
    send_unsent();
}

void Vote::save_ballots() {
    runtime_.outbox.vote = voter_;
    if (!saving_since_) saving_since_ = runtime_.now.instant;
    voter_save_ = runtime_.saves.next();
}

void Vote::on_saved() {
    if (saving_since_ && runtime_.saves.is_done(voter_save_))
        save_time_ = runtime_.now.instant - *std::exchange(saving_since_, std::nullopt);
    send_unsent();
}

void Vote::send_unsent() {
    if (!runtime_.saves.is_done(voter_save_)) return;
    for (auto& [member, reply] : std::exchange(unsent_replies_, {}))
        runtime_.send(member, std::move(reply));
    auto asks = std::exchange(unsent_asks_, {});
    if (!proposal_) return;
    if (proposal_->asks_again == Instant::max()) {
        proposal_->asked_at = runtime_.now.instant;
        proposal_->asks_again = runtime_.now.instant + pause();
    }
    for (auto& [member, ask] : asks) {
        if (ask.id != proposal_->id) continue;
        members_.tell(member);
        runtime_.send(member, std::move(ask));
    }
}

Duration Vote::patience() const {
    const Duration measured = std::min(2 * std::max(save_time_, answer_time_), max_patience);
    return std::max(measured, runtime_.options.replica_timeout);
}

Duration Vote::pause() {
    const Duration least =
        std::max(patience(), runtime_.options.replica_timeout *
                                 (1 << std::min(proposal_->ballots - 1, max_doublings)));
    return least + Duration(static_cast<Duration::rep>(
                       runtime_.random.below(static_cast<std::uint64_t>(least.count()))));
}

std::size_t Vote::majority() const { return runtime_.routes.members().size() / 2 + 1; }

void Vote::on(const NodeId& from, const wire::VoteReply& reply) {
    if (!proposal_ || proposal_->id != reply.id) return;
    if (!proposal_->survivors.empty()) return count_survivor(from, reply);
    if (reply.granted) answer_time_ = runtime_.now.instant - proposal_->asked_at;
    count(from, reply);
}

void Vote::count(const NodeId& voter, const wire::VoteReply& reply) {
    DYN_CHECK(proposal_ && proposal_->survivors.empty());
    Proposal& proposal = *proposal_;
    highest_round_ = std::max(highest_round_, reply.promised_round);
    if (!runtime_.routes.is_member(voter)) return;
    if (!reply.granted) return;  // retried later with a higher ballot
    proposal.granted.insert(voter);
    const wire::Ballot accepted{reply.accepted_round, NodeId::from(reply.accepted_by)};
    if (!proposal.accepting && !reply.value.empty() && proposal.seen < accepted) {
        proposal.seen = accepted;
        proposal.choice = reply.value;
    }
    if (proposal.granted.size() < majority()) return;
    if (!proposal.accepting) {
        proposal.accepting = true;
        proposal.granted.clear();
        if (proposal.choice.empty()) proposal.choice = proposal.plan;
        return ask_all();
    }
    choose(Bytes(proposal.choice));
}

void Vote::choose(BytesView epoch) {
    DYN_CHECK(proposal_->survivors.empty()
                  ? proposal_->accepting && proposal_->granted.size() >= majority()
                  : std::ranges::includes(proposal_->survivors, proposal_->granted));
    if (const auto chosen = members_.chosen(epoch); !chosen) close(std::unexpected(chosen.error()));
}

void Vote::ask_survivors() {
    Proposal& proposal = *proposal_;
    if (proposal.ballots++ == 0) proposal.id = runtime_.next_id();
    proposal.asks_again = runtime_.now.instant + runtime_.options.replica_timeout / 2;
    const wire::VoteAsk ask{proposal.id, proposal.number, 0, proposal.plan};
    for (const NodeId& node : proposal.survivors) {
        if (node == runtime_.self()) continue;
        members_.tell(node);
        runtime_.send(node, ask);
    }
    if (const auto reply = judge_forced(runtime_.self(), ask))
        count_survivor(runtime_.self(), *reply);
}

void Vote::count_survivor(const NodeId& voter, const wire::VoteReply& reply) {
    if (!proposal_->survivors.contains(voter)) return;
    if (!reply.granted)
        return close(fail(Code::refused, runtime_.name_of(voter) + " hears " +
                                             runtime_.name_of(NodeId::from(reply.accepted_by)) +
                                             ", so it is not lost and nothing was changed; drop "
                                             "the removal with dyn-ring discard"));
    proposal_->granted.insert(voter);
    if (proposal_->granted == proposal_->survivors) choose(Bytes(proposal_->plan));
}

std::optional<wire::VoteReply> Vote::judge_forced(const NodeId& proposer,
                                                  const wire::VoteAsk& ask) {
    if (proposer != runtime_.self() && proposal_ && !proposal_->survivors.empty()) {
        if (runtime_.self() < proposer) return std::nullopt;
        close(fail(Code::busy, runtime_.name_of(proposer) +
                                   " is committing a change too; see dyn-ring status"));
    }
    const auto epoch = wire::decode_epoch(ask.value);
    if (!epoch) return std::nullopt;
    std::vector<NodeId> named = epoch->lost;
    std::erase_if(named, [this](const NodeId& node) { return runtime_.routes.is_lost(node); });
    const auto heard = probe_.look(named);
    if (!heard) return std::nullopt;
    return wire::VoteReply{
        .id = ask.id, .granted = heard->is_none(), .accepted_by = Bytes(heard->bytes())};
}

/// Decides as a voter. The answer is persisted before it is sent.
wire::VoteReply Vote::judge(const NodeId& proposer, const wire::VoteAsk& ask) {
    const wire::Ballot ballot{ask.round, proposer};
    if (voter_.number != ask.number) voter_ = {ask.number, {}, {}, {}};
    const bool accepts = !ask.value.empty();
    const bool late = ballot < voter_.promised;
    const bool granted = accepts ? !late : voter_.promised < ballot;
    if (granted) {
        // A voter never takes a promise back.
        DYN_CHECK(!(ballot < voter_.promised));
        voter_.promised = ballot;
        if (accepts) {
            voter_.accepted = ballot;
            voter_.value = ask.value;
            const Duration wait = longest_ballot * patience();
            takes_over_ = runtime_.now.instant + wait +
                          Duration(static_cast<Duration::rep>(
                              runtime_.random.below(static_cast<std::uint64_t>(wait.count()))));
        }
        save_ballots();
    }
    return {ask.id,
            granted,
            voter_.promised.round,
            voter_.accepted.round,
            Bytes(voter_.accepted.by.bytes()),
            accepts ? Bytes{} : voter_.value};
}

void Vote::on(const wire::PeerEnvelope& from, const wire::VoteAsk& ask) {
    const RingState* ring = members_.ring();
    const NodeId proposer = NodeId::from(from.from);
    if (!ring || !runtime_.routes.is_member(runtime_.self())) return;
    // Either the vote is decided, and the proposer gets the result with the ring. Or the proposer's
    // ring is newer, and it has just sent it.
    if (ask.number <= ring->head().number) return members_.tell(proposer);
    if (ask.number > ring->head().number + 1 || !runtime_.routes.is_member(proposer)) return;
    // This node's ring was restored from a backup: what it has promised since is still binding.
    if (ask.number < voter_.number && ask.round != 0) return;
    if (!ask.value.empty() && !members_.may_follow(ask.value)) {
        runtime_.counters.add("peers.malformed");
        return;
    }
    if (ask.round != 0) {
        unsent_replies_[proposer] = judge(proposer, ask);
        return send_unsent();
    }
    if (const auto reply = judge_forced(proposer, ask)) runtime_.send(proposer, *reply);
}

void Vote::on_replaced() {
    voter_ = {};
    unsent_replies_.clear();
    save_ballots();
    takes_over_ = Instant::max();
    if (proposal_)
        close(fail(Code::stale_plan,
                   "the other members have forced another change; see dyn-ring status"));
}

void Vote::on_ring() {
    const std::uint64_t number = members_.ring() ? members_.ring()->head().number : 0;
    if (voter_.number <= number) takes_over_ = Instant::max();
    if (!proposal_ || proposal_->number > number) return;
    const auto& epochs = members_.ring()->epochs;
    const auto decided = std::ranges::find(epochs, proposal_->number, &Epoch::number);
    // Another node may have committed the same plan.
    if (members_.made_of(proposal_->planned) == proposal_->number)
        return close(wire::CommitReply{proposal_->number});
    close(
        fail(Code::stale_plan, "another change was committed first, as ring " +
                                   std::to_string(proposal_->number) + " by " +
                                   (decided == epochs.end() ? std::string("another node")
                                                            : runtime_.name_of(decided->proposer)) +
                                   "; look at the ring and plan again"));
}

void Vote::close(Result<wire::CommitReply> reply) {
    DYN_CHECK(proposal_.has_value());
    const auto who = proposal_->who;
    proposal_.reset();
    if (who) outcomes_.push_back({*who, std::move(reply)});
}

Error Vote::too_late() const {
    if (proposal_->survivors.empty())
        return {
            Code::quorum_not_met,
            "no majority of the " + std::to_string(runtime_.routes.members().size()) +
                " members has answered in time; the change may be made later; see dyn-ring status",
            {},
            Applied::maybe};
    std::string silent;
    for (const NodeId& node : proposal_->survivors)
        if (!proposal_->granted.contains(node))
            silent += (silent.empty() ? "" : ", ") + runtime_.name_of(node);
    return {Code::too_few_nodes, "a removal without a majority needs all other members, and " +
                                     silent +
                                     " did not agree in time; nothing was changed; start them, "
                                     "name them too, or raise --timeout"};
}

void Vote::tick() {
    if (members_.is_saving_change()) return;
    const Instant now = runtime_.now.instant;
    if (proposal_ && now >= proposal_->deadline && !proposal_->awaited.empty()) {
        proposal_->awaited_until = now;
        greet();
    }
    if (proposal_ && now >= proposal_->deadline) close(std::unexpected(too_late()));
    if (proposal_ && now >= proposal_->asks_again) greet();
    if (now < takes_over_ || members_.is_saving_change()) return;
    takes_over_ = Instant::max();
    if (!proposal_ && open() && runtime_.routes.is_member(runtime_.self())) {
        propose(voter_.value, std::nullopt, now + longest_ballot * patience());
        begin();
    }
    // While the vote is open, this member keeps trying to complete it.
    if (open()) takes_over_ = now + 2 * longest_ballot * patience();
}

Instant Vote::wake_at() const {
    if (members_.is_saving_change()) return Instant::max();
    Instant wake = takes_over_;
    if (proposal_) wake = std::min({wake, proposal_->deadline, proposal_->asks_again});
    return wake;
}

}  // namespace dynamo
