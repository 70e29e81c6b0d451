#include "cli/load/record_loader.h"

#include <algorithm>
#include <cstdlib>
#include <memory>
#include <optional>
#include <utility>

#include "cli/common/io/output.h"
#include "dynamo/state.h"

namespace dynamo::cli {
namespace {

std::chrono::milliseconds time_left(const Version& version) {
    return std::chrono::milliseconds(
        version.ends_ms == 0 ? 0 : std::max<std::int64_t>(version.ends_ms - wall_now_ms(), 1));
}

bool has_same_values(const Got& dumped, const Got& present) {
    const auto is_same = [](const Version* left, const Version* right) {
        // A restored TTL is counted from the moment of the write.
        constexpr std::int64_t slack_ms = 10'000;
        return left->value == right->value && std::abs(left->ends_ms - right->ends_ms) < slack_ms;
    };
    return std::ranges::is_permutation(dumped.values(), present.values(), is_same);
}

}  // namespace

RecordLoader::RecordLoader(Client& client, const RingView& ring, const DumpHead& head,
                           Settings settings)
    : client_(client), ring_(ring), settings_(settings) {
    if (head.settings) {
        dumped_ring_.last_write_wins = head.settings->last_write_wins;
        dumped_ring_.rules = head.settings->rules;
    }
}

void RecordLoader::start(const std::string& key, const DumpRecord& record, const Done& done) {
    const bool latest_only = dumped_ring_.shows_latest_only(record.key) ||
                             ring_.shows_latest_only(key) || ring_.is_consistent(key);
    const auto dumped = read_state(record.as_read(), wall_now_ms(), latest_only);
    if (!dumped) {
        return done(std::unexpected(dumped.error()));
    }
    // The holder of a lock has released it, or has lost it.
    const bool has_value = !dumped->values().empty() && !record.key.starts_with(".lock/");
    if (settings_.restore == Restore::none) {
        return merge(key, record.state, has_value, done);
    }
    return has_value ? restore(key, *dumped, done) : done(Loaded::same);
}

void RecordLoader::merge(const std::string& key, KeyState state, bool has_value, const Done& done) {
    const auto conclude = [this, key, has_value, done](const Result<bool>& changed) {
        if (!changed || *changed || !has_value) {
            return done(!changed ? std::unexpected(changed.error())
                                 : Result<Loaded>(*changed ? Loaded::changed : Loaded::same));
        }
        client_.get_async(key, {}, [done](const Result<Got>& got) {
            done(got && got->values().empty() ? Loaded::kept_away : Loaded::same);
        });
    };
    if (!settings_.dry_run) {
        return client_.merge_async(
            key, std::move(state), settings_.w, [conclude](const Result<Merged>& merged) {
                conclude(merged ? Result<bool>(merged->changed) : std::unexpected(merged.error()));
            });
    }
    client_.state_async(key, 0, [conclude, state = std::move(state)](const Result<KeyState>& held) {
        // The cluster holds nothing of a lost key.
        conclude(held || held.error().code == Code::lost
                     ? would_change(held.value_or(KeyState{}), state)
                     : std::unexpected(held.error()));
    });
}

void RecordLoader::restore(const std::string& key, const Got& dumped, const Done& done) {
    client_.get_async(key, {}, [this, key, dumped, done](const Result<Got>& got) {
        if (!got && got.error().code != Code::lost) {
            return done(std::unexpected(got.error()));
        }
        const Got present = got.value_or(Got{});
        if (has_same_values(dumped, present)) {
            return done(Loaded::same);
        }
        if (settings_.restore == Restore::deleted && !present.values().empty()) {
            return done(Loaded::kept);
        }
        return settings_.dry_run ? done(Loaded::changed) : write(key, dumped, present, done);
    });
}

/// Puts with one context become siblings of each other, and of what is written meanwhile.
void RecordLoader::write(const std::string& key, const Got& dumped, const Got& present,
                         const Done& done) {
    const Values values = dumped.values();
    struct Puts {
        std::size_t left = 0;
        std::optional<Error> error = {};
        bool may_have_changed = false;
    };
    const auto puts = std::make_shared<Puts>(Puts{.left = values.size()});
    const auto count = [puts, done](const auto& answer) {
        auto& [left, error, may_have_changed] = *puts;
        may_have_changed = may_have_changed || answer || answer.error().applied != Applied::no;
        if (!answer) {
            error = answer.error();
        }
        if (--left > 0) {
            return;
        }
        if (error && may_have_changed) {
            error->applied = Applied::maybe;
        }
        done(error ? std::unexpected(*error) : Result<Loaded>(Loaded::changed));
    };
    for (const Version* const version : values) {
        if (dumped.is_counter) {
            client_.set_counter_async(key, std::strtoll(version->value.c_str(), nullptr, 10),
                                      {.w = settings_.w, .ttl = time_left(*version)}, count);
        } else {
            client_.put_async(key, version->value,
                              {.mode = present.context.empty() ? PutMode::blind : PutMode::context,
                               .context = present.context,
                               .w = settings_.w,
                               .ttl = time_left(*version)},
                              count);
        }
    }
}

}  // namespace dynamo::cli
