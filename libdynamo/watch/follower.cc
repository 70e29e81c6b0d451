#include "libdynamo/watch/follower.h"

#include <algorithm>
#include <utility>

#include "libdynamo/base/hash.h"
#include "libdynamo/base/numbers.h"

namespace dynamo {
namespace {

/// How long to wait for the other nodes that have stored a change.
constexpr Duration gather = std::chrono::milliseconds(15);
constexpr Duration retry_pause = std::chrono::milliseconds(500);
/// With so many changed keys in memory no node is asked for more; the nodes keep them.
constexpr std::size_t most_queued = 10'000;
/// A write and its age are of different clocks, and a node may have stored it some time before.
constexpr Duration written_within = std::chrono::seconds(10);
constexpr std::size_t max_unfollowed = 64;

std::uint32_t short_id(const NodeId& node) {
    return static_cast<std::uint32_t>(big_endian(node.bytes().substr(0, 4)));
}

}  // namespace

Follower::Follower(Watched watched, const std::optional<WatchPlace>& since, bool current)
    : watched_(std::move(watched)),
      begins_anew_(!since),
      current_(current),
      reported_(since ? since->states : std::vector<std::uint64_t>{}) {
    if (!since) return;
    for (const WatchPlace::Feed& feed : since->feeds) since_[feed.node] = feed;
    since_place_ = {.ring = since->ring,
                    .first_ring = since->first_ring,
                    .lossy = since->lossy,
                    .settled_s = since->settled_s};
    // That watch was still catching up.
    current_ = current_ || since_.empty();
}

void Follower::begin(const RingState& ring, Instant now) {
    const std::uint64_t head = ring.head().number;
    // A place of an older release names no ring: there may have been a change since it.
    const bool knows_ring = since_place_.ring != 0;
    const std::uint64_t first = knows_ring ? std::min(since_place_.first_ring, head) : head;
    current_ = current_ || first < ring.epochs.front().number;
    continues_ = !begins_anew_;
    const Instant settled = now - std::chrono::seconds(since_place_.settled_s);
    RingState then = ring;
    then.epochs.clear();
    for (const Epoch& epoch : ring.epochs) {
        then.epochs.push_back(epoch);
        if (epoch.number >= first || epoch.number == head)
            follow(Routes(then, {}), epoch.number <= since_place_.ring ? settled : now);
    }
    continues_ = false;
    began_ = begins_anew_ && !current_ ? now : Instant::min();
    if (!begins_anew_) note_unfollowed({}, Instant::min(), now);
    for (auto& [node, feed] : feeds_) {
        feed.known_to = feed.ask_at = now;
        if (std::ranges::find(since_place_.lossy, short_id(node)) != since_place_.lossy.end())
            gaps_.restore({node, settled, settled});
    }
    // Members that it names have left since.
    if (!knows_ring && !since_.empty()) doubt_all(now);
}

void Follower::follow(const Routes& routes, Instant now) {
    const bool is_first = routes_.number() == 0;
    // A member may have come and gone with a ring that was never seen here, and only it have noted
    // some change.
    const bool missed_a_ring = !is_first && routes.number() > routes_.number() + 1;
    const bool knows_rings = is_first || gaps_.replaced(std::move(routes_), now);
    routes_ = routes;
    are_gaps_listed_ = false;
    write_quorum_ = std::min<std::size_t>(write_quorum_, routes.least().write_quorum);
    // A new member may have stored changes since before this ring was known here.
    Instant joined = now;
    for (const auto& [node, feed] : feeds_) joined = std::min(joined, feed.known_to);
    for (const Member& member : routes.peers()) {
        if (routes.is_lost(member.id)) continue;
        const auto [at, is_new] = feeds_.try_emplace(member.id);
        Feed& feed = at->second;
        feed.address = member.client_address;
        if (!is_new) continue;
        feed.known_to = joined;
        feed.ask_at = now;
        feed.joined_later = !is_first;
        feed.unwatched = continues_;
        if (const auto known = since_.extract(short_id(member.id))) {
            feed.id = known.mapped().feed;
            feed.number = known.mapped().number;
        }
    }
    forget_gone(now);
    if (missed_a_ring || !knows_rings || (is_first && current_)) doubt_all(now);
}

void Follower::doubt_all(Instant now) {
    note_unfollowed({}, Instant::min(), now);
    std::vector<LostFeeds::Doubt> all;
    for (std::uint32_t at = 0; at < routes_.partitions(); ++at)
        all.push_back({static_cast<std::uint16_t>(at), {}});
    add_doubts(all, now);
}

void Follower::forget_gone(Instant now) {
    for (auto at = feeds_.begin(); at != feeds_.end();) {
        const auto& [node, feed] = *at;
        if (routes_.find(node) && !routes_.is_lost(node)) {
            ++at;
            continue;
        }
        // Nobody else may know of the last changes that it told of.
        if (!feed.gone) lost(node, feed, now);
        at = feeds_.erase(at);
    }
}

// --------------------------------------------------------------------------------- what nodes tell

std::vector<Follower::Question> Follower::questions(Instant now) {
    std::vector<Question> questions;
    if (queue_.size() >= most_queued) return questions;
    for (auto& [node, feed] : feeds_) {
        if (feed.asked || feed.ask_at > now) continue;
        feed.asked = true;
        feed.asked_at = now;
        // A node that has not answered yet answers at once, so that the watch can begin.
        const Duration wait = feed.tried ? watched_.wait : Duration{0};
        questions.push_back({node,
                             feed.address,
                             {feed.id, feed.number, watched_.prefix, watched_.keys,
                              static_cast<std::uint32_t>(in_milliseconds(wait)), true}});
    }
    return questions;
}

void Follower::on_reply(const NodeId& node, const wire::WatchReply& reply, Instant now) {
    const auto found = feeds_.find(node);
    if (found == feeds_.end()) return;  // it has left the ring
    Feed& feed = found->second;
    const bool begins = !feed.tried && begins_anew_ && !feed.joined_later;
    if (reply.feed != feed.id || reply.lost) {
        if (!begins) lost(node, feed, now);
        feed.open.clear();
    }
    feed.id = reply.feed;
    feed.number = reply.last;
    feed.asked = feed.away = feed.gone = false;
    feed.tried = true;
    feed.unwatched = false;
    feed.known_to = feed.asked_at;
    feed.ask_at = now;
    for (const wire::ChangedKey& changed : reply.changes) {
        // A wrong clock may make any age.
        const std::chrono::milliseconds age(std::min(changed.age_ms, std::uint64_t{1} << 40));
        if (changed.age_ms != 0 && !may_have_missed(node, now - age)) continue;
        feed.open.insert(changed.number);
        queue({changed.key, now + gather, false, {{node, reply.feed, changed.number}}});
    }
    forget_gaps();
}

void Follower::on_failure(const NodeId& node, Instant now) {
    const auto found = feeds_.find(node);
    if (found == feeds_.end()) return;
    Feed& feed = found->second;
    feed.asked = false;
    feed.tried = feed.away = true;
    feed.ask_at = now + retry_pause;
    if (routes_.is_member(node)) return;
    // A node that has left the ring may be stopped for good. It stores no more changes.
    if (!feed.gone) lost(node, feed, now);
    feed.gone = true;
    feed.known_to = now;
}

bool Follower::has_begun() const {
    return std::ranges::all_of(feeds_, [](const auto& feed) { return feed.second.tried; });
}

// ---------------------------------------------------------------------------------- lost changes

void Follower::note_unfollowed(const NodeId& node, Instant from, Instant to) {
    unfollowed_.push_back({node, from, to});
    if (unfollowed_.size() <= max_unfollowed) return;
    const LostFeeds::Gap first = unfollowed_.front();
    unfollowed_.pop_front();
    unfollowed_.front().node = {};
    unfollowed_.front().from = std::min(unfollowed_.front().from, first.from);
}

bool Follower::may_have_missed(const NodeId& node, Instant written) const {
    if (written < began_) return false;
    const auto is_within = [&](const LostFeeds::Gap& gap) {
        return gap.node != node && gap.from <= written + written_within &&
               written - written_within <= gap.to;
    };
    return std::ranges::any_of(unfollowed_, is_within) ||
           std::ranges::any_of(feeds_, [&](const auto& other) {
               return is_within({other.first, other.second.known_to, Instant::max()});
           });
}

void Follower::lost(const NodeId& node, const Feed& feed, Instant now) {
    note_unfollowed(node, feed.known_to, now);
    std::vector<NodeId> away;
    for (const auto& [other, its_feed] : feeds_)
        if (its_feed.away && other != node) away.push_back(other);
    const auto doubts =
        gaps_.add({node, feed.known_to, now, feed.unwatched}, routes_, write_quorum_, away);
    std::set<std::uint16_t> partitions;
    for (const LostFeeds::Doubt& doubt : doubts) partitions.insert(doubt.partition);
    all_lost_ = partitions.size() == routes_.partitions();
    are_gaps_listed_ = false;
    add_doubts(doubts, now);
}

void Follower::add_doubts(const std::vector<LostFeeds::Doubt>& doubts, Instant now) {
    if (watched_.keys.empty()) {
        doubts_.insert(doubts.begin(), doubts.end());
        for (const LostFeeds::Doubt& doubt : doubts) relisted_.insert(doubt.partition);
        if (!doubts.empty()) reported_.doubt();
        return;
    }
    for (const std::string& key : watched_.keys) {
        const std::uint16_t partition = routes_.partition_of(position_of(key));
        for (const LostFeeds::Doubt& doubt : doubts)
            if (doubt.partition == partition) listed({partition, doubt.owner, {}}, key, now);
    }
}

/// A gap counts as long as a node that has not answered since could turn out to have lost the same
/// time.
void Follower::forget_gaps() {
    Instant first = Instant::max();
    for (const auto& [node, feed] : feeds_) first = std::min(first, feed.known_to);
    gaps_.forget(first);
}

void Follower::all_listed(const Doubt& doubt) {
    doubts_.erase({doubt.partition, doubt.owner});
    caught_up();
}

void Follower::look_for_vanished() {
    const std::set<std::uint16_t> partitions = std::exchange(relisted_, {});
    for (Bytes& key : reported_.unconfirmed())
        if (partitions.contains(routes_.partition_of(position_of(key))))
            queue({std::move(key), Instant{}, true, {}});
}

void Follower::caught_up() {
    if (!catches_up() && !relisted_.empty()) look_for_vanished();
    if (catches_up() || !all_lost_) return;
    are_gaps_listed_ = true;
    all_lost_ = false;
}

std::optional<Follower::Doubt> Follower::doubt() const {
    if (doubts_.empty()) return std::nullopt;
    const auto& [partition, owner] = *doubts_.begin();
    const auto feed = feeds_.find(owner);
    // A node that has left refuses listings, and each refusal costs a pause.
    const bool can_list = feed != feeds_.end() && !feed->second.away && routes_.is_member(owner);
    return Doubt{partition, owner, can_list ? feed->second.address : std::string()};
}

void Follower::listed(const Doubt& doubt, std::string key, Instant now) {
    queue({std::move(key), now, true, {{doubt.owner, 0, 0}}});
}

// ------------------------------------------------------------------------------------ keys to read

bool Follower::Look::is_changed() const {
    return std::ranges::any_of(reasons, [](const Reason& reason) { return reason.feed != 0; });
}

void Follower::queue(Look look) {
    const auto queued = queued_.find(look.key);
    if (queued == queued_.end()) {
        doubted_ += look.doubted ? 1 : 0;
        const std::string key = look.key;
        queue_.push_back(std::move(look));
        queued_.emplace(key, std::prev(queue_.end()));
        return;
    }
    Look& waiting = *queued->second;
    doubted_ += look.doubted && !waiting.doubted ? 1 : 0;
    waiting.doubted = waiting.doubted || look.doubted;
    waiting.reasons.insert(waiting.reasons.end(), look.reasons.begin(), look.reasons.end());
}

std::vector<Follower::Look> Follower::looks(std::size_t most, Instant now) {
    std::vector<Look> due;
    for (auto at = queue_.begin(); at != queue_.end() && due.size() < most;) {
        if (at->due > now) {
            ++at;
            continue;
        }
        queued_.erase(at->key);
        due.push_back(std::move(*at));
        at = queue_.erase(at);
    }
    return due;
}

std::string Follower::best_for(const Look& look) const {
    // A fallback may read the key without its own hint, so an owner is better.
    const std::uint16_t partition = routes_.partition_of(position_of(look.key));
    std::string address;
    for (const Reason& reason : look.reasons) {
        const auto feed = feeds_.find(reason.node);
        // Each attempt at a node that is down would take a whole timeout.
        if (feed == feeds_.end() || feed->second.away || !routes_.is_member(reason.node)) continue;
        if (routes_.serves(reason.node, partition)) return feed->second.address;
        address = feed->second.address;
    }
    return address;
}

bool Follower::is_fallback(const std::string& address, BytesView key) const {
    const std::uint16_t partition = routes_.partition_of(position_of(key));
    return std::ranges::any_of(feeds_, [&](const auto& feed) {
        return feed.second.address == address && !routes_.serves(feed.first, partition);
    });
}

bool Follower::settle(const Look& look, std::uint64_t state) {
    const bool is_news = reported_.is_news(look.key, state);
    close(look);
    return is_news;
}

bool Follower::settle_early(const Look& look) {
    const std::uint16_t partition = routes_.partition_of(position_of(look.key));
    const auto is_of_fallback = [&](const Reason& reason) {
        return reason.feed != 0 && routes_.is_member(reason.node) &&
               !routes_.serves(reason.node, partition);
    };
    if (reported_.knows(look.key) || !std::ranges::all_of(look.reasons, is_of_fallback))
        return false;
    close(look);
    return true;
}

void Follower::close(const Look& look) {
    for (const Reason& reason : look.reasons)
        if (const auto feed = feeds_.find(reason.node);
            feed != feeds_.end() && feed->second.id == reason.feed)
            feed->second.open.erase(reason.number);
    doubted_ -= look.doubted ? 1 : 0;
    caught_up();
}

void Follower::give_back(Look look, Instant now) {
    doubted_ -= look.doubted ? 1 : 0;
    look.due = now + retry_pause;
    queue(std::move(look));
}

WatchPlace Follower::place() const {
    WatchPlace place{.feeds = {}, .states = reported_.latest()};
    // Without feeds, the next follower has everything in doubt, as this one still has.
    if (catches_up()) return place;
    // The next follower need not look again, unless a node that is away has lost the same time: it
    // may share a write with one that was not listed.
    const auto is_away = [](const auto& feed) { return feed.second.away; };
    const bool has_gaps = !are_gaps_listed_ || std::ranges::any_of(feeds_, is_away);
    Instant followed = Instant::max();
    for (const auto& [node, feed] : feeds_) {
        followed = std::min(followed, feed.known_to);
        if (feed.id == 0) continue;
        place.feeds.push_back(
            {short_id(node), feed.id, feed.open.empty() ? feed.number : *feed.open.begin() - 1});
        if (has_gaps && gaps_.has(node)) place.lossy.push_back(short_id(node));
    }
    place.first_ring = place.ring = routes_.number();
    if (!has_gaps) return place;
    place.first_ring = gaps_.oldest_ring().value_or(place.ring);
    if (const auto last = gaps_.last_end(); last && *last < followed)
        place.settled_s = static_cast<std::uint32_t>(
            std::chrono::duration_cast<std::chrono::seconds>(followed - *last).count());
    return place;
}

Instant Follower::asks_at() const {
    Instant at = Instant::max();
    if (queue_.size() >= most_queued) return at;
    for (const auto& [node, feed] : feeds_)
        if (!feed.asked) at = std::min(at, feed.ask_at);
    return at;
}

Instant Follower::looks_at() const {
    Instant at = Instant::max();
    for (const Look& look : queue_) at = std::min(at, look.due);
    return at;
}

}  // namespace dynamo
