#include "libdynamo/recipes/update.h"

#include <algorithm>
#include <utility>

#include "libdynamo/os/entropy.h"
#include "libdynamo/recipes/doubt.h"

namespace dynamo::recipes {

namespace {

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
void wait_a_moment(unsigned round) {
    const unsigned longest = 10 * std::min(round, 10u);
    sleep_for(std::chrono::milliseconds(5 + entropy_bits() % longest));
}

}  // namespace

Result<Updated> Update::run(const std::string& key) {
    key_ = key;
    Turn turn = Turn::wait_for(key, settings_.patience);

    // A very busy machine may need longer than one timeout to accept a connection. If no process
    // listens, the error comes at once.
    const auto begun = moment_now();
    auto ring = client_.cached_ring();
    while (!ring && moment_now() - begun >= client_.options().timeout / 2 &&
           may_retry(ring.error())) {
        ring = client_.cached_ring();
    }
    if (!ring) {
        return std::unexpected(ring.error());
    }
    ring_ = std::move(*ring);

    auto updated = in_turn();
    unlock();
    turn.end();
    if (!updated) {
        return std::unexpected(after_doubt(updated.error(), doubted_.has_value()));
    }
    return updated->absent ? updated : confirmed(updated->context);
}

/// Goes on without the lock if it cannot be had: an ordinary key is always writeable.
void Update::lock() {
    const std::string name =
        std::string(update_lock_prefix.substr(lock_prefix.size())) + RingView::position_of(key_);
    ClusterLock& lock = lock_.emplace(client_, name);
    const Holder self = this_process(client_.options().program, settings_.patience);
    unsigned failures = 0;
    for (unsigned round = 1;; ++round) {
        const auto other = lock.try_to_take(self);
        if ((other && !*other) || is_cancelled()) {
            return;
        }
        // Without a majority another attempt would only take as long again.
        if (!other &&
            (!is_retryable(other.error().code) || other.error().code == Code::too_few_nodes ||
             ++failures > settings_.retries)) {
            lock_.reset();
            return;
        }
        wait_a_moment(round);
    }
}

/// A lock that is not released ends after its TTL.
void Update::unlock() {
    if (lock_) {
        static_cast<void>(lock_->release());
        lock_.reset();
    }
}

void Update::pause() const {
    constexpr std::chrono::milliseconds step{20};
    constexpr std::chrono::milliseconds longest{500};
    sleep_for(std::min(step * (1u << std::min(retried_, 5u)), longest));
}

/// Waits before a retry, if the request was certainly not applied and retries are left.
bool Update::may_retry(const Error& error) {
    if (error.applied != Applied::no || !is_retryable(error.code) ||
        retried_ >= settings_.retries) {
        return false;
    }
    ++retried_;

    pause();
    return true;
}

Result<Got> Update::read() {
    for (;;) {
        auto got = client_.get(key_, {.r = settings_.r});
        if (got || !may_retry(got.error())) {
            return got;
        }
    }
}

/// Reads until the key has one value, or until siblings can be resolved. Another update may be
/// about to replace them.
Result<Got> Update::read_settled() {
    for (;;) {
        auto got = read();
        if (!got || got->values().size() <= 1 || settings_.resolve) {
            return got;
        }
        if (retried_ >= settings_.retries) {
            return fail(Code::conflict,
                        std::to_string(got->values().size()) +
                            " siblings, nothing was written; merge them with dyn-merge");
        }
        ++retried_;
        pause();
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

Result<void> Update::compute_from(const Base& base) {
    if (!function_) {
        result_ = base.value;
        computed_ = base;
        return {};
    }
    auto result = function_(base.absent ? std::nullopt : std::optional(base.value));
    if (!result) {
        return std::unexpected(result.error());
    }

    ++runs_;
    result_ = std::move(*result);
    computed_ = base;
    return {};
}

PutOptions Update::options_for(const Got& got) const {
    return {.mode = PutMode::context,
            .context = got.context,
            .w = settings_.w,
            .ttl = settings_.ttl.value_or(time_left(got.values()))};
}

/// Returns nothing if another client was first.
Result<std::optional<ContextToken>> Update::compare_and_set(const Got& got) {
    std::optional<Error> unknown;
    for (;;) {
        auto stored = client_.put(key_, result_, options_for(got));
        if (stored) {
            return std::move(stored->context);
        }
        const Error& error = stored.error();
        // At most one put with this context succeeds, so it can be repeated. But a conflict may
        // then be with the first one.
        if (error.applied != Applied::no && retried_++ < settings_.retries) {
            unknown = error;
        } else if (error.code == Code::conflict && !unknown) {
            return std::nullopt;
        } else if (error.code == Code::conflict || !may_retry(error)) {
            return std::unexpected(unknown.value_or(error));
        }
    }
}

/// A put would make an ordinary value of it, and lose additions.
Result<Updated> Update::expire_counter(const Got& got) {
    const auto ttl = settings_.ttl.value_or(std::chrono::milliseconds(0));
    const bool expires = got.values().front()->ends_ms != 0;
    if (expires) {
        return fail(Code::refused,
                    "the expiry of a counter is fixed; start it anew with dyn-incr --set; nothing "
                    "was written");
    }
    result_ = got.values().front()->value;
    if (ttl.count() > 0) {
        if (const auto added = client_.add(key_, 0, {.w = settings_.w, .ttl = ttl}); !added) {
            return std::unexpected(added.error());
        }
    }
    return Updated{false, result_, got.context, runs_};
}

/// Stores the new value. Returns nothing if it was not stored and the caller should read the key
/// again.
Result<std::optional<ContextToken>> Update::put(const Got& got) {
    auto stored = client_.put(key_, result_, options_for(got));
    if (stored) {
        return std::move(stored->context);
    }
    const Error& error = stored.error();
    if (may_retry(error)) {
        return std::nullopt;
    }
    if (error.applied != Applied::no) {
        doubted_ = got;
    }
    if (error.code != Code::timed_out || retried_ >= settings_.retries) {
        return std::unexpected(error);
    }
    ++retried_;
    return std::nullopt;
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

Result<Updated> Update::in_turn() {
    const bool is_consistent = ring_->is_consistent(key_);
    bool needs_lock = !is_consistent;
    for (unsigned round = 1;; ++round) {
        if (is_cancelled()) {
            return fail(Code::cancelled, "the update was cancelled");
        }
        const auto got = read_settled();
        if (got && doubted_) {
            const auto settled = settle_doubt(*got);
            if (!settled) {
                return std::unexpected(settled.error());
            }
            if (*settled) {
                return **settled;
            }
        }
        const auto base = !got       ? std::unexpected(got.error())
                          : doubted_ ? *computed_
                                     : base_of(*got);
        if (!base) {
            return std::unexpected(base.error());
        }
        if (base->absent && (settings_.if_present || !function_)) {
            return Updated{.absent = true, .value = {}, .context = {}};
        }
        if (got->is_counter && !function_) {
            return expire_counter(*got);
        }
        // The first run comes before the lock, so that a slow or failing function blocks no others.
        if (computed_ != *base) {
            if (const auto ran = compute_from(*base); !ran) {
                return std::unexpected(ran.error());
            }
            if (!is_consistent && !needs_lock) {
                continue;  // clients that take no lock may have written meanwhile
            }
        }
        if (std::exchange(needs_lock, false)) {
            lock();
            continue;
        }
        const auto context = is_consistent ? compare_and_set(*got) : put(*got);
        if (!context) {
            return std::unexpected(context.error());
        }
        if (*context) {
            return Updated{false, result_, **context, runs_};
        }
        wait_a_moment(round);
    }
}

/// Checks whether another client wrote at the same time.
Result<Updated> Update::confirmed(const ContextToken& context) {
    Updated done{false, result_, context, runs_};
    if (ring_->shows_latest_only(key_) || ring_->is_consistent(key_)) {
        return done;
    }
    const auto after = read();
    if (!after) {
        Error error = after.error();
        error.applied = Applied::yes;
        error.message += "; the update itself is stored, so read the key again";
        return std::unexpected(error);
    }
    const auto beside = std::ranges::count_if(after->versions, [&](const Version& version) {
        return !version.tombstone && !ring_->covers(key_, context, version);
    });
    const bool mine_stands = std::ranges::any_of(after->versions, [&](const Version& version) {
        return !version.tombstone && ring_->covers(key_, context, version);
    });
    if (mine_stands && beside > 0) {
        return fail(Code::conflict,
                    "stored, but another client wrote at the same time, so the key has siblings; "
                    "merge them with dyn-merge",
                    Applied::yes);
    }
    return done;
}

}  // namespace dynamo::recipes
