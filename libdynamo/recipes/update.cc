#include "libdynamo/recipes/update.h"

#include <algorithm>
#include <exception>
#include <utility>

#include "libdynamo/os/entropy.h"
#include "libdynamo/recipes/doubt.h"
#include "libdynamo/ring/rules.h"
#include "libdynamo/text/reserved_keys.h"
#include "libdynamo/text/rule_commands.h"

namespace dynamo::recipes {

namespace {

constexpr Moment turn_poll{2};

auto live_dots(const Got& got) {
    std::vector<std::pair<std::uint64_t, std::uint64_t>> dots;
    for (const Version& version : got.versions) {
        if (!version.tombstone) {
            dots.emplace_back(version.birth, version.counter);
        }
    }
    std::ranges::sort(dots);
    return dots;
}

/// The time is random, so that clients do not all try again at the same moment.
Moment a_moment(unsigned round) {
    const unsigned longest = 10 * std::min(round, 10u);
    return Moment(5 + entropy_bits() % longest);
}

}  // namespace

Task<Result<Updated>> Update::run(std::string key, std::chrono::milliseconds timeout) {
    key_ = std::move(key);
    if (timeout.count() > 0 && timeout < std::chrono::years(1)) {
        deadline_ = moment_now() + timeout;
        io_.set_deadline(deadline_);
    }
    Turn turn = co_await await_turn();
    Result<Updated> updated;
    std::exception_ptr thrown;  // by the function
    try {
        updated = co_await in_turn();
    } catch (...) {
        thrown = std::current_exception();
    }
    io_.set_deadline(Moment::max());
    // A lock that is not released ends after its TTL.
    if (lock_ && lock_->may_be_held()) {
        lock_->set_timeout(std::min(timeout, io_.options().timeout));
        std::ignore = co_await lock_->release(deadline_);
    }
    if (turn.end() && io_.client() != nullptr) {
        co_await io_.sleep(turn_poll);  // so that a busy process starves no other
    }
    io_.leave_queue();
    if (thrown) {
        std::rethrow_exception(thrown);
    }
    if (!updated) {
        if (updated.error().code == Code::cancelled && moment_now() >= deadline_) {
            updated = fail(Code::timed_out,
                           "the update took longer than its timeout; nothing was written",
                           updated.error().applied);
        }
        co_return std::unexpected(after_doubt(updated.error(), doubted_.has_value()));
    }
    if (updated->absent) {
        co_return updated;
    }
    // The value is stored, so the last read gets its time also if the call has none left.
    deadline_ = std::max(deadline_, moment_now() + std::min(timeout, io_.options().timeout));
    co_return co_await confirmed(updated->context);
}

Task<Turn> Update::await_turn() {
    const Moment patience = std::min<Moment>(settings_.patience, std::chrono::hours(24));
    const std::string queue = "update " + key_;
    co_await io_.enter_queue(queue, patience, deadline_);
    const bool may_block = io_.client() == nullptr;
    for (Turn::Wait wait(key_, patience); !is_cancelled();) {
        if (auto turn = wait.step(may_block ? deadline_ - moment_now() : Moment(0))) {
            co_return std::move(*turn);
        }
        if (!may_block) {
            co_await io_.sleep(turn_poll);
        }
    }
    co_return Turn();
}

/// A very busy machine may need longer than one timeout to accept a connection. If no process
/// listens, the error comes at once.
Task<Result<void>> Update::learn_ring() {
    for (const auto begun = moment_now(); !is_cancelled();) {
        const auto ring = co_await io_.ring(false);
        if (ring) {
            ring_ = *ring;
            co_return {};
        }
        if (moment_now() - begun < io_.options().timeout / 2 || !may_retry(ring.error())) {
            co_return std::unexpected(ring.error());
        }
        co_await pause();
    }
    co_return fail(Code::cancelled, "the update was cancelled");
}

/// Goes on without the lock if it cannot be had: an ordinary key is always writeable.
Task<> Update::lock() {
    const std::string name =
        std::string(update_lock_prefix.substr(lock_prefix.size())) + RingView::position_of(key_);
    ClusterLock& lock = lock_.emplace(io_, name);
    const Holder self = this_process(io_.options().program, settings_.patience);
    unsigned failures = 0;
    for (unsigned round = 1; !is_cancelled(); ++round) {
        lock.set_timeout(request_timeout());
        const auto other = co_await lock.try_to_take(self);
        if ((other && !*other) || is_cancelled()) {
            break;
        }
        // Without a majority another attempt would only take as long again.
        if (!other &&
            (!is_retryable(other.error().code) || other.error().code == Code::too_few_nodes ||
             ++failures > settings_.retries)) {
            lock_.reset();
            break;
        }
        co_await io_.sleep(a_moment(round));
    }
    co_return {};
}

Task<> Update::pause() {
    constexpr std::chrono::milliseconds step{20};
    constexpr std::chrono::milliseconds longest{500};
    return io_.sleep(std::min(step * (1u << std::min(retried_, 5u)), longest));
}

std::chrono::milliseconds Update::request_timeout() const {
    const Moment left = deadline_ - moment_now();
    return left >= io_.options().timeout ? Moment(0) : std::max(left, Moment(1));
}

/// Counts a retry, if the request was certainly not applied and retries are left.
bool Update::may_retry(const Error& error) {
    if (error.applied != Applied::no || !is_retryable(error.code) ||
        retried_ >= settings_.retries || moment_now() >= deadline_) {
        return false;
    }
    ++retried_;
    return true;
}

Task<Result<Got>> Update::get() {
    for (;;) {
        const GetOptions options{.r = settings_.r, .timeout = request_timeout()};
        auto got = co_await io_.get(key_, options);
        if (got || !may_retry(got.error())) {
            co_return got;
        }
        co_await pause();
    }
}

/// Reads until the key has one value, or until siblings can be resolved. Another update may be
/// about to replace them.
Task<Result<Got>> Update::read() {
    if (is_cancelled()) {
        co_return fail(Code::cancelled, "the update was cancelled");
    }
    ++reads_;
    for (;;) {
        auto got = co_await get();
        if (!got || got->values().size() <= 1 || settings_.resolve) {
            co_return got;
        }
        if (retried_ >= settings_.retries) {
            co_return fail(Code::conflict,
                           std::to_string(got->values().size()) +
                               " siblings, nothing was written; merge them with dyn-merge" +
                               siblings_advice(key_, rule_for(ring_->rules, key_)));
        }
        ++retried_;
        co_await pause();
    }
}

Result<Update::Base> Update::base_of(const Got& got) const {
    Base base;

    const auto values = got.values();
    base.absent = values.empty();
    if (values.size() == 1) {
        base.value = values.front()->value;
    } else if (values.size() > 1) {
        auto merged = settings_.resolve(values);
        if (!merged) {
            return std::unexpected(merged.error());
        }
        base.value = std::move(*merged);
    }
    return base;
}

Task<Result<void>> Update::compute_from(const Base& base) {
    if (!function_) {
        result_ = base.value;
        computed_ = base;
        co_return {};
    }
    const auto old = base.absent ? std::nullopt : std::optional(base.value);
    auto result = co_await function_(old);
    if (!result) {
        co_return std::unexpected(result.error());
    }

    ++runs_;
    result_ = std::move(*result);
    computed_ = base;
    co_return is_cancelled() ? fail(Code::cancelled, "the update was cancelled") : Result<void>();
}

Next Update::put() const {
    return {.kind = Next::Kind::put,
            .value = &result_,
            .ttl = settings_.ttl == keep_ttl ? std::nullopt : settings_.ttl,
            .w = settings_.w,
            .timeout = request_timeout()};
}

Task<Result<Next>> Update::on_written(const Got& got, const Result<Stored>& stored) {
    if (stored) {
        updated_ = {false, result_, stored->context, runs_};
        co_return Next();
    }
    const auto deciding = ring_->is_consistent(key_) ? after_failed_swap(stored.error())
                                                     : after_failed_put(got, stored.error());
    const auto next = co_await deciding;
    if (next && next->kind == Next::Kind::read) {
        co_await io_.sleep(a_moment(reads_));
    }
    co_return next;
}

/// At most one put with this context succeeds, so it can be repeated. But a conflict may then be
/// with the first one.
Task<Result<Next>> Update::after_failed_swap(const Error& error) {
    if (error.applied != Applied::no && retried_++ < settings_.retries) {
        doubt_ = error;
    } else if (error.code == Code::conflict && !doubt_) {
        co_return Next{Next::Kind::read};
    } else if (error.code == Code::conflict || !may_retry(error)) {
        co_return std::unexpected(doubt_.value_or(error));
    } else {
        co_await pause();
    }
    co_return put();
}

/// A put would make an ordinary value of it, and lose additions.
Task<Result<Next>> Update::expire_counter(const Got& got) {
    const auto ttl = settings_.ttl.value_or(std::chrono::milliseconds(0));
    const bool expires = got.values().front()->ends_ms != 0;
    if (expires) {
        co_return fail(
            Code::refused,
            "the expiry of a counter is fixed; start it anew with dyn-incr --set; nothing "
            "was written");
    }
    result_ = got.values().front()->value;
    if (ttl.count() != 0 && ttl != keep_ttl) {
        const AddOptions options{.w = settings_.w, .ttl = ttl};
        const auto added = co_await io_.add(key_, 0, options);
        if (!added) {
            co_return std::unexpected(added.error());
        }
    }
    updated_ = {false, result_, got.context, runs_};
    co_return Next();
}

Task<Result<Next>> Update::after_failed_put(const Got& got, const Error& error) {
    if (may_retry(error)) {
        co_await pause();
        co_return Next{Next::Kind::read};
    }
    if (error.applied != Applied::no) {
        doubted_ = got;
    }
    if (error.code != Code::timed_out || retried_ >= settings_.retries) {
        co_return std::unexpected(error);
    }
    ++retried_;
    co_return Next{Next::Kind::read};
}

/// The function must not run again: it may get its own result, or a value that was made of it.
Result<std::optional<Updated>> Update::settle_doubt(const Got& now) const {
    if (live_dots(now) == live_dots(*doubted_)) {
        return std::nullopt;
    }
    const Values values = now.values();
    if (values.size() != 1 || values.front()->value != result_) {
        return fail(Code::conflict, "another client has changed the key");
    }
    return Updated{false, result_, now.context, runs_};
}

Task<Result<Updated>> Update::in_turn() {
    const auto learned = co_await learn_ring();
    if (!learned) {
        co_return std::unexpected(learned.error());
    }
    needs_lock_ = !ring_->is_consistent(key_);
    const auto ended = co_await read_modify_write(io_, key_, *this);
    if (!ended) {
        co_return std::unexpected(ended.error());
    }
    co_return std::move(updated_);
}

Task<Result<Next>> Update::modify(Result<Got>& got) {
    if (!got) {
        co_return std::unexpected(got.error());
    }
    if (doubted_) {
        const auto settled = settle_doubt(*got);
        if (!settled) {
            co_return std::unexpected(settled.error());
        }
        if (*settled) {
            updated_ = **settled;
            co_return Next();
        }
    }
    const auto base = doubted_ ? *computed_ : base_of(*got);
    if (!base) {
        co_return std::unexpected(base.error());
    }
    if (base->absent && (settings_.if_present || !function_)) {
        updated_.absent = true;
        co_return Next();
    }
    if (got->is_counter && !function_) {
        co_return co_await expire_counter(*got);
    }
    // The first run comes before the lock, so that a slow or failing function blocks no others.
    if (computed_ != *base) {
        const auto ran = co_await compute_from(*base);
        if (!ran) {
            co_return std::unexpected(ran.error());
        }
        if (!ring_->is_consistent(key_) && !needs_lock_) {
            co_return Next{Next::Kind::read};  // clients that take no lock may have written
        }
    }
    if (std::exchange(needs_lock_, false)) {
        co_await lock();
        co_return Next{Next::Kind::read};
    }
    co_return put();
}

/// Checks whether another client wrote at the same time.
Task<Result<Updated>> Update::confirmed(const ContextToken& context) {
    Updated done{false, result_, context, runs_};
    if (ring_->shows_latest_only(key_) || ring_->is_consistent(key_)) {
        co_return done;
    }
    const auto after = co_await get();
    if (!after) {
        Error error = after.error();
        error.applied = Applied::yes;
        error.message += "; the update itself is stored, so read the key again";
        co_return std::unexpected(error);
    }
    const auto beside = std::ranges::count_if(after->versions, [&](const Version& version) {
        // A repeated put may have stored it twice.
        return !version.tombstone && version.value != result_ &&
               !ring_->covers(key_, context, version);
    });
    const bool mine_stands = std::ranges::any_of(after->versions, [&](const Version& version) {
        return !version.tombstone && ring_->covers(key_, context, version);
    });
    if (mine_stands && beside > 0) {
        co_return fail(
            Code::conflict,
            "stored, but another client wrote at the same time, so the key has siblings; "
            "merge them with dyn-merge" +
                siblings_advice(key_, rule_for(ring_->rules, key_)),
            Applied::yes);
    }
    co_return done;
}

}  // namespace dynamo::recipes
