#include "daemon/node/comparison/compare.h"

#include <algorithm>
#include <utility>

#include "daemon/node/expiry/expired.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

/// Most states, and bytes of states, in one reply. One state always fits.
constexpr std::size_t max_states_given = 128;
constexpr std::size_t max_bytes_given = 1u << 20;
/// While there are requests: to store so many bytes takes a millisecond or two.
constexpr std::size_t max_bytes_beside_requests = 128u << 10;
/// For one offer this node reads at most so many times the rows that an offer may have, and no
/// more after so many times the bytes of a reply.
constexpr std::size_t offers_read = 4;
constexpr std::size_t replies_read = 2;
/// The same for a run, while no request would wait for it.
constexpr std::size_t run_factor = 32;
/// While few requests would, for a few milliseconds.
constexpr std::size_t short_run_factor = 4;
constexpr std::size_t max_items = 4096;
constexpr std::size_t sum_bytes = 16;

std::size_t factor_of_run(const BackgroundThrottle& throttle, BackgroundThrottle::Kind kind) {
    if (!throttle.is_free(kind)) return 1;
    return throttle.is_unlimited() ? run_factor : short_run_factor;
}

/// Returns whether a change of the ring is filling this node's copy.
bool receives_copy(const NodeRuntime& runtime, std::uint16_t partition) {
    return runtime.routes.is_being_filled(runtime.self(), partition) ||
           runtime.catching_up.contains(partition);
}

/// A copy that a change fills asks its sources itself, at the limits of both. Rows that others send
/// would pass those, unless the sender knows of the change. Somebody may wait for a single key.
bool leaves_rows_to_move(const NodeRuntime& runtime, const wire::ExchangeOffer& offer) {
    const bool is_single_key = offer.last == offer.first + '\0';
    if (offer.hands_over || is_single_key || !receives_copy(runtime, offer.partition)) return false;
    return runtime.throttle.move_limit() != 0 || runtime.catching_up.contains(offer.partition) ||
           !runtime.routes.is_owner(runtime.self(), offer.partition);
}

/// A full disk asks for nothing.
bool may_ask_for_rows(const NodeRuntime& runtime, const wire::ExchangeOffer& offer) {
    return !runtime.load.refuse_writes && !leaves_rows_to_move(runtime, offer);
}

/// Compares the rows that this node holds with those of the offer, side by side.
class Comparison {
  public:
    Comparison(NodeRuntime& runtime, LocalStore& objects, BackgroundThrottle::Kind kind,
               const wire::ExchangeOffer& offer, wire::ExchangeReply& reply)
        : runtime_(runtime),
          store_(objects),
          kind_(kind),
          offer_(offer),
          reply_(reply),
          item_(offer.items.begin()),
          factor_(offer.wants_run ? factor_of_run(runtime.throttle, kind) : 1) {}

    /// Fills in the reply, and charges what was read to the background rate.
    [[nodiscard]] Result<void> run(const NodeId& partner);

  private:
    /// Compares the next row held here. Returns false at the end of the stretch or when a bound is
    /// reached.
    bool take(BytesView row, BytesView record);
    /// All rows held here were compared: asks for the rest of the offer.
    void finish();
    [[nodiscard]] bool stop_at(BytesView row);
    [[nodiscard]] bool has_room(std::size_t bytes) const;
    void want_item();

    NodeRuntime& runtime_;
    LocalStore& store_;
    BackgroundThrottle::Kind kind_;
    const wire::ExchangeOffer& offer_;
    wire::ExchangeReply& reply_;
    std::vector<wire::ExchangeItem>::const_iterator item_;
    std::size_t factor_;
    bool may_ask_ = may_ask_for_rows(runtime_, offer_);
    std::uint64_t step_bytes_ =
        runtime_.throttle.is_idle() ? max_bytes_given : max_bytes_beside_requests;
    std::uint64_t max_bytes_ = std::min({step_bytes_, runtime_.throttle.burst_bytes(kind_),
                                         offer_.max_bytes == 0 ? UINT64_MAX : offer_.max_bytes});
    WallMs expired_by_ = runtime_.expired_by();
    std::size_t rows_ = 0;
    std::size_t bytes_ = 0;
    std::size_t bytes_read_ = 0;
};

bool Comparison::take(BytesView row, BytesView record) {
    // Also if it stops here: the next offer begins with this row.
    while (item_ != offer_.items.end() && item_->row < row) want_item();
    if (rows_++ == factor_ * offers_read * runtime_.options.exchange_rows ||
        bytes_read_ > replies_read * step_bytes_)
        return stop_at(row);
    bytes_read_ += row.size() + record.size();
    const bool offered = item_ != offer_.items.end() && item_->row == row;
    const auto object = object_bytes(row, record);
    if (!object || is_partial(record)) {
        // A node that rebuilds from here does not get everything that was here.
        reply_.status = wire::PeerStatusCode::not_ready;
        store_.note_damage({offer_.partition, {}, Bytes(row)});
    }
    if (!object) {
        runtime_.counters.add("storage.damaged_records");
        if (offered) want_item();
        return true;
    }
    const auto own = exchange_digest(runtime_, row, record, expired_by_);
    if (!own) return true;
    if (offered && item_->digest == *own) {
        ++item_;
        return true;
    }
    if (!offer_.hands_over) {
        const BytesView calls = calls_bytes(record);
        if (!has_room(object->size() + calls.size())) return stop_at(row);
        reply_.states.push_back({Bytes(row.substr(position_bytes)), Bytes(*object), Bytes(calls)});
        bytes_ += object->size() + calls.size();
    }
    if (offered) want_item();
    return true;
}

void Comparison::finish() {
    if (!reply_.resume.empty()) return;
    while (item_ != offer_.items.end()) want_item();
}

bool Comparison::stop_at(BytesView row) {
    reply_.resume = row;
    return false;
}

bool Comparison::has_room(std::size_t bytes) const {
    return reply_.states.empty() ||
           (reply_.states.size() < factor_ * max_states_given && bytes_ + bytes <= max_bytes_);
}

void Comparison::want_item() {
    // A damaged record cannot be sent.
    if (!item_->digest.empty() && may_ask_) reply_.want.push_back(item_->row);
    ++item_;
}

Result<void> Comparison::run(const NodeId& partner) {
    const auto scanned =
        store_.scan_objects(offer_.partition, offer_.first, offer_.last,
                            [this](BytesView row, BytesView record) { return take(row, record); });
    const Instant now = runtime_.now.instant;
    runtime_.throttle.spend(kind_, rows_, bytes_read_, now);
    if (!scanned) return scanned;
    // A state that large is the only one of its reply.
    if (reply_.states.size() == 1 &&
        !store_.can_send(partner, RecordLocation::of(runtime_.routes, reply_.states.front().key),
                         wire_bytes(reply_.states))) {
        reply_ = {.id = reply_.id, .status = wire::PeerStatusCode::storage, .fence = reply_.fence};
        return {};
    }
    finish();
    reply_.checksum = dynamo::checksum_of(reply_.states);
    runtime_.throttle.moved(kind_, wire_bytes(reply_.states), now);
    return {};
}

/// The offer must be valid and no deeper than `tree`.
std::vector<std::uint32_t> different_nodes(const Tree& tree, const wire::TreeOffer& offer) {
    std::vector<std::uint32_t> different;
    Bytes own;
    for (std::size_t i = 0; i < offer.nodes.size(); ++i) {
        own.clear();
        append_sum(own, tree.node(offer.level, offer.nodes[i]));
        if (BytesView(offer.sums).substr(i * sum_bytes, sum_bytes) != own)
            different.push_back(offer.nodes[i]);
    }
    return different;
}

/// Returns ok if an offer for the partition is answered, otherwise the reason why not.
wire::PeerStatusCode takes_part(const NodeRuntime& runtime, const Offerer& from,
                                std::uint16_t partition) {
    // A node that gains or hands over the partition relies on this: the node that answers knows the
    // ring of the request, and has accepted no write under an older one since.
    const auto standing = runtime.routes.standing(from.ring, partition);
    if (standing == Routes::RingComparison::behind) return wire::PeerStatusCode::behind;
    // A node that is in no list any more may still hand over its data.
    if (!runtime.routes.find(from.node) || standing == Routes::RingComparison::newer ||
        !runtime.routes.serves(runtime.self(), partition))
        return wire::PeerStatusCode::not_owner;
    return wire::PeerStatusCode::ok;
}

}  // namespace

std::optional<Bytes> exchange_digest(const NodeRuntime& runtime, BytesView row, BytesView record,
                                     WallMs by) {
    const auto encoded = object_bytes(row, record);
    if (!encoded) return Bytes{};
    if (by == 0 || !wire::has_longer_format(*encoded)) return digest_bytes(*encoded);
    auto object = wire::decode_object(*encoded);
    if (object && !is_partial(record) &&
        leaves_no_trace(runtime, row.substr(position_bytes), *object, by))
        return std::nullopt;
    if (object && drop_values(*object, by)) return digest_bytes(wire::encode(*object));
    return digest_bytes(*encoded);
}

std::uint64_t checksum_of(const std::vector<wire::ExchangeState>& states) {
    std::uint64_t sum = 0;
    for (const wire::ExchangeState& state : states)
        sum = checksum(state.object, checksum(state.key, sum));
    return sum;
}

bool is_sound(const wire::ExchangeOffer& offer) {
    if (offer.items.size() > max_items) return false;
    BytesView before;
    for (const wire::ExchangeItem& item : offer.items) {
        if (item.row.size() <= position_bytes || item.row <= before || item.row < offer.first)
            return false;
        if (!item.digest.empty() && item.digest.size() != sizeof(Digest)) return false;
        before = item.row;
    }
    return offer.last.empty() || (before < offer.last && offer.first < offer.last);
}

bool is_sound(const wire::TreeOffer& offer) {
    if (offer.level > max_tree_depth || offer.nodes.size() > max_items ||
        offer.sums.size() != offer.nodes.size() * sum_bytes)
        return false;
    for (std::size_t i = 0; i < offer.nodes.size(); ++i)
        if (offer.nodes[i] >> offer.level != 0 || (i > 0 && offer.nodes[i] <= offer.nodes[i - 1]))
            return false;
    return true;
}

std::size_t wire_bytes(const std::vector<wire::ExchangeState>& states) {
    std::size_t bytes = 0;
    for (const wire::ExchangeState& state : states)
        bytes += state.key.size() + state.object.size() + state.calls.size();
    return bytes;
}

std::size_t wire_bytes(const wire::ExchangeOffer& offer) {
    std::size_t bytes = 0;
    for (const wire::ExchangeItem& item : offer.items)
        bytes += item.row.size() + item.digest.size();
    return bytes;
}

bool moves_records(const NodeRuntime& runtime, std::uint16_t partition, const NodeId& partner) {
    const Routes& routes = runtime.routes;
    return receives_copy(runtime, partition) || routes.is_being_filled(partner, partition) ||
           !routes.serves(partner, partition);
}

void answer_offer(NodeRuntime& runtime, LocalStore& store, const Offerer& from,
                  const wire::ExchangeOffer& offer, bool knows_copies) {
    if (!is_sound(offer)) return runtime.counters.add("exchange.odd");
    auto kind = BackgroundThrottle::Kind::exchange;
    wire::ExchangeReply reply;
    reply.id = offer.id;
    reply.fence = runtime.fence.number();
    reply.status = takes_part(runtime, from, offer.partition);
    if (reply.status == wire::PeerStatusCode::ok &&
        (offer.is_move || moves_records(runtime, offer.partition, from.node)))
        kind = BackgroundThrottle::Kind::serves_moves;
    runtime.throttle.charge(kind, wire_bytes(offer), runtime.now.instant);
    // The sender would fill this copy at its own rate. It tries again, and then finds little to
    // send.
    const bool hands_over_too_early = offer.hands_over && runtime.throttle.move_limit() != 0 &&
                                      receives_copy(runtime, offer.partition);
    if (reply.status != wire::PeerStatusCode::ok) {
        // The reply below carries the status.
    } else if (!knows_copies || !runtime.may(CopyUse::be_source) || hands_over_too_early) {
        // It is unknown whether this copy counts. That ends soon, and must not be taken for a loss.
        reply.status = wire::PeerStatusCode::storage;
    } else if (offer.hands_over && runtime.load.refuse_writes) {
        // This holds while a copy is being rebuilt here too: nothing is stored, so the sender must
        // not drop anything.
        reply.status = wire::PeerStatusCode::full;
    } else if (const auto compared = Comparison(runtime, store, kind, offer, reply).run(from.node);
               !compared) {
        runtime.log(Severity::error, "partition " + std::to_string(offer.partition) +
                                         " cannot be read: " + compared.error().message);
        reply = {offer.id, wire::PeerStatusCode::storage, {}, {}, {}, 0, 0};
    } else if (!store.may(CopyUse::be_source, offer.partition)) {
        reply.status = wire::PeerStatusCode::not_ready;
    }
    reply.lost_ms = runtime.losses.since(offer.partition);
    runtime.counters.add("exchange.states_given", reply.states.size());
    const Duration rest = runtime.throttle.owed(kind, runtime.now.instant);
    reply.rest_us = static_cast<std::uint64_t>(rest.count());
    runtime.send(from.node, std::move(reply), store.is_durable(offer.partition));
}

void answer_offer(NodeRuntime& runtime, LocalStore& store, const Offerer& from,
                  const wire::TreeOffer& offer) {
    if (!is_sound(offer)) return runtime.counters.add("exchange.odd");
    wire::TreeReply reply;
    reply.id = offer.id;
    reply.lost_ms = runtime.losses.since(offer.partition);
    const Tree* tree = nullptr;
    reply.status = takes_part(runtime, from, offer.partition);
    // The other end then offers rows, and the reply to those says why.
    if (reply.status == wire::PeerStatusCode::ok &&
        store.may(CopyUse::be_source, offer.partition)) {
        tree = store.trees().want(offer.partition);
        reply.is_building = store.trees().is_building(offer.partition);
    }
    if (tree && offer.level <= tree->depth()) {
        reply.depth = static_cast<std::uint8_t>(tree->depth());
        reply.nodes = different_nodes(*tree, offer);
    } else if (reply.status == wire::PeerStatusCode::ok) {
        reply.status = wire::PeerStatusCode::not_ready;
    }
    runtime.send(from.node, std::move(reply), store.is_durable(offer.partition));
}

}  // namespace dynamo
