#include "daemon/node/membership/commit_replies.h"

#include <utility>

namespace dynamo {

void CommitReplies::add(Vote::Outcome outcome) {
    const bool is_new = outcome.reply && outcome.reply->ring == runtime_.routes.number() &&
                        outcome.reply->ring != announced_;
    if (is_new) {
        announced_ = outcome.reply->ring;
        // Further commits do not make an earlier reply wait longer.
        if (held_.empty()) deadline_ = runtime_.now.instant + runtime_.options.replica_timeout;
        for (const Member& member : runtime_.routes.peers()) {
            if (member.id == runtime_.self() || !detector_.healthy(member.id)) continue;
            awaited_.insert(member.id);
            runtime_.send(member.id, wire::Ping{runtime_.next_id()});
        }
    }
    held_.push_back(std::move(outcome));
}

void CommitReplies::on_pong(const NodeId& from, std::uint64_t ring) {
    if (ring >= announced_) awaited_.erase(from);
}

std::vector<Vote::Outcome> CommitReplies::take_due() {
    if (runtime_.now.instant < wake_at()) return {};
    awaited_.clear();
    return std::exchange(held_, {});
}

Instant CommitReplies::wake_at() const {
    if (held_.empty()) return Instant::max();
    return awaited_.empty() ? runtime_.now.instant : deadline_;
}

}  // namespace dynamo
