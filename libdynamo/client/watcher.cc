#include "libdynamo/client/watcher.h"

#include <algorithm>
#include <utility>

#include "libdynamo/base/hash.h"
#include "libdynamo/base/quote.h"
#include "libdynamo/client/channel/clock.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

constexpr std::size_t max_read = 64;  ///< keys at once
constexpr Duration list_pause = std::chrono::seconds(1);
/// Stands for the state of a lost key, in place of a state_hash().
constexpr std::uint64_t lost_state = UINT64_MAX;

/// Returns whether the same request would fail again, at whatever node and time.
bool is_final(Code code) {
    return code == Code::bad_request || code == Code::unknown_op || code == Code::wrong_cluster ||
           code == Code::not_permitted;
}

Got to_got(wire::GetReply&& reply, std::string address, const Routes& routes) {
    Got got;
    for (auto& version : reply.versions)
        got.versions.push_back(to_version(std::move(version), routes));
    got.context.octets = std::move(reply.context);
    got.clock_entries = reply.clock_entries;
    got.node = std::move(address);
    got.is_counter = reply.is_counter;
    return got;
}

/// Returns whether `reply` has all writes of `other`, and more.
bool is_ahead(const wire::GetReply& reply, const wire::GetReply& other, const ClusterId& cluster,
              BytesView key) {
    const Position position = position_of(key);
    const auto ours = wire::decode_context(reply.context, cluster, position);
    const auto theirs = wire::decode_context(other.context, cluster, position);
    return ours && theirs && ours->seen != theirs->seen && ours->seen.covers(theirs->seen);
}

}  // namespace

Result<std::shared_ptr<Watcher>> Watcher::make(Client& client, const WatchQuery& query,
                                               Lister lister) {
    std::optional<WatchPlace> since;
    if (!query.since.empty()) {
        auto place = place_from_text(query.since);
        if (!place) return std::unexpected(place.error());
        if (!is_in_scope(place->scope, query.keys, query.prefix))
            return fail(Code::bad_request,
                        "the token is of a watch of other keys, so changes would be missed; watch "
                        "the same keys, or begin without it");
        since = std::move(*place);
    }
    return std::make_shared<Watcher>(client, query, since, std::move(lister));
}

Watcher::Watcher(Client& client, const WatchQuery& query, const std::optional<WatchPlace>& since,
                 Lister lister)
    : parts_(ClientAccess::parts(client)),
      lister_(std::move(lister)),
      prefix_(query.prefix),
      scope_(watch_scope(query.keys, query.prefix)),
      has_reported_(since.has_value()),
      cluster_(since ? since->cluster : 0),
      follower_({query.keys, query.prefix, parts_.long_poll()}, since, query.current) {}

auto Watcher::guarded(const auto& callback) {
    return [weak = weak_from_this(), callback]<typename Answer>(Answer&& answer) {
        const auto self = weak.lock();
        if (!self) return;
        callback(std::forward<Answer>(answer));
        if (self->on_answer) std::exchange(self->on_answer, nullptr)();
    };
}

void Watcher::begin() {
    const RingState& ring = *parts_.viewed_ring;
    const auto cluster = static_cast<std::uint32_t>(checksum(ring.cluster.bytes()));
    if (cluster_ != 0 && cluster_ != cluster)
        fatal_ = Error{Code::bad_request, "the token is of another cluster; begin without it"};
    cluster_ = cluster;
    // From now on each answer shows whether there is a newer one.
    parts_.session.learn(ring, steady_now());
    follower_.begin(ring, steady_now());
    ring_ = ring.head().number;
}

std::optional<Result<void>> Watcher::begun() const {
    if (!fatal_ && !follower_.has_begun()) return std::nullopt;
    return heard_ && !fatal_ ? Result<void>{} : std::unexpected(fatal_.value_or(last_));
}

Instant Watcher::step() {
    const Routes& routes = parts_.session.routes();
    if (routes.number() > ring_) {
        ring_ = routes.number();
        follower_.follow(routes, steady_now());
    }
    for (Follower::Question& question : follower_.questions(steady_now()))
        parts_.feeds.ask(
            question.address, std::move(question.request),
            guarded([this, node = question.node](const auto& reply) { on_changes(node, reply); }),
            steady_now());
    if (follower_.has_begun()) read();
    const Instant ask = follower_.asks_at();
    if (!readings_.empty() || !follower_.has_begun()) return ask;
    return std::min({ask, follower_.looks_at(), follower_.doubt() ? list_at_ : Instant::max()});
}

void Watcher::on_changes(const NodeId& node, const Result<wire::WatchReply>& reply) {
    if (reply) {
        heard_ = true;
        return follower_.on_reply(node, *reply, steady_now());
    }
    note(reply.error());
    follower_.on_failure(node, steady_now());
}

void Watcher::note(const Error& error) {
    last_ = error;
    if (!is_final(error.code)) return;
    fatal_ = error;
    if (error.code == Code::unknown_op)
        fatal_->message = "the dynamod of " + error.node +
                          " is too old for watches; install a newer one on every node";
}

/// Reads the next keys, when all that were read before have been returned. Without any, it lists a
/// page of the keys in doubt.
void Watcher::read() {
    if (!readings_.empty()) return;
    for (Follower::Look& look : follower_.looks(max_read, steady_now()))
        readings_.push_back({std::move(look), {}, {}});
    unread_ = readings_.size();
    for (Reading& reading : readings_) {
        const std::string address = follower_.best_for(reading.look);
        if (!address.empty() && parts_.session.is_drained(address) &&
            !follower_.is_fallback(address, reading.look.key))
            ask_all_owners(reading, address);
        else
            ask(reading, address);
    }
    const auto doubt = follower_.doubt();
    if (!readings_.empty() || !doubt || steady_now() < list_at_) return;
    if (!pager_) {
        listing_ = *doubt;
        pager_ = KeyPager({.prefix = prefix_,
                           .partition = listing_.partition,
                           .node = any_lists_ ? std::string() : listing_.address,
                           .allow_lost = true},
                          {.shows_hidden = true});
    }
    list_at_ = Instant::max();
    lister_(pager_->query(), guarded([this](const Result<KeyPage>& page) { on_listed(page); }));
}

/// `address`: of the node to ask first; empty: any.
void Watcher::ask(Reading& reading, const std::string& address) {
    const auto take_reply = [this, &reading,
                             is_exact = !address.empty()](Session::Completion completion) {
        reading.address = completion.address;
        auto reply = reply_as<wire::GetReply>(std::move(completion));
        if (!reply && is_exact) return ask(reading, {});
        if (reply)
            reading.reply = std::move(*reply);
        else if (reply.error().code == Code::lost)
            reading.loss = reply.error();
        else
            note(reply.error());
        if (is_exact && follower_.is_fallback(reading.address, reading.look.key))
            return ask_owner_too(reading);
        --unread_;
    };
    parts_.submit(wire::GetRequest{reading.look.key}, guarded(take_reply), address);
}

/// A drain ends when no client asks the node. But it may be the only owner that has the change yet,
/// so another coordinator reads all copies.
void Watcher::ask_all_owners(Reading& reading, const std::string& drained) {
    const auto take_reply = [this, &reading, drained](Session::Completion completion) {
        reading.address = completion.address;
        auto reply = reply_as<wire::GetReply>(std::move(completion));
        if (!reply) return ask(reading, drained);
        reading.reply = std::move(*reply);
        --unread_;
    };
    const Routes& routes = parts_.session.routes();
    const auto owners = routes.owners(routes.partition_of(position_of(reading.look.key)));
    parts_.submit(wire::GetRequest{reading.look.key, static_cast<std::uint32_t>(owners.size())},
                  guarded(take_reply), {});
}

/// The fallback may have handed the change over and answered from an older hint. No node would
/// tell of the key again, so the watch would end on the older state.
void Watcher::ask_owner_too(Reading& reading) {
    const auto take_reply = [this, &reading](Session::Completion completion) {
        std::string address = completion.address;
        auto reply = reply_as<wire::GetReply>(std::move(completion));
        --unread_;
        if (!reply ||
            !is_ahead(*reply, *reading.reply, parts_.viewed_ring->cluster, reading.look.key))
            return;
        reading.reply = std::move(*reply);
        reading.address = std::move(address);
    };
    parts_.submit(wire::GetRequest{reading.look.key}, guarded(take_reply), {});
}

void Watcher::on_listed(const Result<KeyPage>& answer) {
    const auto page = pager_->advance(answer);
    list_at_ = steady_now();
    if (!page) {
        // The ring may have changed. The next attempt begins again, and asks any owner. Then most
        // partitions have former owners that refuse, and a pause for each would add up.
        if (pager_->query().node.empty()) list_at_ += list_pause;
        any_lists_ = true;
        pager_.reset();
        return;
    }
    if (page->lost && !std::exchange(has_listed_loss_, true))
        loss_ = Error{Code::lost,
                      "keys may be missing from the current state: partitions have "
                      "lost data on too many nodes; see dyn-repair lost"};
    for (const KeyInfo& info : page->keys) follower_.listed(listing_, info.key, steady_now());
    if (!pager_->at_end()) return;
    pager_.reset();
    follower_.all_listed(listing_);
    any_lists_ = false;
    has_listed_loss_ = has_listed_loss_ && follower_.doubt();
}

Result<std::optional<Change>> Watcher::take() {
    has_reported_ = true;
    if (loss_) return std::unexpected(*std::exchange(loss_, {}));
    while (unread_ == 0 && !readings_.empty()) {
        Reading reading = std::move(readings_.front());
        readings_.pop_front();
        if (reading.loss) {
            if (!follower_.settle(reading.look, lost_state)) continue;
            reading.loss->message = quote(reading.look.key) + ": " + reading.loss->message;
            return std::unexpected(std::move(*reading.loss));
        }
        if (!reading.reply) {
            follower_.give_back(std::move(reading.look), steady_now());
            continue;
        }
        if (reading.reply->versions.empty() && follower_.settle_early(reading.look)) continue;
        if (!follower_.settle(reading.look, state_hash(reading.reply->versions))) continue;
        return Change{reading.look.key,
                      to_got(std::move(*reading.reply), reading.address, parts_.session.routes()),
                      !reading.look.is_changed()};
    }
    if (fatal_) return std::unexpected(*fatal_);
    return std::nullopt;
}

std::string Watcher::token() const {
    WatchPlace place = follower_.place();
    place.cluster = cluster_;
    place.scope = has_reported_ ? scope_ : 0;
    return to_text(place);
}

}  // namespace dynamo
