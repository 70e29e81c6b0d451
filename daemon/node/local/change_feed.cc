#include "daemon/node/local/change_feed.h"

#include <algorithm>
#include <utility>

namespace dynamo {
namespace {

/// What an entry needs besides its key: the nodes of both maps.
constexpr std::size_t change_bytes = 168;
/// One request holds the loop no longer than this takes.
constexpr std::size_t changes_examined = 10'000;
constexpr std::size_t changes_returned = 1'000;

}  // namespace

void ChangeFeed::asked(Instant now, std::uint64_t new_id) {
    if (id_ != 0 && now >= ends_) end();
    if (id_ == 0) id_ = new_id;
    ends_ = now + kept_for;
}

void ChangeFeed::end() { *this = {}; }

ChangeFeed::Change* ChangeFeed::moved(BytesView key) {
    const auto known = number_.find(key);
    if (known == number_.end()) return nullptr;
    // The entry is not made again, so its bytes stay where number_ looks at them.
    auto entry = changes_.extract(known->second);
    entry.key() = known->second = ++last_;
    return &changes_.insert(changes_.end(), std::move(entry))->second;
}

void ChangeFeed::note_again(BytesView key, Instant now, WallMs written_ms) {
    if (id_ == 0) return;
    Change* const known = moved(key);
    if (known == nullptr && written_ms != 0) add(key, now, written_ms);
    if (known != nullptr && known->written_ms != 0)
        known->written_ms = std::max(known->written_ms, written_ms);
}

void ChangeFeed::add(BytesView key, Instant now, WallMs written_ms) {
    if (now >= ends_) return end();
    if (Change* const known = moved(key)) {
        known->written_ms = written_ms;
        return;
    }
    const auto entry =
        changes_.emplace_hint(changes_.end(), ++last_, Change{Bytes(key), written_ms});
    number_.emplace(entry->second.key, last_);
    bytes_ += change_bytes + key.size();
    while (bytes_ > most_bytes) drop_oldest();
}

void ChangeFeed::drop_oldest() {
    const auto oldest = changes_.begin();
    dropped_ = oldest->first;
    bytes_ -= change_bytes + oldest->second.key.size();
    number_.erase(oldest->second.key);
    changes_.erase(oldest);
}

wire::WatchReply ChangeFeed::page(const wire::WatchRequest& request, WallMs now) const {
    wire::WatchReply reply{.feed = id_, .last = last_};
    const bool follows = request.feed == id_ && request.after <= last_;
    reply.lost = request.feed != 0 && (!follows || request.after < dropped_);
    if (reply.lost || !follows) return reply;
    if (request.keys.empty())
        find_prefix(request, now, reply);
    else
        find_keys(request, now, reply);
    return reply;
}

void ChangeFeed::tell(const wire::WatchRequest& request, const Changes::value_type& change,
                      WallMs now, wire::WatchReply& reply) {
    const auto& [key, written_ms] = change.second;
    if (written_ms == 0)
        reply.changes.push_back({change.first, key});
    else if (request.repairs)
        reply.changes.push_back(
            {change.first, key, static_cast<std::uint64_t>(now - std::min(written_ms, now - 1))});
}

void ChangeFeed::find_keys(const wire::WatchRequest& request, WallMs now,
                           wire::WatchReply& reply) const {
    for (const Bytes& key : request.keys)
        if (const auto known = number_.find(key);
            known != number_.end() && known->second > request.after)
            tell(request, *changes_.find(known->second), now, reply);
    std::ranges::sort(reply.changes, {}, &wire::ChangedKey::number);
}

void ChangeFeed::find_prefix(const wire::WatchRequest& request, WallMs now,
                             wire::WatchReply& reply) const {
    std::size_t examined = 0;
    for (auto at = changes_.upper_bound(request.after); at != changes_.end(); ++at) {
        if (examined++ == changes_examined || reply.changes.size() == changes_returned) return;
        reply.last = at->first;
        if (at->second.key.starts_with(request.prefix)) tell(request, *at, now, reply);
    }
    reply.last = last_;
}

}  // namespace dynamo
