#include "libdynamo/recipes/cluster_lock.h"

#include <algorithm>
#include <utility>

#include "libdynamo/recipes/doubt.h"

namespace dynamo::recipes {
namespace {

using std::chrono::milliseconds;

/// Time between two reads of a client that waits.
constexpr milliseconds pace{200};
/// How often a lock is released or taken away before its holder gives up.
constexpr int most_tries = 5;

}  // namespace

Result<ClusterLock::State> ClusterLock::read() {
    const auto got = client_.get(key_, {.timeout = timeout_});
    if (!got) {
        return std::unexpected(got.error());
    }
    const Values values = got->values();
    if (values.size() > 1) {
        return fail(Code::conflict,
                    "several processes hold the lock, because a node runs an older release; "
                    "upgrade it, then use --break");
    }
    State state{.holder = {}, .value = {}, .context = got->context};
    if (!values.empty()) {
        const Version& version = *values.front();
        state.value = version.value;
        state.holder = holder_from(version.value);
        state.token = version.counter;
        state.renewed_ms = version.wall_ms;
    }
    return state;
}

bool ClusterLock::is_own(const State& state) const {
    return state.holder && state.holder->id == self_.id;
}

milliseconds ClusterLock::State::overdue() const {
    return milliseconds(wall_now_ms() - renewed_ms) - (holder ? holder->ttl : milliseconds(0));
}

Result<std::optional<Holder>> ClusterLock::take(const Holder& self, const Waiting& waiting) {
    const auto end = waiting.limit ? moment_now() + *waiting.limit : Moment::max();
    bool has_told = !waiting.on_error;
    std::optional<std::string> watched;  // the value when the time was over
    for (;;) {
        const auto next = moment_now() + pace;
        auto other = try_to_take(self);
        if (other && !*other) {
            const auto prepared = prepare_renewals();
            if (prepared) {
                return other;
            }
            other = std::unexpected(prepared.error());
        }
        bool goes_on = moment_now() < end && (other || is_retryable(other.error().code));
        if (goes_on && !other && !std::exchange(has_told, true)) {
            waiting.on_error(other.error());
        }
        if (other && !goes_on && last_seen_ && last_seen_->overdue() > milliseconds(0)) {
            watched = watched.value_or(last_seen_->value);
            goes_on = watched == last_seen_->value;
        }
        if (!goes_on || (waiting.is_cancelled && waiting.is_cancelled())) {
            // The lock may stay taken until its TTL ends, so the error must not deny that.
            if (sent_ && !release() && !other) {
                other.error() = after_doubt(std::move(other.error()), true);
            }
            return other;
        }
        sleep_for((watched ? next : std::min(next, end)) - moment_now());
        if (waiting.is_cancelled && waiting.is_cancelled() && !sent_) {
            return other;
        }
    }
}

Result<std::optional<Holder>> ClusterLock::try_to_take(const Holder& self) {
    self_ = self;
    last_seen_.reset();
    const auto before = read();
    if (!before) {
        return std::unexpected(before.error());
    }
    // An earlier attempt may have succeeded although its outcome was unknown.
    if (!is_own(*before)) {
        if (before->holder && !other_.has_ended(before->value, before->holder->ttl, moment_now())) {
            last_seen_ = *before;
            return before->holder;
        }
        if (const auto written = write(*before); !written) {
            return std::unexpected(written.error());
        }
    }
    const auto after = read();
    if (!after) {
        return std::unexpected(after.error());
    }
    if (!is_own(*after)) {
        // The other client may have released the lock since.
        return after->holder ? after->holder : Holder{};
    }
    self_ = after->holder.value_or(self_);
    context_ = after->context;
    token_ = after->token;
    return std::optional<Holder>();
}

/// Writes this process into the key. Success says only that the key shows the outcome.
Result<void> ClusterLock::write(const State& before) {
    PutOptions options;
    if (before.holder) {
        options.mode = PutMode::context;
        options.context = before.context;
    } else {
        options.if_absent = true;
    }
    const Moment sent = moment_now();
    const auto stored = client_.put(key_, value_of(self_), options);
    if (stored || stored.error().applied != Applied::no) {
        sent_ = sent_.value_or(sent);
        return {};
    }
    const Code code = stored.error().code;
    return code == Code::conflict || code == Code::exists ? Result<void>()
                                                          : std::unexpected(stored.error());
}

Result<void> ClusterLock::prepare_renewals() {
    lease_ = Lease(self_.ttl, sent_.value_or(Moment(0)));
    // A renewal that gets no answer must leave time for another one.
    timeout_ = std::min(client_.options().timeout, self_.ttl / 6);
    return moment_now() < lease_.renew_at() ? Result<void>() : renew();
}

Result<void> ClusterLock::renew() {
    ++self_.count;
    const Moment sent = moment_now();
    auto stored = client_.put(key_, value_of(self_),
                              {.mode = PutMode::context, .context = context_, .timeout = timeout_});
    if (stored) {
        context_ = std::move(stored->context);
        lease_.renewed(sent);
        return {};
    }
    const auto now = read();
    if (!now && now.error().code != Code::conflict) {
        lease_.not_renewed(moment_now());
        return std::unexpected(stored.error());
    }
    if (!now || !is_own(*now)) {
        lease_.lost(moment_now());
        return now ? fail(Code::conflict, now->holder ? text_of(*now->holder) + " has taken it"
                                                      : "it was taken away")
                   : std::unexpected(now.error());
    }
    context_ = now->context;
    if (now->holder->count == self_.count) {
        lease_.renewed(sent);
        return {};
    }
    lease_.not_renewed(moment_now());
    return std::unexpected(stored.error());
}

Result<void> ClusterLock::release() {
    bool is_in_doubt = false;
    for (int tries = 1;; ++tries) {
        const auto now = read();
        if (now && !is_own(*now)) {
            return {};
        }
        const auto deleted = now ? client_.del(key_, {.mode = PutMode::context,
                                                      .context = now->context,
                                                      .timeout = timeout_})
                                 : std::unexpected(now.error());
        if (deleted) {
            return {};
        }
        if (tries == most_tries) {
            return std::unexpected(after_doubt(deleted.error(), is_in_doubt));
        }
        is_in_doubt = is_in_doubt || deleted.error().applied != Applied::no;
        sleep_for(pace);
    }
}

Result<std::optional<Holder>> ClusterLock::take_away() {
    for (int tries = 1;; ++tries) {
        const auto got = client_.get(key_, {.timeout = timeout_});
        if (!got) {
            return std::unexpected(got.error());
        }
        const Values values = got->values();
        if (values.empty()) {
            return std::optional<Holder>();
        }
        const auto deleted = client_.del(key_, {.mode = PutMode::context, .context = got->context});
        if (deleted) {
            return holder_from(values.front()->value);
        }
        // It may have been renewed since.
        if (deleted.error().code != Code::conflict || tries == most_tries) {
            return std::unexpected(deleted.error());
        }
    }
}

}  // namespace dynamo::recipes
