#include "libdynamo/watch/feed_polls.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace dynamo {
namespace {

/// Thousands of idle watches should not wake with each reply.
constexpr Duration max_shared_wait = std::chrono::seconds(10);

void shorten_to_common(Bytes& prefix, BytesView other) {
    prefix.erase(std::ranges::mismatch(prefix, other).in1, prefix.end());
}

/// `sorted`: by key.
wire::WatchReply part_for(const wire::WatchRequest& request, const wire::WatchReply& sorted) {
    wire::WatchReply part{.feed = sorted.feed, .last = std::max(sorted.last, request.after)};
    const auto take = [&](const Bytes& name, bool is_prefix) {
        for (auto at = std::ranges::lower_bound(sorted.changes, name, {}, &wire::ChangedKey::key);
             at != sorted.changes.end() &&
             (is_prefix ? at->key.starts_with(name) : at->key == name);
             ++at)
            if (at->number > request.after && (request.repairs || at->age_ms == 0))
                part.changes.push_back(*at);
    };
    if (request.keys.empty()) take(request.prefix, true);
    for (const Bytes& key : request.keys) take(key, false);
    std::ranges::sort(part.changes, {}, &wire::ChangedKey::number);
    return part;
}

}  // namespace

void FeedPolls::ask(const std::string& address, wire::WatchRequest request, Done done,
                    Instant now) {
    std::size_t& unshared = unshared_[address];
    if (unshared >= max_unshared_) {
        const Group group{address, request.feed, request.feed != 0 && request.wait_ms != 0};
        return unsent_[group].push_back(
            {std::move(request), std::move(done), now + max_shared_wait});
    }
    ++unshared;
    send_(address, std::move(request), [&unshared, done = std::move(done)](const auto& reply) {
        --unshared;
        done(reply);
    });
}

void FeedPolls::flush(Instant now, std::uint64_t ring) {
    if (std::exchange(ring_, ring) != ring) ring_at_ = now;
    for (auto& [group, members] : std::exchange(unsent_, {})) share(group, std::move(members), now);
}

void FeedPolls::share(const Group& group, std::vector<Member> members, Instant now) {
    const auto open = open_.find(group);
    wire::WatchRequest wide = open != open_.end() ? open->second->request : members.front().request;
    if (!wide.keys.empty()) wide.prefix = std::exchange(wide.keys, {}).front();
    wide.repairs = true;
    for (const Member& member : members) {
        wide.after = std::min(wide.after, member.request.after);
        if (member.request.keys.empty()) shorten_to_common(wide.prefix, member.request.prefix);
        for (const Bytes& key : member.request.keys) shorten_to_common(wide.prefix, key);
    }
    if (open != open_.end()) {
        Poll& sent = *open->second;
        std::ranges::move(members, std::back_inserter(sent.members));
        if (wide.after == sent.request.after && wide.prefix == sent.request.prefix) return;
        members = std::exchange(sent.members, {});
    }
    const auto poll = std::make_shared<Poll>(Poll{wide, std::move(members), now});
    if (group.waits) open_[group] = poll;
    send_(group.address, std::move(wide),
          [this, group, poll](const auto& reply) { on_reply(group, poll, reply); });
}

void FeedPolls::on_reply(const Group& group, const std::shared_ptr<Poll>& poll,
                         const Result<wire::WatchReply>& reply) {
    if (poll->members.empty()) return;  // a wider one has them
    open_.erase(group);
    // A limited client may not watch the common prefix.
    const bool is_too_wide = !reply && reply.error().code == Code::not_permitted;
    if (is_too_wide) max_unshared_ = SIZE_MAX;
    wire::WatchReply sorted = reply.value_or(wire::WatchReply{});
    std::ranges::sort(sorted.changes, {}, &wire::ChangedKey::key);
    std::vector<Member> waiting;
    for (Member& member : poll->members) {
        if (is_too_wide) {
            ask(group.address, std::move(member.request), std::move(member.done), {});
        } else if (!reply || reply->feed != group.feed ||
                   (reply->lost && member.request.after == poll->request.after)) {
            member.done(reply);
        } else if (reply->lost) {
            waiting.push_back(std::move(member));
        } else if (const auto part = part_for(member.request, sorted);
                   !part.changes.empty() || !group.waits ||
                   member.until < std::max(poll->sent_at, ring_at_ + max_shared_wait)) {
            member.done(part);
        } else {
            member.request.after = part.last;
            waiting.push_back(std::move(member));
        }
    }
    if (!waiting.empty()) std::ranges::move(waiting, std::back_inserter(unsent_[group]));
}

}  // namespace dynamo
