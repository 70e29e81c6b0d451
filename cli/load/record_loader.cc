#include "cli/load/record_loader.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "cli/common/io/output.h"
#include "dynamo/state.h"
#include "libdynamo/os/cluster_clock.h"
#include "libdynamo/os/entropy.h"
#include "libdynamo/recipes/copy_checks.h"

namespace dynamo::cli {
namespace {

/// Returns the versions that dyn-copy would write. Of equal siblings, a target with one value might
/// otherwise show the one that expires first.
Got as_copied(Got dumped) {
    std::vector<Version> live;
    for (const Version* version : recipes::live_versions(dumped.versions, 0)) {
        live.push_back(*version);
    }
    dumped.versions = std::move(live);
    return dumped;
}

Loaded why_not_restored(const Got& dumped) {
    if (!dumped.values().empty()) {
        return Loaded::same;
    }
    const auto has_expired = [](const Version& version) { return version.ends_ms != 0; };
    return std::ranges::any_of(dumped.versions, has_expired) ? Loaded::expired : Loaded::deleted;
}

}  // namespace

RecordLoader::RecordLoader(Client& client, const RingView& ring, const DumpHead& head,
                           Settings settings)
    : client_(client),
      ring_(ring),
      source_(register_source(head, ring.cluster_id)),
      settings_(std::move(settings)),
      runs_(client, settings_.w),
      copier_(client, ring,
              {.overwrite = settings_.restore == Restore::all,
               .dry_run = settings_.dry_run,
               .w = settings_.w}) {
    if (head.settings) {
        dumped_ring_.last_write_wins = head.settings->last_write_wins;
        dumped_ring_.rules = head.settings->rules;
    }
}

void RecordLoader::start(const std::string& key, const DumpRecord& record, const Done& done) {
    // A copy under another key must not drop siblings in silence.
    const bool is_copy = key != record.key;
    const bool latest_only =
        dumped_ring_.shows_latest_only(record.key) ||
        (!is_copy && (ring_.shows_latest_only(key) || ring_.is_consistent(key)));
    const auto dumped = read_state(record.as_read(), cluster_now_ms(), latest_only);
    if (!dumped) {
        return done(std::unexpected(dumped.error()));
    }
    // The holder of a lock has released it, or has lost it.
    const bool has_value = !dumped->values().empty() && !record.key.starts_with(".lock/");
    if (is_copy && has_value) {
        if (const auto fits = recipes::check_target_kind(ring_, key, *dumped); !fits) {
            return done(std::unexpected(fits.error()));
        }
    }
    if (settings_.restore != Restore::none) {
        if (!has_value) {
            return done(why_not_restored(*dumped));
        }
        return is_copy ? restore(key, as_copied(*dumped), done) : restore(key, *dumped, done);
    }
    const KeyState state = state_of(record);
    if (settings_.reads_first || settings_.dry_run) {
        return read_and_merge(key, state, has_value, done);
    }
    // The value of a foreign dump that is new to a node is new to readers: it stays as a sibling.
    const bool is_live = !dumped->values().empty();
    if (is_live && !latest_only && !settings_.order.was_loaded) {
        return merge_unread(key, state, has_value, true, done);
    }
    if (was_partition_empty(key)) {
        const bool may_change =
            is_live ||
            load_step(target(key, {}), state, settings_.order).value_or(LoadStep{}).changes;
        return merge_unread(key, state, has_value, may_change, done);
    }
    can_read_ ? read_and_merge(key, state, has_value, done)
              : merge_unread(key, state, has_value, true, done);
}

KeyState RecordLoader::state_of(const DumpRecord& record) const {
    const KeyState& state = plain_state(record);
    return ring_.is_consistent(record.key) ? register_state(state, record.as_read(), source_)
                                           : state;
}

bool RecordLoader::was_partition_empty(const std::string& key) const {
    const unsigned partition = ring_.partition_of(key);
    const auto size =
        partition < settings_.sizes.size() ? settings_.sizes[partition] : std::nullopt;
    return size && size->records == 0;
}

LoadTarget RecordLoader::target(const std::string& key, KeyState held) const {
    const bool is_consistent = ring_.is_consistent(key);
    return {std::move(held), is_consistent || ring_.shows_latest_only(key), is_consistent,
            cluster_now_ms()};
}

void RecordLoader::read(const std::string& key, unsigned r,
                        std::function<void(const Result<LoadTarget>&)> then) {
    ++reads_;
    client_.state_async(key, r, [this, key, r, then = std::move(then)](Result<KeyState> held) {
        --reads_;
        if (!held && is_retryable(held.error().code) && r != settings_.r) {
            return read(key, settings_.r, then);
        }
        // The cluster holds nothing of a lost key.
        held || held.error().code == Code::lost
            ? then(target(key, std::move(held).value_or(KeyState{})))
            : then(std::unexpected(held.error()));
    });
}

void RecordLoader::read_and_merge(const std::string& key, const KeyState& state, bool has_value,
                                  const Done& done) {
    const auto merge = [this, key, state, has_value, done](const Result<LoadTarget>& held) {
        if (held) {
            return merge_after_read(key, *held, state, has_value, done);
        }
        if (settings_.reads_first || settings_.dry_run) {
            return done(std::unexpected(held.error()));
        }
        // An exact count is not worth a failed load, nor a timeout for each key.
        can_read_ = false;
        merge_unread(key, state, has_value, true, done);
    };
    read(key, settings_.r, merge);
}

void RecordLoader::merge_after_read(const std::string& key, const LoadTarget& held,
                                    const KeyState& state, bool has_value, const Done& done) {
    auto step = load_step(held, state, settings_.order);
    if (!step) {
        return done(std::unexpected(step.error()));
    }
    if (settings_.reads_first || settings_.dry_run) {
        settings_.on_doubt(key, step->doubt);
    }
    Loaded outcome = Loaded::changed;
    if (!step->changes) {
        const auto present = read_state(held.held, held.now_ms, held.latest_only);
        const bool is_away = has_value && present && present->values().empty();
        outcome = is_away ? Loaded::kept_away : Loaded::same;
    }
    if (settings_.dry_run) {
        return done(outcome);
    }
    // Also without a change, so that W nodes have it.
    runs_.merge(key, std::move(step->state), [this, outcome, done](const Result<Merged>& merged) {
        if (!merged) {
            return done(std::unexpected(merged.error()));
        }
        has_stored_ = has_stored_ || merged->changed;
        // A client may have written the key since it was read.
        done(outcome == Loaded::changed && !merged->changed ? Loaded::same : outcome);
    });
}

void RecordLoader::merge_unread(const std::string& key, KeyState state, bool has_value,
                                bool may_change, const Done& done) {
    const auto conclude = [this, key, has_value, may_change, done](const Result<Merged>& merged) {
        if (!merged) {
            return done(std::unexpected(merged.error()));
        }
        has_stored_ = has_stored_ || merged->changed;
        if (merged->changed || !has_value) {
            return done(merged->changed && may_change ? Loaded::changed : Loaded::same);
        }
        client_.get_async(key, {.r = settings_.r}, [done](const Result<Got>& got) {
            done(got && got->values().empty() ? Loaded::kept_away : Loaded::same);
        });
    };
    runs_.merge(key, std::move(state), conclude);
}

/// What is written meanwhile becomes a sibling.
void RecordLoader::restore(const std::string& key, const Got& dumped, const Done& done) {
    if (ring_.is_consistent(key)) {
        return restore_consistent(key, dumped, done);
    }
    read(key, 0, [this, key, dumped, done](const Result<LoadTarget>& held) {
        if (!held) {
            return done(std::unexpected(held.error()));
        }
        const auto present = read_state(held->held, held->now_ms, held->latest_only);
        const NodeInfo& owner = ring_.nodes[ring_.owners[ring_.partition_of(key)].front()];
        auto state = restored_state(*held, dumped, owner.id, entropy_bits());
        if (!present || !state) {
            return done(std::unexpected(present ? state.error() : present.error()));
        }
        const auto found = recipes::compare_target(ring_, key, dumped, *present);
        if (found == recipes::TargetState::same) {
            return done(Loaded::same);
        }
        if (found != recipes::TargetState::absent && settings_.restore == Restore::deleted) {
            return done(Loaded::kept);
        }
        if (settings_.dry_run) {
            return done(Loaded::changed);
        }
        runs_.merge(key, std::move(*state), [done](const Result<Merged>& merged) {
            done(merged ? Result<Loaded>(Loaded::changed) : std::unexpected(merged.error()));
        });
    });
}

void RecordLoader::restore_consistent(const std::string& key, const Got& dumped, const Done& done) {
    const auto storing = copier_.store(key, dumped);
    storing.then([storing, done] {
        const Result<recipes::Copied> copied = storing.take();
        if (!copied) {
            return done(std::unexpected(copied.error()));
        }
        if (*copied == recipes::Copied::written) {
            return done(Loaded::changed);
        }
        done(*copied == recipes::Copied::kept ? Loaded::kept : Loaded::same);
    });
}

}  // namespace dynamo::cli
