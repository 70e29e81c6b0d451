#include "daemon/node/membership/membership.h"

#include <algorithm>
#include <utility>

#include "daemon/node/membership/change.h"
#include "daemon/node/membership/ring_delta.h"
#include "libdynamo/base/check.h"
#include "libdynamo/base/quote.h"
#include "libdynamo/ring/transition.h"
#include "libdynamo/text/phrases.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

/// Gossip out of turn with one peer may be this many times as frequent as regular gossip.
constexpr int out_of_turn_share = 10;
/// And with this many peers at a time: a node that lags behind hears of that from all members.
constexpr std::size_t max_out_of_turn = 8;
/// Lines that are logged once are remembered up to this number; after that no new ones are logged.
constexpr std::size_t max_refusals_told = 64;
/// Nodes that were forced out are looked for in one of so many rounds of gossip, for this long.
constexpr unsigned rounds_per_look = 10;
constexpr WallMs looks_for_ms = WallMs{30} * 24 * 3600 * 1000;
constexpr const char* out_and_in = "out and in; upgrade it first";

wire::Warning shut_out_warning() {
    return {
        "this node is shut out: the other members have removed it, or its side of the cluster, "
        "with --without-majority",
        "stop it; dyn-repair salvage DATA-DIR -o FILE saves what it holds, and dyn-load merges "
        "that into the cluster; after that it can join again with an empty data directory"};
}

BytesView view_of(const Sha256& digest) {
    return {reinterpret_cast<const char*>(digest.data()), digest.size()};
}

bool names(const RingState& ring, const NodeId& node) {
    return std::ranges::binary_search(ring.head().members, node, {}, &Member::id);
}

/// Returns whether the node is a member, or was one and has not handed over all of its data: it may
/// have been removed before it learned that it had joined.
bool concerns(const RingState& ring, const NodeId& node) {
    if (is_released(ring, node) || std::ranges::binary_search(ring.head().lost, node)) return false;
    return std::ranges::any_of(ring.epochs, [&](const Epoch& epoch) {
        return std::ranges::binary_search(epoch.members, node, {}, &Member::id);
    });
}

/// Returns whether the planned epoch has this change of a rule already.
bool has_effect(const MemberOp& change, const RingState& ring, const Epoch& planned) {
    const auto rule_in = [&](const Epoch& epoch) {
        const auto rule = std::ranges::find(epoch.rules, change.rule.prefix, &PrefixRule::prefix);
        return rule == epoch.rules.end() ? std::nullopt : std::optional(*rule);
    };
    const auto is_ordinary = [&](const Epoch& epoch) {
        return rule_in(epoch).value_or(PrefixRule{}).consistency ==
               PrefixRule::Consistency::ordinary;
    };
    if (change.kind == MemberOp::Kind::set_rule) return rule_in(planned) == change.rule;
    // A closed prefix gets its earlier rule back.
    return !rule_in(planned) || (is_ordinary(planned) && !is_ordinary(ring.head()));
}

}  // namespace

Membership::Membership(NodeRuntime& runtime, std::optional<RingState> ring)
    : runtime_(runtime),
      seeds_(runtime),
      identity_(runtime),
      whereabouts_(runtime),
      next_gossip_(runtime.now.instant) {
    if (ring)
        take_up(std::move(*ring));
    else
        plan_creation();
    if (unsaved_) put_in_force(std::exchange(unsaved_, std::nullopt)->ring);
    warn_at_start();
}

void Membership::plan_creation() {
    if (latest() || seeds_.count() > 0) return;
    creates_at_ = runtime_.now.instant + runtime_.options.listen_before_founding;
    if (runtime_.options.listen_before_founding == Duration{0}) create();
}

void Membership::heard_itself(const wire::Ping& question) {
    seeds_.forget(question);
    if (!creates_at_ && !identity_.is_looked_for()) plan_creation();
}

void Membership::create() {
    DYN_CHECK(!latest() && !identity_.is_looked_for());
    adopt(found(ClusterId::random(runtime_.random), runtime_.options.founding,
                runtime_.options.self, runtime_.now.wall_ms));
    runtime_.log(Severity::info, "created cluster " + latest()->settings.name + " (" +
                                     latest()->cluster.brief() + ")");
}

Result<wire::CreateReply> Membership::create_on_request() {
    if (!latest()) {
        if (identity_.is_looked_for()) return fail(Code::refused, waits_for());
        if (is_listening()) return fail(Code::busy, waits_for());
        if (const auto all = seeds_.check_may_create(); !all) return std::unexpected(all.error());
        create();
    }
    return wire::CreateReply{{latest()->head().number}};
}

bool Membership::joined() const { return ring_ && names(*ring_, runtime_.self()); }

std::string Membership::waits_for() const {
    if (const wire::Warning* refusal = identity_.refusal())
        return refusal->what + "; " + refusal->next;
    if (unsaved_) return "it is saving its first ring; try again";
    return is_listening() ? "it looks for members before it creates a cluster; try again"
                          : seeds_.waits_for();
}

std::string Membership::removal_text() const {
    if (!runtime_.is_shut_out) return "this node was removed from its cluster; ask another";
    const wire::Warning warning = shut_out_warning();
    return warning.what + "; " + warning.next;
}

std::vector<wire::Warning> Membership::warnings() const {
    std::vector<wire::Warning> out = own_warnings();
    if (const wire::Warning* refusal = identity_.refusal())
        out.push_back(
            {runtime_.options.self.name + " refuses clients: " + refusal->what, refusal->next});
    std::ranges::move(whereabouts_.warnings(), std::back_inserter(out));
    return out;
}

std::vector<wire::Warning> Membership::own_warnings() const {
    std::vector<wire::Warning> out;
    if (runtime_.is_shut_out) return {shut_out_warning()};
    const Member& self = runtime_.options.self;
    if (!runtime_.routes.is_member(self.id) || identity_.refusal()) return out;
    const Member& named = *runtime_.routes.find(self.id);
    if (named.client_address != self.client_address || named.peer_address != self.peer_address)
        out.push_back(moved_warning(named, self.client_address, self.peer_address));
    if (has_other_name_ && named.name != self.name)
        out.push_back({named.name + " was started with --name " + self.name,
                       "start it with --name " + named.name + ", or rename it: dyn-ring set " +
                           named.name + " --name " + self.name + ", then dyn-ring commit"});
    return out;
}

void Membership::warn_at_start() {
    const Member* const named = runtime_.routes.find(runtime_.self());
    has_other_name_ =
        named && runtime_.options.name_given && named->name != runtime_.options.self.name;
    for (auto& [what, next] : own_warnings())
        runtime_.log(Severity::warning, what.append("; ").append(next));
    if (!named) return;
    const Member& self = runtime_.options.self;
    if (auto text = unused_placement_text(named->name, {self.zone, self.weight},
                                          {named->zone, named->weight});
        !text.empty())
        runtime_.log(Severity::warning, std::move(text));
}

// ------------------------------------------------------------------------------------------ gossip

void Membership::tick() {
    const bool refused = identity_.refusal() != nullptr;
    identity_.tick();
    if (refused && !identity_.refusal()) warn_at_start();
    whereabouts_.tick();
    if (creates_at_ && *creates_at_ <= runtime_.now.instant) {
        if (identity_.is_looked_for())
            creates_at_.reset();
        else
            create();
    }
    if (runtime_.now.instant < next_gossip_) return;
    next_gossip_ = runtime_.now.instant + runtime_.options.gossip_interval;
    greet_all_if_set_back();
    if (!ring_) seeds_.ask();
    if (joined() && ++rounds_ % rounds_per_look == 0) look_for_forced();
    std::vector<const Member*> others;
    for (const Member& member : runtime_.routes.peers())
        if (member.id != runtime_.self()) others.push_back(&member);
    if (others.size() + seeds_.count() == 0) return;
    // Seeds are asked as well as members, so that two halves of a cluster that do not know each
    // other become one (section 4.8.2).
    const std::uint64_t chosen = runtime_.random.below(others.size() + seeds_.count());
    const auto send = [&](wire::PeerMessage message) {
        if (chosen < others.size())
            runtime_.send(others[chosen]->id, std::move(message));
        else
            runtime_.send_to_address(seeds_.address(chosen - others.size()), std::move(message));
    };
    send(root_message(chosen < others.size() ? others[chosen]->id : NodeId{}));
    if (auto places = whereabouts_.places(); !places.places.empty()) send(std::move(places));
    runtime_.counters.add("gossip.sent");
}

/// A round of gossip reaches one member. The others would take this clock for fast until it is
/// their turn, and so keep its marks from the future (daemon/node/runtime/forgotten_calls.h).
void Membership::greet_all_if_set_back() {
    const Now last = std::exchange(last_round_, runtime_.now);
    if (last.wall_ms == 0) return;
    const WallMs expected_ms =
        last.wall_ms + static_cast<WallMs>(in_milliseconds(runtime_.now.instant - last.instant));
    if (expected_ms - runtime_.now.wall_ms > ClusterTime::tolerance_ms) greet_all();
}

void Membership::look_for_forced() {
    if (runtime_.routes.forced().empty()) return;
    for (const auto& [issuer, operations] : ring_->history)
        for (const MemberOp& operation : operations) {
            const std::string& address = operation.subject.peer_address;
            if (operation.kind == MemberOp::Kind::forced &&
                runtime_.routes.forced().contains(operation.subject.id) &&
                runtime_.now.wall_ms - operation.issued.wall_ms < looks_for_ms &&
                std::ranges::count(runtime_.routes.peers(), address, &Member::peer_address) == 0)
                runtime_.send_to_address(address, root_message());
        }
}

Instant Membership::wake_at() const {
    // Also a member that is alone: the expiry sweeper and register GC look for work at this tick.
    const std::size_t nodes =
        runtime_.routes.peers().size() + seeds_.count() + runtime_.routes.forced().size();
    const Instant gossip = nodes > 0 ? next_gossip_ : Instant::max();
    return std::min({gossip, identity_.wake_at(), whereabouts_.wake_at(),
                     creates_at_.value_or(Instant::max())});
}

void Membership::on(const wire::PeerEnvelope& from, const wire::GossipDigest& message) {
    if (NodeId::from(from.from) == runtime_.self() || is_other_cluster(from)) return;
    runtime_.heard(NodeId::from(from.from), message);
    if (!ring_) {
        if (!message.root.empty()) answer(from, root_message());
        return;
    }
    // Without an echo the sender cannot tell that its clock is ahead, and not our messages late.
    // One without a ring would answer the greeting with the same message, for ever.
    if (message.steady_us != 0 && message.echo_us == 0 && !message.root.empty() &&
        runtime_.routes.find(NodeId::from(from.from)) &&
        message.wall_ms - runtime_.time() >= ClusterTime::precision_ms)
        greet(NodeId::from(from.from));
    const bool is_of_summary = message.root.size() == summary_.root.size();
    if (message.root == (is_of_summary ? BytesView(summary_.root) : view_of(root()))) return;
    // An unknown node that has not joined gets no ring state until an operator has named it.
    if (message.root.empty() && !concerns(*ring_, NodeId::from(from.from))) return;
    if (!message.root.empty() && takes_deltas(NodeId::from(from.from)))
        tell_summary(from, true);
    else
        tell_state(from, true);
}

bool Membership::takes_deltas(const NodeId& node) const {
    if (!ring_ || !runtime_.knows(node, wire::Stores::deltas)) return false;
    constexpr std::size_t member_bytes = 100;
    const Epoch& head = ring_->head();
    const std::size_t epoch_bytes =
        head.table.size() * sizeof head.table[0] + head.members.size() * member_bytes;
    return ring_->epochs.size() * epoch_bytes > runtime_.options.max_whole_gossip_bytes;
}

bool Membership::admits_part(const wire::PeerEnvelope& from) {
    if (ring_ && shuts_out(from)) tell_state(from, true);
    return ring_ && !shuts_out(from);
}

void Membership::tell_summary(const wire::PeerEnvelope& from, bool answer_wanted) {
    wire::GossipSummary summary = summary_;
    summary.answer = answer_wanted;
    answer(from, std::move(summary));
}

void Membership::on(const wire::PeerEnvelope& from, const wire::GossipSummary& message) {
    if (!admits_part(from) || message.root == summary_.root) return;
    // Only the node with the later ring can tell whether both are on one line.
    if (message.last <= summary_.last) {
        auto delta = delta_for(*ring_, summary_, message);
        if (!delta) return tell_state(from, true);
        answer(from, std::move(*delta));
        runtime_.counters.add("gossip.deltas_sent");
    }
    if (message.answer) tell_summary(from, false);
}

void Membership::on(const wire::PeerEnvelope& from, const wire::GossipDelta& message) {
    if (!admits_part(from) || message.last < summary_.last || !may_add(*ring_, summary_, message))
        return;
    auto joined_state = with_delta(*ring_, summary_, message);
    if (!joined_state) return tell_state(from, true);
    if (*joined_state != *ring_) extend(std::move(*joined_state));
}

void Membership::on(const wire::PeerEnvelope& from, const wire::GossipState& message) {
    if (NodeId::from(from.from) == runtime_.self() || is_other_cluster(from)) return;
    auto theirs = wire::decode_ring(message.state);
    if (!theirs) {
        runtime_.counters.add("gossip.bad");
        runtime_.log(Severity::debug, "gossip from " + from.peer_address +
                                          " was dropped: " + theirs.error().message);
        return;
    }
    if (!ring_) {
        adopt_first(std::move(*theirs));
        return;
    }
    if (settle_precedence(from, *theirs, message.answer)) return;
    if (*theirs == *ring_) return;
    if (const auto merged = merge(*theirs); !merged) {
        runtime_.counters.add("gossip.refused");
        log_once(Severity::error,
                 "the ring of " + from.peer_address + " is refused: " + merged.error().message);
        return;
    }
    // If the sender knows all that this node knows, the state in force would tell it nothing.
    if (message.answer && *theirs != *latest()) tell_state(from, false);
}

Result<void> Membership::merge(const RingState& other) {
    DYN_CHECK(!is_saving_change());
    RingState joined_state = *latest();
    const auto changed = join(joined_state, other);
    if (!changed) return std::unexpected(changed.error());
    if (*changed) adopt(std::move(joined_state));
    return {};
}

void Membership::extend(RingState next) {
    if (!unsaved_) return adopt(std::move(next));
    if (const auto merged = merge(next); !merged)
        log_once(Severity::error, "news of the ring are refused: " + merged.error().message);
}

bool Membership::settle_precedence(const wire::PeerEnvelope& from, RingState& theirs,
                                   bool answer_wanted) {
    if (theirs.cluster != ring_->cluster) return false;
    const Precedence first = precedence(*ring_, theirs);
    if (first == Precedence::theirs) {
        if (continues(theirs, *ring_) && !is_shut_out(theirs, runtime_.self())) return false;
        adopt(std::move(theirs), Source::other_line);
        return true;
    }
    // Nothing is taken from the other side, not even what it has staged.
    const bool is_outdated = first == Precedence::ours;
    if (!shuts_out_sender(from) && (!is_outdated || continues(*ring_, theirs))) return false;
    if (is_outdated || answer_wanted) tell_state(from, false);
    return true;
}

/// An unknown sender with a later ring may be a member that has just joined.
bool Membership::shuts_out_sender(const wire::PeerEnvelope& from) const {
    const Routes& routes = runtime_.routes;
    if (routes.forced().empty()) return false;
    const NodeId sender = NodeId::from(from.from);
    return routes.forced().contains(sender) ||
           (from.ring <= routes.number() && !routes.find(sender) && is_shut_out(*ring_, sender));
}

void Membership::on_other_ring(const wire::PeerEnvelope& from) {
    const NodeId node = NodeId::from(from.from);
    // A node that has not joined asks by itself. A node that was asked out of turn is not asked
    // again for a while.
    if (node == runtime_.self() || from.ring == 0 || is_other_cluster(from)) return;
    const Duration pause = runtime_.options.gossip_interval / out_of_turn_share;
    std::erase_if(told_,
                  [&](const auto& entry) { return entry.second + pause <= runtime_.now.instant; });
    if (told_.size() >= max_out_of_turn || !told_.emplace(node, runtime_.now.instant).second)
        return;
    answer(from, root_message(node));
}

bool Membership::is_other_cluster(const wire::PeerEnvelope& from) {
    if (!ring_ || from.cluster.empty() || from.cluster == ring_->cluster.bytes()) return false;
    runtime_.counters.add("gossip.refused");
    log_once(Severity::warning, from.peer_address + " belongs to another cluster (" +
                                    ClusterId::from(from.cluster).brief() +
                                    "); check --seeds on both sides");
    return true;
}

void Membership::answer(const wire::PeerEnvelope& from, wire::PeerMessage message) {
    const NodeId node = NodeId::from(from.from);
    const Member* const member = runtime_.routes.find(node);
    if (member && runtime_.address_of(*member) == from.peer_address)
        runtime_.send(node, std::move(message));
    else
        runtime_.send_to_address(from.peer_address, std::move(message));
}

void Membership::tell_state(const wire::PeerEnvelope& from, bool answer_wanted) {
    answer(from, wire::GossipState{wire::encode(*ring_), answer_wanted});
    runtime_.counters.add("gossip.states_sent");
}

const Sha256& Membership::root() {
    if (!root_) root_ = wire::digest_of(*ring_);
    return *root_;
}

wire::GossipDigest Membership::root_message(const NodeId& to) {
    Bytes digest;
    if (ring_) digest = takes_deltas(to) ? summary_.root : view_of(root());
    return {std::move(digest),
            runtime_.now.wall_ms,
            static_cast<std::uint32_t>(wire::newest_stored),
            runtime_.losses.fingerprint(),
            microseconds_of(runtime_.now.instant),
            runtime_.cluster_time.echo_for(to, runtime_.now.instant),
            runtime_.passed_by_most(),
            runtime_.token_lead_ms,
            runtime_.drained};
}

// ---------------------------------------------------------------------------------------- adopting

void Membership::take_up(RingState ring) {
    creates_at_.reset();
    if (!ring_ || ring_->head() != ring.head()) head_ = wire::digest_of(ring.head());
    ring_ = std::move(ring);
    ++revision_;
    root_.reset();
    summary_before_ = std::exchange(summary_, summary_of(*ring_, head_));
    runtime_.follow(*ring_, head_);
    identity_.on_ring();
    whereabouts_.on_ring();
}

void Membership::adopt(RingState ring, Source source) {
    const RingState* const before = latest();
    const bool replaces_line = source == Source::other_line;
    DYN_CHECK(!before || ring.cluster == before->cluster);
    DYN_CHECK(!before || ring.head().number >= before->head().number || replaces_line);
    const bool has_new_head = !before || ring.head() != before->head();
    const bool is_change =
        has_new_head || source != Source::gossip_or_note || ring.history != before->history;
    forget_rings(ring, runtime_.options.kept_rings);
    creates_at_.reset();
    if (!unsaved_) unsaved_ = Unsaved{};
    Unsaved& unsaved = *unsaved_;
    unsaved.ring = std::move(ring);
    unsaved.save = runtime_.saves.next();
    unsaved.is_change = unsaved.is_change || is_change;
    unsaved.tells_all = unsaved.tells_all || source == Source::this_node;
    unsaved.replaces_line = replaces_line;
    if (has_new_head) unsaved.routes.emplace(unsaved.ring, wire::digest_of(unsaved.ring.head()));
    runtime_.outbox.ring = unsaved.ring;
    // If that fails, an older release refuses the ring itself.
    if (wire::has_replication(unsaved.ring))
        (void)runtime_.storage.lock_out_older_releases(format_with_replication);
    if (before_save_) before_save_();
}

void Membership::on_ring_saved(RingState ring) {
    if (!unsaved_) return;
    // Later notes or a change have been gathered for the next save.
    if (!runtime_.saves.is_done(unsaved_->save)) return put_in_force(std::move(ring));
    const Unsaved saved = *std::exchange(unsaved_, std::nullopt);
    const bool is_first = !ring_;
    const bool was_in_ring = runtime_.is_in_ring;
    is_replaced_ = saved.replaces_line;
    put_in_force(std::move(ring));
    if (saved.tells_all) tell_all();
    if (saved.replaces_line && runtime_.is_shut_out) runtime_.log(Severity::error, removal_text());
    if (saved.tells_all && was_in_ring && is_released(*ring_, runtime_.self()))
        runtime_.log(Severity::info,
                     "this node has left the ring and handed over all data: it may be stopped");
    if (!is_first) return;
    next_gossip_ = runtime_.now.instant + runtime_.options.gossip_interval;
    warn_at_start();
}

void Membership::put_in_force(RingState ring) {
    const std::uint64_t before = ring_ ? ring_->head().number : 0;
    take_up(std::move(ring));
    const Epoch& head = ring_->head();
    if (head.number == before) return;
    runtime_.counters.add("ring.adopted");
    runtime_.log(Severity::info, "ring " + std::to_string(head.number) + " with " +
                                     std::to_string(head.members.size()) +
                                     (head.members.size() == 1 ? " member" : " members"));
}

void Membership::adopt_first(RingState ring) {
    DYN_CHECK(!latest());
    if (!concerns(ring, runtime_.self())) return;
    if (runtime_.options.refuse_other_name &&
        ring.settings.name != runtime_.options.founding.name) {
        runtime_.counters.add("gossip.refused");
        log_once(Severity::warning,
                 "cluster " + ring.settings.name +
                     " names this node a member, but it was started for cluster " +
                     runtime_.options.founding.name +
                     "; start it with the other name to let it join");
        return;
    }
    adopt(std::move(ring));
}

void Membership::log_once(Severity severity, std::string text) {
    if (refusals_told_.size() < max_refusals_told && refusals_told_.insert(text).second)
        runtime_.log(severity, std::move(text));
}

// ----------------------------------------------------------------------------------------- changes

Result<wire::StageReply> Membership::stage(const wire::StageRequest& request) {
    if (auto member = check_joined(); !member) return std::unexpected(member.error());
    DYN_CHECK(!is_saving_change());
    if (is_staged(*ring_, request)) return wire::StageReply{staged(*ring_).size()};
    // Whatever else is wrong with it, the upgrade has to come first.
    if (is_out_or_in(MemberOp::Kind{request.kind}))
        if (auto all_follow = check_all_follow(out_and_in); !all_follow)
            return std::unexpected(all_follow.error());
    auto change = check_change(*ring_, request);
    if (!change) return std::unexpected(change.error());
    if (auto all_read = check_releases(change->kind); !all_read)
        return std::unexpected(all_read.error());
    RingState next = *latest();
    change->issuer = runtime_.self();
    change->caller = caller_to_keep(request.caller);
    dynamo::stage(next, std::move(*change), runtime_.now.wall_ms);
    adopt(std::move(next), Source::this_node);
    return wire::StageReply{staged(*latest()).size()};
}

Result<std::string> Membership::stage_at_once(const wire::CommitRuleRequest& request) {
    if (auto present = check_present(request.ring); !present)
        return std::unexpected(present.error());
    const auto kind = request.remove ? MemberOp::Kind::remove_rule : MemberOp::Kind::set_rule;
    auto change = check_change(without_staged(*ring_), {.kind = std::to_underlying(kind),
                                                        .note = request.note,
                                                        .prefix = request.prefix,
                                                        .ttl_ms = request.ttl_ms,
                                                        .last_write_wins = request.last_write_wins,
                                                        .consistency = request.consistency});
    if (!change) return std::unexpected(change.error());
    if (auto all_read = check_releases(kind); !all_read) return std::unexpected(all_read.error());
    // An earlier attempt may have left it, here or at another node.
    if (const auto left = plan_rules(*ring_, head_); left && has_effect(*change, *ring_, *left))
        return wire::plan_id(*left);
    DYN_CHECK(!is_saving_change());
    RingState next = *latest();
    change->issuer = rule_issuer(next, runtime_.self());
    change->caller = caller_to_keep(request.caller);
    dynamo::stage(next, std::move(*change), runtime_.now.wall_ms);
    const auto epoch = plan_rules(next, head_);
    if (!epoch) return std::unexpected(epoch.error());
    if (auto fits = check_nesting(rules_to_be(next)); !fits)
        return fail(Code::refused, "with what is staged, " + fits.error().message);
    adopt(std::move(next), Source::this_node);
    return wire::plan_id(*epoch);
}

Result<std::string> Membership::stage_at_once(const wire::CommitOutRequest& request) {
    if (auto present = check_present(request.ring); !present)
        return std::unexpected(present.error());
    const auto out = check_out(*ring_, request);
    if (!out) return std::unexpected(out.error());
    if (auto all_follow = check_all_follow(out_and_in); !all_follow)
        return std::unexpected(all_follow.error());
    DYN_CHECK(!is_saving_change());
    RingState next = *latest();
    stage_out(next, runtime_.self(), *out,
              {.note = request.note, .caller = caller_to_keep(request.caller)},
              runtime_.now.wall_ms);
    const auto epoch = plan_out(next, head_);
    if (!epoch) return std::unexpected(epoch.error());
    std::string id = wire::plan_id(*epoch);
    if (next != *latest()) adopt(std::move(next), Source::this_node);
    return id;
}

Result<void> Membership::check_present(std::uint64_t ring) const {
    if (auto member = check_joined(); !member) return member;
    if (ring == ring_->head().number) return {};
    return fail(Code::stale_plan, "the present ring is " + std::to_string(ring_->head().number) +
                                      ", not " + std::to_string(ring) + "; try again");
}

/// An older member would show it to its clients as a part of the note.
std::string Membership::caller_to_keep(const std::string& caller) const {
    const bool is_text = caller.find('\0') == std::string::npos;
    return is_text && runtime_.who_lacks(wire::Stores::targets) == nullptr ? caller : "";
}

/// A member that was not heard may be the one that is to go out. If it is older, it can still read
/// the ring.
Result<void> Membership::check_all_follow(const std::string& what) const {
    const NodeId* const behind = runtime_.who_lacks(wire::Stores::targets);
    if (behind == nullptr) return {};
    return fail(Code::refused,
                runtime_.name_of(*behind) + " runs an older release, which cannot follow " + what);
}

Result<void> Membership::check_releases(MemberOp::Kind kind) {
    const bool is_rule = is_about_rule(kind);
    if (!is_rule && kind != MemberOp::Kind::replicate) return {};
    const std::string what =
        is_rule ? "a ring with rules for prefixes" : "a ring with another N, R or W";
    if (const NodeId* const behind =
            runtime_.who_lacks(is_rule ? wire::Stores::registers : wire::Stores::replication))
        return fail(Code::refused, runtime_.name_of(*behind) +
                                       " runs an older release, which cannot read " + what +
                                       "; upgrade it first");
    const std::vector<NodeId> unheard = runtime_.unheard();
    if (unheard.empty()) return {};
    for (const NodeId& node : unheard) greet(node);
    const std::string others =
        unheard.size() == 1 ? "" : " and " + std::to_string(unheard.size() - 1) + " more";
    return fail(Code::busy, runtime_.name_of(unheard.front()) + others + " did not answer since " +
                                runtime_.options.self.name +
                                " was started, and an older release cannot read " + what +
                                "; start what is down, or remove it from the ring, then try again");
}

void Membership::greet(const NodeId& node) { runtime_.send(node, root_message(node)); }

void Membership::greet_all() {
    for (const Member& member : runtime_.routes.peers())
        if (member.id != runtime_.self()) greet(member.id);
}

Result<wire::PlanReply> Membership::plan() const {
    auto epoch = planned();
    if (!epoch) return std::unexpected(epoch.error());
    return wire::PlanReply{wire::plan_id(*epoch), wire::encode(*epoch)};
}

Result<Epoch> Membership::proposed(const wire::CommitRequest& request) const {
    if (joined() && staged(*latest()).empty())
        return fail(Code::stale_plan, "nothing is staged: plan " + quote(request.plan) +
                                          " was committed or discarded; see dyn-ring history");
    auto epoch = joined() ? plan_rules(*latest(), head_) : planned();
    const auto is_meant = [&] { return epoch && wire::plan_id(*epoch) == request.plan; };
    if (!is_meant() && joined()) epoch = plan_out(*latest(), head_);
    if (!is_meant()) epoch = planned();
    if (!epoch) return epoch;
    if (const std::string present = wire::plan_id(*epoch); present != request.plan)
        return fail(Code::stale_plan,
                    "the present plan is " + present + ", not " + quote(request.plan) +
                        ": something was staged or committed since" +
                        (joined() && is_moving(*ring_) ? ", or copies have arrived" : "") +
                        "; look at it with dyn-ring plan and commit that");
    if (const std::size_t few = short_partitions(*latest(), *epoch).size();
        few != request.accept_loss)
        return fail(Code::refused, few_copies_text(few, epoch->partitions,
                                                   runtime_.routes.replication().write_quorum));
    const Issued& parent = ring_->head().issued;
    epoch->proposer = runtime_.self();
    epoch->issued = {runtime_.now.wall_ms, 0};
    // This is the time of the loss, which no earlier acceptance may cover.
    if (epoch->lost != ring_->head().lost)
        for (const wire::Loss& loss : runtime_.losses.table().losses)
            epoch->issued.wall_ms = std::max(epoch->issued.wall_ms, loss.accepted_ms + 1);
    if (epoch->issued <= parent) epoch->issued = {parent.wall_ms, parent.count + 1};
    if (auto follows = followed_by(wire::encode(*epoch)); !follows)
        return fail(Code::internal, "the plan gives no valid ring: " + follows.error().message);
    return epoch;
}

std::optional<std::uint64_t> Membership::made_of(const std::string& plan) const {
    if (!ring_) return std::nullopt;
    for (Epoch epoch : ring_->epochs) {
        // The proposer and the time are not part of a plan.
        epoch.proposer = {};
        epoch.issued = {};
        if (wire::plan_id(epoch) == plan) return epoch.number;
    }
    return std::nullopt;
}

Result<RingState> Membership::followed_by(BytesView epoch) const {
    auto decoded = wire::decode_epoch(epoch);
    if (!decoded) return std::unexpected(decoded.error());
    if (decoded->parent != head_) return fail(Code::bad_request, "it was planned on another ring");
    RingState next = *latest();
    if (decoded->number != next.head().number + 1)
        return fail(Code::bad_request, "it has a wrong number");
    next.epochs.push_back(std::move(*decoded));
    if (auto valid = validate(next, ring_->head().number); !valid)
        return std::unexpected(valid.error());
    return next;
}

bool Membership::may_follow(BytesView epoch) const { return followed_by(epoch).has_value(); }

Result<void> Membership::chosen(BytesView epoch) {
    auto next = followed_by(epoch);
    if (!next) return std::unexpected(next.error());
    adopt(std::move(*next), Source::this_node);
    return {};
}

void Membership::note_complete(const std::set<std::uint16_t>& partitions) {
    // The notes are about the lists in force. The unsaved state may have forgotten their ring.
    RingState next = *ring_;
    bool changed = false;
    for (const std::uint16_t partition : partitions)
        changed = dynamo::note_synced(next, runtime_.self(), partition) || changed;
    if (changed) extend(std::move(next));
}

void Membership::hurry_notes() {
    if (unsaved_ && runtime_.routes.peers().size() <= max_out_of_turn) unsaved_->tells_all = true;
}

void Membership::note_released() {
    DYN_CHECK(ring_ && !joined() && runtime_.routes.served_by(runtime_.self()).empty());
    DYN_CHECK(!is_saving_change());
    RingState next = *latest();
    next.released[runtime_.self()] = next.head().number;
    adopt(std::move(next), Source::this_node);
}

void Membership::tell(const NodeId& peer) {
    if (takes_deltas(peer)) return greet(peer);
    runtime_.send(peer, wire::GossipState{wire::encode(*ring_), false});
}

/// The operator's next command may go to another member, sooner than gossip would.
void Membership::tell_all() {
    const auto delta = delta_for(*ring_, summary_, summary_before_);
    const wire::GossipState whole{wire::encode(*ring_), false};
    for (const Member& member : runtime_.routes.peers()) {
        if (member.id == runtime_.self()) continue;
        if (delta && takes_deltas(member.id))
            runtime_.send(member.id, *delta);
        else
            runtime_.send(member.id, whole);
    }
    next_gossip_ = runtime_.now.instant + runtime_.options.gossip_interval;
}

Result<Epoch> Membership::planned() const {
    if (auto member = check_joined(); !member) return std::unexpected(member.error());
    if (staged(*latest()).empty())
        return fail(Code::refused,
                    "nothing is staged; stage a change first: dyn-ring join ADDRESS");
    auto epoch = dynamo::plan(*latest(), head_);
    if (!epoch || !is_new_target(*latest(), *epoch)) return epoch;
    const auto all_follow = check_all_follow(
        "a new target while a change is under way: wait for its end (dyn-ring wait), take it back "
        "(dyn-ring cancel), or upgrade that node");
    return all_follow ? epoch : std::unexpected(all_follow.error());
}

Result<void> Membership::check_joined() const {
    if (joined()) return {};
    if (ring_) return fail(Code::not_joined, removal_text());
    return fail(Code::not_joined, "this node is no member of a cluster yet: " + waits_for());
}

}  // namespace dynamo
