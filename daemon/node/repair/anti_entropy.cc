#include "daemon/node/repair/anti_entropy.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "daemon/node/repair/compare.h"
#include "libdynamo/base/check.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

/// Most bytes of rows with their records that one offer spans.
constexpr std::size_t max_bytes_offered = 256u << 10;
/// An offer that asks for a run is so many times as long.
constexpr std::size_t long_offer_factor = 8;
/// The longest pause that a partner can ask for.
constexpr Duration longest_rest = std::chrono::seconds(10);
constexpr Duration until_salvaged = std::chrono::milliseconds(5);

std::size_t bytes_of(const std::vector<wire::ExchangeState>& states) {
    std::size_t bytes = 0;
    for (const wire::ExchangeState& state : states) bytes += state.object.size();
    return bytes;
}

constexpr Duration until_sure = std::chrono::milliseconds(50);

/// Levels that one offer goes down in a tree, and the most nodes that it contains.
constexpr unsigned levels_at_once = 4;
constexpr std::size_t max_nodes_offered = 2048;
/// Up to this many equal leaves between two differing ones are read as well: this costs less than
/// another offer and its reply. They have 2 to 8 records each.
constexpr std::uint32_t leaves_read_over = 8;

}  // namespace

AntiEntropy::AntiEntropy(NodeRuntime& runtime, LocalStores& stores,
                         FailureDetector& failure_detector, Progress& progress, Jobs& jobs,
                         Transfer& transfer)
    : runtime_(runtime),
      stores_(stores),
      failure_detector_(failure_detector),
      jobs_(jobs),
      transfer_(transfer),
      progress_(progress),
      rebuilds_(runtime, stores, failure_detector, progress, transfer),
      next_turn_(runtime.now.instant) {}

// ----------------------------------------------------------- a comparison, as the node that offers

void AntiEntropy::start(const Turn& turn) {
    DYN_CHECK(!pass_ && turn.partner != runtime_.self());
    // Until the engine's note is erased, it would not tell of more damage.
    if (stores_.of(turn.partition).storage().salvaged().contains(Table::objects(turn.partition))) {
        next_turn_ = transfers_rest_until_ = runtime_.now.instant + until_salvaged;
        return jobs_.rest_until(next_turn_);
    }
    pass_ = Pass{turn};
    const KeyScope* keys = jobs_.keys_of(turn.job);
    const bool moves = turn.purpose == Purpose::gain || turn.purpose == Purpose::leave;
    if (const auto mark = rebuilds_.mark(turn.partition); mark && !moves && !keys) {
        pass_->rebuilds = true;
        std::tie(pass_->began, pass_->first) =
            progress_.resume(turn.partition, turn.partner, *mark);
        return offer();
    }
    pass_->began = progress_.begin();
    if (keys) {
        pass_->first = pass_->reached = keys->reached(turn.partition, turn.partner);
        pass_->ranges = keys->rows_in(turn.partition);
        if (!pass_->ranges.empty()) return next_range() ? offer() : finish_pass();
    }
    const Tree* tree = stores_.of(turn.partition).trees().want(turn.partition);
    if (tree && !is_scrub(turn)) begin_with(*tree);
    offer();
}

bool AntiEntropy::is_scrub(const Turn& turn) {
    auto* pair = progress_.find(turn.partition, turn.partner);
    if (turn.purpose != Purpose::regular || !pair) return false;
    // Starts at a random count, so that after a start not all comparisons read all records.
    if (!pair->turns) pair->turns = runtime_.random.below(runtime_.options.scrub_every);
    return ++*pair->turns % runtime_.options.scrub_every == 0;
}

void AntiEntropy::go_on(Duration partner_asks) {
    const Instant now = runtime_.now.instant;
    pass_->rests_until = std::max(runtime_.throttle.ready(BackgroundThrottle::Kind::exchange, now),
                                  now + std::min(partner_asks, longest_rest));
    if (pass_->purpose == Purpose::job) {
        const Instant job_rests = jobs_.rests_until(pass_->job);
        if (!jobs_.may_go_on(pass_->job) || (job_rests > now && job_rests >= next_turn_))
            return put_off_pass();
        pass_->rests_until = std::max(pass_->rests_until, job_rests);
    }
    pass_->resting = pass_->rests_until > now;
    if (!pass_->resting) offer();
}

void AntiEntropy::offer() {
    const Tree* tree = pass_->nodes.empty()
                           ? nullptr
                           : stores_.of(pass_->partition).trees().want(pass_->partition);
    if (tree && pass_->level <= tree->depth()) return offer_nodes(*tree);
    pass_->nodes.clear();
    offer_stretch();
}

void AntiEntropy::offer_stretch() {
    auto offer = make_offer();
    if (!offer) {
        runtime_.log(Severity::error, "partition " + std::to_string(pass_->partition) +
                                          " cannot be read: " + offer.error().message);
        abandon_pass();
        return;
    }
    pass_->id = offer->id = runtime_.next_id();
    pass_->last = offer->last;
    pass_->sent = runtime_.now.instant;
    pass_->rows.clear();
    for (const wire::ExchangeItem& item : offer->items) pass_->rows.push_back(item.row);
    runtime_.counters.add("exchange.offers");
    runtime_.send(pass_->partner, std::move(*offer));
}

Result<wire::ExchangeOffer> AntiEntropy::make_offer() {
    wire::ExchangeOffer offer;
    offer.partition = pass_->partition;
    offer.first = pass_->first;
    offer.hands_over = hands_over();
    offer.wants_run =
        (pass_->rebuilds || pass_->purpose == Purpose::gain) && runtime_.throttle.is_unlimited();
    const std::size_t factor = offer.wants_run ? long_offer_factor : 1;
    const WallMs expired_by = runtime_.expired_by();
    std::size_t rows = 0;
    std::size_t bytes = 0;
    const auto visit = [&](BytesView row, BytesView record) {
        if (!pass_->end.empty() && row >= pass_->end) return false;
        bytes += row.size() + record.size();
        if (rows++ > 0 && (offer.items.size() == factor * runtime_.options.exchange_rows ||
                           bytes > factor * max_bytes_offered)) {
            offer.last = row;
            return false;
        }
        auto digest = exchange_digest(runtime_, row, record, expired_by);
        if (!digest) return true;
        offer.items.push_back({Bytes(row), std::move(*digest)});
        if (offer.items.back().digest.empty() || is_partial(record))
            stores_.of(offer.partition).note_damage({offer.partition, {}, Bytes(row)});
        return true;
    };
    const auto scanned =
        stores_.of(offer.partition).scan_objects(offer.partition, offer.first, visit);
    runtime_.throttle.spend(BackgroundThrottle::Kind::exchange, offer.items.size(), bytes,
                            runtime_.now.instant);
    if (!scanned) return std::unexpected(scanned.error());
    if (offer.last.empty()) offer.last = pass_->end;
    return offer;
}

void AntiEntropy::on(const NodeId& from, wire::ExchangeReply reply) {
    if (!pass_ || pass_->resting || !pass_->nodes.empty() || pass_->id != reply.id ||
        pass_->partner != from)
        return;
    if (!belongs(reply) || (reply.checksum != 0 && reply.checksum != checksum_of(reply.states))) {
        runtime_.counters.add("exchange.odd");
        return;
    }
    const bool has_no_room = reply.status == wire::PeerStatusCode::full && hands_over();
    if (reply.status == wire::PeerStatusCode::not_owner ||
        reply.status == wire::PeerStatusCode::behind ||
        reply.status == wire::PeerStatusCode::storage || has_no_room) {
        abandon_pass();
        return;
    }
    // The partner was restored from a backup: its data is outdated.
    if (reply.fence + 1 < runtime_.fence.number()) {
        abandon_pass();
        return;
    }
    runtime_.losses.merge({pass_->partition, reply.lost_ms});
    if (KeyScope* keys = jobs_.keys_of(pass_->job)) take(*keys, reply);
    // A partition that is handed over is not changed here: all new owners should get the same
    // state.
    const auto merged = hands_over() ? Result<bool>(true) : merge(reply.states, reply.fence);
    if (!merged) {
        runtime_.log(Severity::error, "a state cannot be stored: " + merged.error().message);
        abandon_pass();
        return;
    }
    if (!*merged) {
        runtime_.counters.add("exchange.odd");
        return;
    }
    const auto given = give(reply.want);
    if (!given) {
        runtime_.log(Severity::error, "a state cannot be sent: " + given.error().message);
        abandon_pass();
        return;
    }
    const std::size_t different = reply.states.size() + reply.want.size();
    pass_->differences += different;
    if (pass_->purpose == Purpose::job)
        jobs_.moved(pass_->job, different, *given + bytes_of(reply.states));
    pass_->resent = false;
    if (reply.status == wire::PeerStatusCode::not_ready) pass_->complete = false;
    const Bytes& next = reply.resume.empty() ? pass_->last : reply.resume;
    if (!next.empty() && next != pass_->end) {
        pass_->first = next;
    } else if (!next_range()) {
        finish_pass();
        return;
    }
    go_on(Duration(
        static_cast<Duration::rep>(std::min<std::uint64_t>(reply.rest_us, longest_rest.count()))));
}

void AntiEntropy::take(KeyScope& keys, wire::ExchangeReply& reply) {
    keys.take(reply);
    if (!keys.dry_run()) return;
    std::size_t bytes = bytes_of(reply.states);
    for (const Bytes& row : reply.want)
        bytes += stores_.of(pass_->partition)
                     .read_bytes({pass_->partition, {}, row})
                     .value_or(Bytes{})
                     .size();
    jobs_.moved(pass_->job, reply.states.size() + reply.want.size(), bytes);
    reply.states.clear();
    reply.want.clear();
}

bool AntiEntropy::next_range() {
    while (!pass_->ranges.empty()) {
        RowRange range = std::move(pass_->ranges.back());
        pass_->ranges.pop_back();
        if (!range.last.empty() && range.last <= pass_->reached) continue;
        pass_->first = std::max(range.first, pass_->reached);
        pass_->end = std::move(range.last);
        return true;
    }
    return false;
}

/// Returns whether the reply covers only the stretch that was offered.
bool AntiEntropy::belongs(const wire::ExchangeReply& reply) const {
    const auto within = [&](BytesView row) {
        return row >= pass_->first && (pass_->last.empty() || row < pass_->last);
    };
    if (!reply.resume.empty() && (!within(reply.resume) || reply.resume == pass_->first))
        return false;
    return std::ranges::all_of(
               reply.want,
               [&](const Bytes& row) { return std::ranges::binary_search(pass_->rows, row); }) &&
           std::ranges::all_of(reply.states, [&](const wire::ExchangeState& state) {
               const RecordLocation slot = RecordLocation::of(runtime_.routes, state.key);
               return !state.key.empty() && slot.partition == pass_->partition && within(slot.row);
           });
}

/// Returns false if one of the states is invalid; then none is merged.
Result<bool> AntiEntropy::merge(const std::vector<wire::ExchangeState>& states,
                                std::uint64_t stamp) {
    DYN_CHECK(!hands_over());
    std::vector<Object> objects;
    for (const wire::ExchangeState& state : states) {
        auto object = wire::decode_object(state.object, state.calls);
        if (!object) return false;
        objects.push_back(std::move(*object));
    }
    runtime_.throttle.spend(BackgroundThrottle::Kind::exchange, states.size(), bytes_of(states),
                            runtime_.now.instant);
    for (std::size_t i = 0; i < states.size(); ++i) {
        const auto merged = stores_.of(pass_->partition)
                                .merge_in(RecordLocation::of(runtime_.routes, states[i].key),
                                          objects[i], states[i].object, stamp);
        if (!merged) return std::unexpected(merged.error());
        if (*merged) runtime_.counters.add("exchange.states_taken");
    }
    return true;
}

/// An owner skips a record that became unreadable after the offer: another owner will send it. A
/// node that hands the partition over may have the only copy. It sends what is left of a damaged
/// record, and fails if the record may become readable later.
Result<StoredState> AntiEntropy::to_be_given(const RecordLocation& slot) {
    if (!hands_over()) return stores_.of(slot.partition).read_state(slot).value_or(StoredState{});
    const auto record = stores_.of(slot.partition).read(slot);
    if (!record && record.error().code == Code::corrupt) return StoredState{};
    if (!record) return std::unexpected(record.error());
    return StoredState::of((*record)->object);
}

Result<std::size_t> AntiEntropy::give(const std::vector<Bytes>& rows) {
    std::size_t bytes = 0;
    for (const Bytes& row : rows) {
        const RecordLocation slot{pass_->partition, {}, row};
        auto object = to_be_given(slot);
        if (!object) return std::unexpected(object.error());
        if (object->size == 0) continue;
        bytes += object->size;
        runtime_.throttle.spend(BackgroundThrottle::Kind::exchange, 1, object->size,
                                runtime_.now.instant);
        const std::uint64_t id = hands_over() ? runtime_.next_id() : 0;
        if (id != 0) pass_->unconfirmed.insert(id);
        Bytes calls(object->calls());
        runtime_.send(pass_->partner, wire::WriteRequest{id,
                                                         {},
                                                         Bytes(slot.key()),
                                                         std::move(*object).take(),
                                                         runtime_.fence.number(),
                                                         true,
                                                         std::move(calls)});
        runtime_.counters.add("exchange.states_given");
    }
    return bytes;
}

void AntiEntropy::on(const NodeId& from, const wire::WriteReply& reply) {
    if (!pass_ || pass_->partner != from || pass_->unconfirmed.erase(reply.id) == 0) return;
    if (reply.status != wire::PeerStatusCode::ok) return abandon_pass();
    pass_->sent = runtime_.now.instant;
    if (pass_->all_compared && pass_->unconfirmed.empty()) finish_pass();
}

void AntiEntropy::finish_pass() {
    if (!pass_->unconfirmed.empty()) {
        DYN_CHECK(hands_over());
        pass_->all_compared = true;
        pass_->sent = runtime_.now.instant;
        return;
    }
    ++passes_;
    const Pass pass = std::move(*pass_);
    pass_.reset();
    if (KeyScope* keys = jobs_.keys_of(pass.job))
        keys->compared(pass.partition, pass.partner);
    else if (pass.purpose == Purpose::leave)
        progress_.handed_over(pass.partition, pass.partner, pass.began);
    else
        progress_.compared(pass.partition, pass.partner, pass.began, pass.complete,
                           pass.differences);
    rebuilds_.compared(pass.partition);
    jobs_.compared(pass.partition);
    transfer_.compared(pass.partition);
    const Instant now = runtime_.now.instant;
    const Instant ready = runtime_.throttle.ready(BackgroundThrottle::Kind::exchange, now);
    if (pass.purpose == Purpose::gain || pass.purpose == Purpose::leave) {
        if (pass.purpose == Purpose::gain && !pass.complete) transfer_.failed(pass);
        transfers_rest_until_ = ready;
        return;
    }
    if (pass.purpose == Purpose::regular) next_turn_ = now + between_turns();
    // Rebuilding waits only for the rate limit.
    if (rebuilds_.empty()) return;
    if (ready > now)
        next_turn_ = ready;
    else if (const auto turn = rebuilds_.next())
        start(*turn);
}

void AntiEntropy::abandon_pass() {
    DYN_CHECK(pass_.has_value());
    runtime_.counters.add("exchange.abandoned");
    const Pass pass = std::move(*pass_);
    pass_.reset();
    if (pass.rebuilds) {
        progress_.abandoned(pass.partition, pass.partner, pass.began,
                            pass.complete ? pass.first : Bytes{});
        rebuilds_.put_off(pass.partition);
    }
    if (pass.purpose == Purpose::regular)
        next_turn_ = runtime_.now.instant + between_turns();
    else if (pass.purpose == Purpose::job)
        jobs_.failed(pass.job, pass.partition);
    else
        transfer_.failed(pass);
}

void AntiEntropy::put_off_pass() {
    DYN_CHECK(pass_ && pass_->purpose == Purpose::job);
    runtime_.counters.add("exchange.put_off");
    if (KeyScope* keys = jobs_.keys_of(pass_->job))
        keys->put_off(pass_->partition, pass_->partner, pass_->first);
    pass_.reset();
}

// --------------------------------------------------- a comparison, as the node that gets the offer

wire::PeerStatusCode AntiEntropy::takes_part(const NodeId& from, std::uint64_t ring,
                                             std::uint16_t partition) const {
    // A node that gains or hands over the partition relies on this: the node that answers knows the
    // ring of the request, and has accepted no write under an older one since.
    const auto standing = runtime_.routes.standing(ring, partition);
    if (standing == Routes::RingComparison::behind) return wire::PeerStatusCode::behind;
    // A node that is in no list any more may still hand over its data.
    if (!runtime_.routes.find(from) || standing == Routes::RingComparison::newer ||
        !runtime_.routes.serves(runtime_.self(), partition))
        return wire::PeerStatusCode::not_owner;
    return wire::PeerStatusCode::ok;
}

void AntiEntropy::on(const NodeId& from, std::uint64_t ring, const wire::ExchangeOffer& offer) {
    if (!is_sound(offer)) {
        runtime_.counters.add("exchange.odd");
        return;
    }
    wire::ExchangeReply reply;
    reply.id = offer.id;
    reply.fence = runtime_.fence.number();
    reply.status = takes_part(from, ring, offer.partition);
    if (reply.status != wire::PeerStatusCode::ok) {
        // The reply below carries the status.
    } else if (rebuilds_.notes_unread() || !runtime_.may(CopyUse::be_source)) {
        // It is unknown whether this copy counts. That ends soon, and must not be taken for a loss.
        reply.status = wire::PeerStatusCode::storage;
    } else if (offer.hands_over && runtime_.load.refuse_writes) {
        // This holds while a copy is being rebuilt here too: nothing is stored, so the sender must
        // not drop anything.
        reply.status = wire::PeerStatusCode::full;
    } else if (const auto compared = compare(runtime_, stores_.of(offer.partition), offer, reply);
               !compared) {
        runtime_.log(Severity::error, "partition " + std::to_string(offer.partition) +
                                          " cannot be read: " + compared.error().message);
        reply = {offer.id, wire::PeerStatusCode::storage, {}, {}, {}, 0, 0};
    } else if (!stores_.of(offer.partition).may(CopyUse::be_source, offer.partition)) {
        reply.status = wire::PeerStatusCode::not_ready;
    }
    reply.lost_ms = runtime_.losses.since(offer.partition);
    runtime_.counters.add("exchange.states_given", reply.states.size());
    const Duration rest =
        runtime_.throttle.owed(BackgroundThrottle::Kind::exchange, runtime_.now.instant);
    reply.rest_us = static_cast<std::uint64_t>(rest.count());
    runtime_.send(from, std::move(reply));
}

// ------------------------------------------------------------------------------------------- turns

// Decides which partition is compared with which owner next, and when.

// ------------------------------------------------------------------------------ following the ring

Result<void> AntiEntropy::on_ring(RingAdoption came) {
    pass_.reset();
    progress_.on_ring();
    auto followed = rebuilds_.on_ring(came);
    begin_round();
    return followed;
}

void AntiEntropy::begin_round() {
    const auto& owned = runtime_.routes.served_by(runtime_.self());
    turn_ = runtime_.random.below(std::max<std::size_t>(1, owned.size()));
    turn_owner_ = 0;
    next_turn_ = runtime_.now.instant;
    if (rebuilds_.empty()) next_turn_ += between_turns();
}

void AntiEntropy::on_lists() {
    progress_.on_ring();
    rebuilds_.on_lists();
    // Partitions that are not served any more accept no data; they are handed over unchanged.
    if (pass_ && !runtime_.routes.serves(runtime_.self(), pass_->partition) && !hands_over())
        pass_.reset();
}

void AntiEntropy::on_ring() {
    if (const auto lacking = transfer_.take_lacking(); !lacking.empty())
        runtime_.report(rebuild(lacking, OwnCopy::kept));
}

Result<void> AntiEntropy::rebuild(const std::set<std::uint16_t>& partitions, OwnCopy own) {
    if (own == OwnCopy::lost && pass_ && partitions.contains(pass_->partition)) pass_.reset();
    next_turn_ = runtime_.now.instant;
    return rebuilds_.begin(partitions, own);
}

void AntiEntropy::rolled_back() {
    pass_.reset();
    next_turn_ = runtime_.now.instant + runtime_.options.exchange_interval;
    progress_.rolled_back();
    rebuilds_.rolled_back();
}

Result<void> AntiEntropy::given_up() {
    pass_.reset();
    next_turn_ = runtime_.now.instant;
    progress_.given_up();
    return rebuilds_.given_up();
}

// ------------------------------------------------------------------------------------ the schedule

Duration AntiEntropy::between_turns() const {
    const std::size_t pairs = progress_.entries().size();
    if (pairs == 0) return runtime_.options.exchange_interval;
    const auto turns = static_cast<Duration::rep>(2 * pairs);
    return std::min(
        runtime_.options.exchange_interval,
        std::max<Duration>(runtime_.options.exchange_pass / turns, std::chrono::milliseconds(1)));
}

void AntiEntropy::tick() {
    if (rebuilds_.tick()) begin_round();
    if (pass_ && pass_->resting) {
        if (runtime_.now.instant >= pass_->rests_until) go_on(Duration{0});
        return;
    }
    if (pass_) {
        if (runtime_.now.instant < pass_->sent + runtime_.options.replica_timeout) return;
        if (!std::exchange(pass_->resent, true) && !pass_->all_compared) {
            offer();
            return;
        }
        failure_detector_.silent_since(pass_->partner, pass_->sent);
        abandon_pass();
    }
    const Instant now = runtime_.now.instant;
    if (now < next_start()) return;
    const auto put_off = [&](Instant then) {
        next_turn_ = std::max(next_turn_, then);
        transfers_rest_until_ = std::max(transfers_rest_until_, then);
        jobs_.rest_until(then);
    };
    if (runtime_.fence.unsure())  // nothing could be stored yet; one answer of a member ends this
        return put_off(now + until_sure);
    const Instant ready = runtime_.throttle.ready(BackgroundThrottle::Kind::exchange, now);
    if (ready > now) return put_off(ready);
    if (!runtime_.may(CopyUse::store)) return put_off(now + between_turns());
    if (runtime_.load.refuse_writes) {  // only handing over continues
        next_turn_ = std::max(next_turn_, now + between_turns());
        jobs_.rest_until(now + between_turns());
    }
    // A regular comparison that is due comes first, so that jobs and transfers cannot delay them.
    std::optional<Turn> turn;
    if (now >= next_regular()) {
        next_turn_ = now + between_turns();
        turn = rebuilds_.next();
        if (!turn) turn = next_in_turn();
    }
    if (!turn && now >= transfers_rest_until_) turn = transfer_.next();
    if (!turn) turn = jobs_.next();
    if (!turn && now >= transfers_rest_until_) turn = progress_.take_wanted();
    if (turn) start(*turn);
}

Instant AntiEntropy::next_regular() const {
    // Without the notes nothing is known about the copies here.
    const bool none = progress_.entries().empty() || rebuilds_.notes_unread();
    return none ? Instant::max() : next_turn_;
}

Instant AntiEntropy::next_start() const {
    const Instant ready = progress_.has_wanted() ? runtime_.now.instant : transfer_.ready_at();
    return std::min({std::max(ready, transfers_rest_until_), next_regular(), jobs_.ready_at()});
}

Instant AntiEntropy::wake_at() const {
    if (pass_ && pass_->resting) return pass_->rests_until;
    if (pass_) return pass_->sent + runtime_.options.replica_timeout;
    return std::min(next_start(), rebuilds_.wake_at());
}

std::optional<Turn> AntiEntropy::next_in_turn() {
    const auto& owned = runtime_.routes.served_by(runtime_.self());
    for (std::size_t looked = 0; !owned.empty() && looked <= owned.size();) {
        const std::uint16_t partition = owned[turn_ % owned.size()];
        const auto owners = runtime_.routes.serving(partition);
        if (turn_owner_ >= owners.size()) {
            turn_owner_ = 0;
            ++turn_;
            ++looked;
            continue;
        }
        const NodeId& owner = owners[turn_owner_++];
        if (owner != runtime_.self() && failure_detector_.healthy(owner))
            return Turn{partition, owner};
    }
    return std::nullopt;
}

// ------------------------------------------------------------------------------------------- trees

// Compares Merkle trees from the top down: the first half of anti-entropy (paper section 4.7).

void AntiEntropy::begin_with(const Tree& tree) {
    pass_->level = std::min(levels_at_once, tree.depth());
    for (std::uint32_t node = 0; node < std::uint32_t{1} << pass_->level; ++node)
        pass_->nodes.push_back(node);
}

void AntiEntropy::offer_nodes(const Tree& tree) {
    wire::TreeOffer offer;
    pass_->id = offer.id = runtime_.next_id();
    pass_->sent = runtime_.now.instant;
    offer.partition = pass_->partition;
    offer.depth = static_cast<std::uint8_t>(tree.depth());
    offer.level = static_cast<std::uint8_t>(pass_->level);
    offer.nodes = pass_->nodes;
    for (const std::uint32_t node : pass_->nodes)
        append_sum(offer.sums, tree.node(pass_->level, node));
    runtime_.counters.add("exchange.tree_offers");
    runtime_.send(pass_->partner, std::move(offer));
}

void AntiEntropy::on(const NodeId& from, const wire::TreeReply& reply) {
    if (!pass_ || pass_->id != reply.id || pass_->partner != from || pass_->nodes.empty()) return;
    if (reply.status == wire::PeerStatusCode::not_owner ||
        reply.status == wire::PeerStatusCode::behind)
        return abandon_pass();
    if (!std::ranges::includes(pass_->nodes, reply.nodes)) {
        runtime_.counters.add("exchange.odd");
        return;
    }
    pass_->resent = false;
    const Tree* tree = stores_.of(pass_->partition).trees().want(pass_->partition);
    if (!tree || reply.status != wire::PeerStatusCode::ok) return compare_all_rows();
    runtime_.losses.merge({pass_->partition, reply.lost_ms});
    if (reply.nodes.empty()) return finish_pass();
    descend(*tree, reply);
}

void AntiEntropy::descend(const Tree& tree, const wire::TreeReply& reply) {
    const unsigned deepest = std::min<unsigned>(tree.depth(), reply.depth);
    if (pass_->level >= deepest) return compare_rows_under(tree, reply.nodes);
    const unsigned level = std::min(pass_->level + levels_at_once, deepest);
    const unsigned deeper = level - pass_->level;
    // With this many nodes, comparing them costs as much as comparing rows.
    if (reply.nodes.size() << deeper > max_nodes_offered)
        return compare_rows_under(tree, reply.nodes);
    pass_->level = level;
    pass_->nodes.clear();
    for (const std::uint32_t node : reply.nodes)
        for (std::uint32_t child = 0; child < std::uint32_t{1} << deeper; ++child)
            pass_->nodes.push_back(node << deeper | child);
    offer();
}

void AntiEntropy::compare_rows_under(const Tree& tree, const std::vector<std::uint32_t>& nodes) {
    runtime_.counters.add("exchange.nodes_different", nodes.size());
    const unsigned bits = stores_.of(pass_->partition).trees().partition_bits();
    // The tree may have been replaced since the offer, and be less deep.
    const unsigned below = std::max(tree.depth(), pass_->level) - pass_->level;
    const std::uint32_t nodes_read_over = leaves_read_over >> below;
    std::uint32_t next = 0;
    for (const std::uint32_t node : nodes) {
        RowRange range = rows_under(bits, pass_->partition, pass_->level, node);
        if (!pass_->ranges.empty() && node - next <= nodes_read_over)
            pass_->ranges.back().last = range.last;
        else
            pass_->ranges.push_back(std::move(range));
        next = node + 1;
    }
    std::ranges::reverse(pass_->ranges);
    pass_->nodes.clear();
    next_range() ? offer() : finish_pass();
}

void AntiEntropy::compare_all_rows() {
    pass_->nodes.clear();
    offer();
}

void AntiEntropy::on(const NodeId& from, std::uint64_t ring, const wire::TreeOffer& offer) {
    if (!is_sound(offer)) {
        runtime_.counters.add("exchange.odd");
        return;
    }
    wire::TreeReply reply;
    reply.id = offer.id;
    reply.lost_ms = runtime_.losses.since(offer.partition);
    const Tree* tree = nullptr;
    reply.status = takes_part(from, ring, offer.partition);
    // The other end then offers rows, and the reply to those says why.
    if (reply.status == wire::PeerStatusCode::ok &&
        stores_.of(offer.partition).may(CopyUse::be_source, offer.partition))
        tree = stores_.of(offer.partition).trees().want(offer.partition);
    if (tree && offer.level <= tree->depth()) {
        reply.depth = static_cast<std::uint8_t>(tree->depth());
        reply.nodes = different_nodes(*tree, offer);
    } else if (reply.status == wire::PeerStatusCode::ok) {
        reply.status = wire::PeerStatusCode::not_ready;
    }
    runtime_.send(from, std::move(reply));
}

}  // namespace dynamo
