#include "libdynamo/recipes/cluster_lock.h"

#include <algorithm>
#include <utility>

#include "libdynamo/os/cluster_clock.h"
#include "libdynamo/os/entropy.h"
#include "libdynamo/recipes/doubt.h"

namespace dynamo::recipes {
namespace {

using std::chrono::milliseconds;

/// Time between two reads of a client that waits, if nothing wakes it.
constexpr milliseconds pace{200};
/// A release wakes all waiting processes. If they wrote at once, their ballots would duel.
constexpr unsigned max_jitter_ms = 24;
/// How often a lock is released or taken away before its holder gives up.
constexpr int most_tries = 5;

bool is_given_up(const async::Io& io, const ClusterLock::Waiting& waiting) {
    return io.is_cancelled() || (waiting.is_cancelled && waiting.is_cancelled());
}

}  // namespace

Task<Result<Got>> ClusterLock::get() { return io_.get(key_, {.timeout = timeout_}); }

Task<Result<Stored>> ClusterLock::remove(const ContextToken& context) {
    return io_.del(key_, {.mode = PutMode::context, .context = context, .timeout = timeout_});
}

Task<Result<ClusterLock::State>> ClusterLock::read() {
    const auto got = co_await get();
    if (!got) {
        co_return std::unexpected(got.error());
    }
    const Values values = got->values();
    if (values.size() > 1) {
        co_return fail(Code::conflict,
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
    co_return state;
}

bool ClusterLock::is_own(const State& state) const {
    return state.holder && state.holder->id == self_.id;
}

milliseconds ClusterLock::State::overdue() const {
    return milliseconds(cluster_now_ms() - renewed_ms) - (holder ? holder->ttl : milliseconds(0));
}

Task<Result<std::optional<Holder>>> ClusterLock::take(Holder self, Waiting waiting) {
    const auto end = waiting.limit ? moment_now() + *waiting.limit : Moment::max();
    // Only the first waiter of a client uses the cluster.
    co_await io_.enter_queue(key_, Moment::max(), end);
    Result<std::optional<Holder>> other =
        fail(Code::cancelled, "the wait for the lock was cancelled");
    if (!io_.is_cancelled()) {
        // Each waiter alone may give up before it has watched a dead holder for its TTL.
        if (const auto* const watched = std::any_cast<OthersLock>(&io_.queue_note)) {
            other_ = *watched;
        }
        other = co_await contend(self, waiting, end);
        io_.queue_note = other_;
    }
    io_.leave_queue();
    co_return other;
}

Task<Result<std::optional<Holder>>> ClusterLock::contend(const Holder& self, const Waiting& waiting,
                                                         Moment end) {
    bool has_told = !waiting.on_error;
    std::optional<std::string> watched;  // the value when the time was over
    for (;;) {
        const auto next = moment_now() + pace;
        auto other = co_await try_to_take(self);
        if (other && !*other) {
            const auto prepared = co_await prepare_renewals();
            if (prepared) {
                co_return other;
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
        if (goes_on && !is_given_up(io_, waiting)) {
            const Moment left = (watched ? next : std::min(next, end)) - moment_now();
            const Task<> pause = other ? io_.await_change(key_, left) : io_.sleep(left);
            co_await pause;
        }
        if (goes_on && has_rivals_ && !is_given_up(io_, waiting)) {
            co_await io_.sleep(Moment(entropy_bits() % max_jitter_ms));
        }
        if (goes_on && !is_given_up(io_, waiting)) {
            continue;
        }
        if (sent_) {
            // The lock may stay taken until its TTL ends, so the error must not deny that.
            const auto released = co_await release();
            if (!released && !other) {
                other.error() = after_doubt(std::move(other.error()), true);
            }
        }
        co_return other;
    }
}

Task<Result<std::optional<Holder>>> ClusterLock::try_to_take(const Holder& self) {
    self_ = self;
    last_seen_.reset();
    const auto before = co_await read();
    if (!before) {
        co_return std::unexpected(before.error());
    }
    // An earlier attempt may have succeeded although its outcome was unknown.
    if (!is_own(*before)) {
        if (before->holder && !other_.has_ended(before->value, before->holder->ttl, moment_now())) {
            last_seen_ = *before;
            co_return before->holder;
        }
        const auto written = co_await write(*before);
        if (!written) {
            co_return std::unexpected(written.error());
        }
    }
    const auto after = co_await read();
    if (!after) {
        co_return std::unexpected(after.error());
    }
    if (!is_own(*after)) {
        has_rivals_ = true;
        // The other client may have released the lock since.
        const Holder other = after->holder.value_or(Holder{});
        co_return other;
    }
    self_ = after->holder.value_or(self_);
    context_ = after->context;
    token_ = after->token;
    co_return std::optional<Holder>();
}

/// Writes this process into the key. Success says only that the key shows the outcome.
Task<Result<void>> ClusterLock::write(const State& before) {
    PutOptions options{.timeout = timeout_};
    if (before.holder) {
        options.mode = PutMode::context;
        options.context = before.context;
    } else {
        options.if_absent = true;
    }
    // The read has told the cluster's time.
    self_.since = time_text(cluster_now_ms());
    const Moment sent = moment_now();
    const auto stored = co_await io_.put(key_, value_of(self_), options);
    if (stored || stored.error().applied != Applied::no) {
        sent_ = sent_.value_or(sent);
        co_return {};
    }
    const Code code = stored.error().code;
    co_return code == Code::conflict || code == Code::exists ? Result<void>()
                                                             : std::unexpected(stored.error());
}

Task<Result<void>> ClusterLock::prepare_renewals() {
    // A burst of the program's own requests must not cost it the lock.
    io_.is_urgent = true;
    lease_ = Lease(self_.ttl, sent_.value_or(Moment(0)));
    // A renewal that gets no answer must leave time for another one.
    timeout_ = std::min(io_.options().timeout, self_.ttl / 6);
    return moment_now() < lease_.renew_at() ? Task(Result<void>()) : renew();
}

Task<Result<void>> ClusterLock::renew() {
    ++self_.count;
    const Moment sent = moment_now();
    const PutOptions options{.mode = PutMode::context, .context = context_, .timeout = timeout_};
    auto stored = co_await io_.put(key_, value_of(self_), options);
    if (stored) {
        context_ = std::move(stored->context);
        lease_.renewed(sent);
        co_return {};
    }
    const auto now = co_await read();
    if (!now && now.error().code != Code::conflict) {
        lease_.not_renewed(moment_now());
        co_return std::unexpected(stored.error());
    }
    if (!now || !is_own(*now)) {
        lease_.lost(moment_now());
        co_return now ? fail(Code::conflict, now->holder ? text_of(*now->holder) + " has taken it"
                                                         : "it was taken away")
                      : std::unexpected(now.error());
    }
    context_ = now->context;
    if (now->holder->count == self_.count) {
        lease_.renewed(sent);
        co_return {};
    }
    lease_.not_renewed(moment_now());
    co_return std::unexpected(stored.error());
}

Task<Result<void>> ClusterLock::release(Moment last_try) {
    bool is_in_doubt = false;
    for (int tries = 1;; ++tries) {
        const auto now = co_await read();
        if (now && !is_own(*now)) {
            was_taken_away_ = !is_in_doubt;
            co_return {};
        }
        Result<Stored> deleted;
        if (now) {
            deleted = co_await remove(now->context);
        } else {
            deleted = std::unexpected(now.error());
        }
        if (deleted) {
            io_.announce(key_);
            co_return {};
        }
        if (tries == most_tries || moment_now() >= last_try) {
            co_return std::unexpected(after_doubt(deleted.error(), is_in_doubt));
        }
        is_in_doubt = is_in_doubt || deleted.error().applied != Applied::no;
        co_await io_.sleep(pace);
    }
}

Task<Result<std::optional<Holder>>> ClusterLock::take_away() {
    for (int tries = 1;; ++tries) {
        const auto got = co_await get();
        if (!got) {
            co_return std::unexpected(got.error());
        }
        const Values values = got->values();
        if (values.empty()) {
            co_return std::optional<Holder>();
        }
        const auto deleted = co_await remove(got->context);
        if (deleted) {
            co_return holder_from(values.front()->value);
        }
        // It may have been renewed since.
        if (deleted.error().code != Code::conflict || tries == most_tries) {
            co_return std::unexpected(deleted.error());
        }
    }
}

}  // namespace dynamo::recipes
