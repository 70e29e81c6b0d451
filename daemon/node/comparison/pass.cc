#include "daemon/node/comparison/pass.h"

#include <algorithm>
#include <utility>

#include "daemon/node/comparison/compare.h"
#include "daemon/node/runs/gaps.h"
#include "libdynamo/base/check.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

/// Most bytes of rows with their records that one offer spans.
constexpr std::size_t max_bytes_offered = 256u << 10;
/// An offer that asks for a run is so many times as long.
constexpr std::size_t long_offer_factor = 8;
/// Levels that one offer goes down in a tree, and the most nodes that it contains.
constexpr unsigned levels_at_once = 4;
constexpr std::size_t max_nodes_offered = 2048;
/// Up to this many equal leaves between two differing ones are read as well: this costs less than
/// another offer and its reply. They have 2 to 8 records each.
constexpr std::uint32_t leaves_read_over = 8;
constexpr Duration min_tree_pause = std::chrono::milliseconds(5);
constexpr Duration max_tree_pause = std::chrono::seconds(1);

BackgroundThrottle::Kind kind_of(const NodeRuntime& runtime, const Turn& turn) {
    // The limit of moves does not hold for a copy that this node has lost.
    const bool moves =
        turn.is_move() || runtime.catching_up.contains(turn.partition) ||
        (turn.purpose != Purpose::rebuild && moves_records(runtime, turn.partition, turn.partner));
    return moves ? BackgroundThrottle::Kind::moves : BackgroundThrottle::Kind::exchange;
}

std::size_t bytes_of(const std::vector<wire::ExchangeState>& states) {
    std::size_t bytes = 0;
    for (const wire::ExchangeState& state : states) bytes += state.object.size();
    return bytes;
}

std::vector<RecordLocation> locations_of(const Routes& routes,
                                         const std::vector<wire::ExchangeState>& states) {
    std::vector<RecordLocation> slots;
    slots.reserve(states.size());
    for (const wire::ExchangeState& state : states)
        slots.push_back(RecordLocation::of(routes, state.key));
    return slots;
}

}  // namespace

Pass::Pass(NodeRuntime& runtime, LocalStore& store, Jobs& jobs, Turn turn, Progress::Mark began)
    : runtime_(runtime),
      store_(store),
      jobs_(jobs),
      turn_(std::move(turn)),
      began_(began),
      kind_(kind_of(runtime, turn_)) {
    DYN_CHECK(turn_.partner != runtime_.self());
}

void Pass::rebuild_from(Bytes first) {
    rebuilds_ = true;
    first_ = std::move(first);
    if (!first_.empty()) began_ms_ = 0;
}

void Pass::limit_to(const KeyScope& keys) {
    first_ = reached_ = keys.reached(turn_.partition, turn_.partner);
    ranges_ = keys.rows_in(turn_.partition);
    is_of_single_keys_ = !ranges_.empty();
    if (is_of_single_keys_)
        next_range();
    else
        use_tree();
}

void Pass::use_tree() {
    const Tree* const tree = store_.trees().want(turn_.partition);
    awaits_own_tree_ = waits_for_trees() && store_.trees().is_building(turn_.partition);
    if (tree == nullptr) return;
    // An empty copy lacks whatever the partner has, so the root says all.
    level_ =
        store_.trees().records(turn_.partition) == 0 ? 0 : std::min(levels_at_once, tree->depth());
    for (std::uint32_t node = 0; node < std::uint32_t{1} << level_; ++node) nodes_.push_back(node);
}

bool Pass::look_for_tree() {
    if (awaits_own_tree_) use_tree();
    return !awaits_own_tree_;
}

/// The pause grows, so a small tree delays the job little and a large one costs few messages.
Instant Pass::next_look_for_tree() const {
    const Instant now = runtime_.now.instant;
    return now + std::clamp((now - began_at_) / 4, min_tree_pause, max_tree_pause);
}

void Pass::offer() {
    DYN_CHECK(state_ == State::ready || state_ == State::waiting);
    is_resent_ = state_ == State::waiting;
    state_ = State::waiting;
    id_ = runtime_.next_id();
    offered_ = sent_ = runtime_.now.instant;
    const Tree* tree = nodes_.empty() ? nullptr : store_.trees().want(turn_.partition);
    if (tree && level_ <= tree->depth()) return offer_nodes(*tree);
    nodes_.clear();
    offer_stretch();
}

bool Pass::offer_again() {
    if (state_ != State::waiting || is_resent_) {
        state_ = State::abandoned;
        return false;
    }
    offer();
    return true;
}

/// An offer only asks, so it promises nothing. While a copy is filled, each would otherwise wait
/// for the sync of the last run.
void Pass::send(wire::PeerMessage offer) {
    runtime_.send(turn_.partner, std::move(offer),
                  fills_copy() || store_.is_durable(turn_.partition));
}

void Pass::abandon(const std::string& what, const Error& error) {
    runtime_.log(Severity::error, what + ": " + error.message);
    state_ = State::abandoned;
}

// ------------------------------------------------------------------------------------------- trees

void Pass::offer_nodes(const Tree& tree) {
    wire::TreeOffer offer;
    offer.id = id_;
    offer.partition = turn_.partition;
    offer.depth = static_cast<std::uint8_t>(tree.depth());
    offer.level = static_cast<std::uint8_t>(level_);
    offer.nodes = nodes_;
    for (const std::uint32_t node : nodes_) append_sum(offer.sums, tree.node(level_, node));
    runtime_.counters.add("exchange.tree_offers");
    send(std::move(offer));
}

void Pass::on(const wire::TreeReply& reply) {
    if (nodes_.empty()) return;
    if (reply.status == wire::PeerStatusCode::not_owner ||
        reply.status == wire::PeerStatusCode::behind) {
        state_ = State::abandoned;
        return;
    }
    if (!std::ranges::includes(nodes_, reply.nodes)) return runtime_.counters.add("exchange.odd");
    state_ = State::ready;
    const Tree* tree = store_.trees().want(turn_.partition);
    if (tree && reply.is_building && waits_for_trees()) return;
    // Then all rows are compared.
    if (!tree || reply.status != wire::PeerStatusCode::ok) return nodes_.clear();
    runtime_.losses.merge({turn_.partition, reply.lost_ms});
    if (reply.nodes.empty())
        state_ = State::complete;
    else
        descend(*tree, reply);
}

void Pass::descend(const Tree& tree, const wire::TreeReply& reply) {
    const unsigned deepest = std::min<unsigned>(tree.depth(), reply.depth);
    if (level_ == 0 || level_ >= deepest) return compare_rows_under(tree, reply.nodes);
    const unsigned level = std::min(level_ + levels_at_once, deepest);
    const unsigned deeper = level - level_;
    // With this many nodes, comparing them costs as much as comparing rows.
    if (reply.nodes.size() << deeper > max_nodes_offered)
        return compare_rows_under(tree, reply.nodes);
    level_ = level;
    nodes_.clear();
    for (const std::uint32_t node : reply.nodes)
        for (std::uint32_t child = 0; child < std::uint32_t{1} << deeper; ++child)
            nodes_.push_back(node << deeper | child);
}

void Pass::compare_rows_under(const Tree& tree, const std::vector<std::uint32_t>& nodes) {
    runtime_.counters.add("exchange.nodes_different", nodes.size());
    const unsigned bits = store_.trees().partition_bits();
    // The tree may have been replaced since the offer, and be less deep.
    const unsigned below = std::max(tree.depth(), level_) - level_;
    const std::uint32_t nodes_read_over = leaves_read_over >> below;
    std::uint32_t next = 0;
    for (const std::uint32_t node : nodes) {
        RowRange range = rows_under(bits, turn_.partition, level_, node);
        if (!ranges_.empty() && node - next <= nodes_read_over)
            ranges_.back().last = range.last;
        else
            ranges_.push_back(std::move(range));
        next = node + 1;
    }
    std::ranges::reverse(ranges_);
    nodes_.clear();
    next_range();
}

// -------------------------------------------------------------------------------------------- rows

void Pass::next_range() {
    while (!ranges_.empty()) {
        RowRange range = std::move(ranges_.back());
        ranges_.pop_back();
        if (!range.last.empty() && range.last <= reached_) continue;
        first_ = std::max(range.first, reached_);
        end_ = std::move(range.last);
        return;
    }
    state_ = unconfirmed_.empty() ? State::complete : State::confirming;
    sent_ = runtime_.now.instant;
}

void Pass::offer_stretch() {
    auto offer = make_offer();
    if (!offer)
        return abandon("partition " + std::to_string(turn_.partition) + " cannot be read",
                       offer.error());
    offer->id = id_;
    last_ = offer->last;
    rows_.clear();
    for (const wire::ExchangeItem& item : offer->items) rows_.push_back(item.row);
    runtime_.counters.add("exchange.offers");
    send(std::move(*offer));
}

Result<wire::ExchangeOffer> Pass::make_offer() {
    wire::ExchangeOffer offer;
    offer.partition = turn_.partition;
    offer.first = first_;
    offer.hands_over = hands_over();
    offer.wants_run = fills_copy() && runtime_.throttle.is_free(kind_);
    offer.is_move = kind_ == BackgroundThrottle::Kind::moves;
    if (offer.is_move && runtime_.throttle.move_limit() != 0)
        offer.max_bytes = runtime_.throttle.burst_bytes(kind_);
    const std::size_t factor =
        offer.wants_run && runtime_.throttle.is_unlimited() ? long_offer_factor : 1;
    const WallMs expired_by = runtime_.expired_by();
    std::size_t rows = 0;
    std::size_t bytes = 0;
    const auto visit = [&](BytesView row, BytesView record) {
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
            store_.note_damage({offer.partition, {}, Bytes(row)});
        return true;
    };
    const auto scanned = store_.scan_objects(offer.partition, offer.first, end_, visit);
    runtime_.throttle.spend(kind_, offer.items.size(), bytes, runtime_.now.instant);
    if (!scanned) return std::unexpected(scanned.error());
    runtime_.throttle.charge(kind_, wire_bytes(offer), runtime_.now.instant);
    if (offer.last.empty()) offer.last = end_;
    return offer;
}

bool Pass::is_refusal(const wire::ExchangeReply& reply) const {
    // The partner was restored from a backup: its data is outdated.
    if (runtime_.fence.is_too_old(reply.fence)) return true;
    return reply.status == wire::PeerStatusCode::not_owner ||
           reply.status == wire::PeerStatusCode::behind ||
           reply.status == wire::PeerStatusCode::storage ||
           (reply.status == wire::PeerStatusCode::full && hands_over());
}

std::size_t Pass::on(wire::ExchangeReply reply) {
    if (!nodes_.empty()) return 0;
    std::vector<RecordLocation> slots = locations_of(runtime_.routes, reply.states);
    if (!belongs(reply, slots) ||
        (reply.checksum != 0 && reply.checksum != checksum_of(reply.states))) {
        runtime_.counters.add("exchange.odd");
        return 0;
    }
    if (is_refusal(reply)) {
        state_ = State::abandoned;
        return 0;
    }
    const std::size_t received = wire_bytes(reply.states);
    runtime_.losses.merge({turn_.partition, reply.lost_ms});
    if (KeyScope* keys = jobs_.keys_of(turn_.job)) {
        take(*keys, reply);
        slots = locations_of(runtime_.routes, reply.states);
    }
    // A partition that is handed over is not changed here: all new owners should get the same
    // state.
    const auto merged = hands_over() ? Result<bool>(true) : merge(reply.states, slots, reply.fence);
    if (!merged) {
        abandon("a state cannot be stored", merged.error());
        return received;
    }
    if (!*merged) {
        runtime_.counters.add("exchange.odd");
        return received;
    }
    const auto given = give(reply.want);
    if (!given) {
        abandon("a state cannot be sent", given.error());
        return received;
    }
    const std::size_t different = reply.states.size() + reply.want.size();
    differences_ += different;
    if (turn_.purpose == Purpose::job)
        jobs_.moved(turn_.job, different, *given + bytes_of(reply.states));
    if (reply.status == wire::PeerStatusCode::not_ready) is_partner_whole_ = false;
    state_ = State::ready;
    const Bytes& next = reply.resume.empty() ? last_ : reply.resume;
    if (!next.empty() && next != end_)
        first_ = next;
    else
        next_range();
    if (state_ == State::ready && kind_ == BackgroundThrottle::Kind::moves)
        runtime_.counters.add("moves.steps");
    return received + *given;
}

void Pass::take(KeyScope& keys, wire::ExchangeReply& reply) {
    keys.take(reply);
    if (!keys.dry_run()) return;
    std::size_t bytes = bytes_of(reply.states);
    for (const Bytes& row : reply.want)
        bytes += store_.read_bytes({turn_.partition, {}, row}).value_or(Bytes{}).size();
    jobs_.moved(turn_.job, reply.states.size() + reply.want.size(), bytes);
    reply.states.clear();
    reply.want.clear();
}

/// Returns whether the reply covers only the stretch that was offered.
bool Pass::belongs(const wire::ExchangeReply& reply, std::span<const RecordLocation> slots) const {
    const auto within = [&](BytesView row) {
        return row >= first_ && (last_.empty() || row < last_);
    };
    if (!reply.resume.empty() && (!within(reply.resume) || reply.resume == first_)) return false;
    return std::ranges::all_of(
               reply.want,
               [&](const Bytes& row) { return std::ranges::binary_search(rows_, row); }) &&
           std::ranges::all_of(slots, [&](const RecordLocation& slot) {
               return !slot.key().empty() && slot.partition == turn_.partition && within(slot.row);
           });
}

/// Returns false if one of the states is invalid; then none is merged.
Result<bool> Pass::merge(const std::vector<wire::ExchangeState>& states,
                         std::span<const RecordLocation> slots, std::uint64_t stamp) {
    DYN_CHECK(!hands_over() && slots.size() == states.size());
    std::vector<Object> objects;
    objects.reserve(states.size());
    for (const wire::ExchangeState& state : states) {
        auto object = wire::decode_object(state.object, state.calls);
        if (!object) return false;
        objects.push_back(std::move(*object));
    }
    runtime_.throttle.spend(kind_, states.size(), bytes_of(states), runtime_.now.instant);
    std::optional<Gaps> gaps;
    if (fills_copy()) gaps.emplace(store_, slots);
    for (std::size_t i = 0; i < states.size(); ++i) {
        const auto merged = gaps && gaps->contain(slots[i])
                                ? store_.append(slots[i], objects[i], states[i].object, stamp)
                                : store_.merge_in(slots[i], objects[i], states[i].object, stamp);
        if (!merged) return std::unexpected(merged.error());
        if (!*merged) continue;
        runtime_.counters.add("exchange.states_taken");
        if (kind_ != BackgroundThrottle::Kind::moves) continue;
        runtime_.counters.add("moves.records");
        runtime_.counters.add(
            "moves.bytes", states[i].key.size() + states[i].object.size() + states[i].calls.size());
    }
    return true;
}

/// An owner skips a record that became unreadable after the offer: another owner will send it. A
/// node that hands the partition over may have the only copy. It sends what is left of a damaged
/// record, and fails if the record may become readable later.
Result<StoredState> Pass::to_be_given(const RecordLocation& slot) {
    if (!hands_over()) return store_.read_state(slot).value_or(StoredState{});
    const auto record = store_.read(slot);
    if (!record && record.error().code == Code::corrupt) return StoredState{};
    if (!record) return std::unexpected(record.error());
    return StoredState::of((*record)->object);
}

Result<std::size_t> Pass::give(const std::vector<Bytes>& rows) {
    std::size_t bytes = 0;
    for (const Bytes& row : rows) {
        const RecordLocation slot{turn_.partition, {}, row};
        auto object = to_be_given(slot);
        if (!object) return std::unexpected(object.error());
        if (object->size == 0) continue;
        if (!store_.can_send(turn_.partner, slot, object->size + object->calls_size))
            return fail(Code::too_large, runtime_.name_of(turn_.partner) +
                                             " runs an older release; see dyn-ring check");
        bytes += object->size;
        runtime_.throttle.spend(kind_, 1, object->size, runtime_.now.instant);
        const std::uint64_t id = hands_over() ? runtime_.next_id() : 0;
        if (id != 0) unconfirmed_.insert(id);
        Bytes calls(object->calls());
        runtime_.send(turn_.partner, wire::WriteRequest{id,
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

void Pass::on(const wire::WriteReply& reply) {
    DYN_CHECK(hands_over());
    unconfirmed_.erase(reply.id);
    sent_ = runtime_.now.instant;
    if (reply.status != wire::PeerStatusCode::ok)
        state_ = State::abandoned;
    else if (state_ == State::confirming && unconfirmed_.empty())
        state_ = State::complete;
}

}  // namespace dynamo
