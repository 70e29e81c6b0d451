#include "cli/load/record_loader.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "cli/common/dumps/values.h"
#include "cli/common/io/output.h"
#include "dynamo/state.h"
#include "libdynamo/os/cluster_clock.h"
#include "libdynamo/os/entropy.h"

namespace dynamo::cli {
namespace {

auto when_written(const RecordLoader::Done& done) {
    return [done](const auto& answer) {
        done(answer ? Result<Loaded>(Loaded::changed) : std::unexpected(answer.error()));
    };
}

}  // namespace

RecordLoader::RecordLoader(Client& client, const RingView& ring, const DumpHead& head,
                           Settings settings)
    : client_(client), ring_(ring), settings_(std::move(settings)), runs_(client, settings_.w) {
    if (head.settings) {
        dumped_ring_.last_write_wins = head.settings->last_write_wins;
        dumped_ring_.rules = head.settings->rules;
    }
}

void RecordLoader::start(const std::string& key, const DumpRecord& record, const Done& done) {
    const bool latest_only = dumped_ring_.shows_latest_only(record.key) ||
                             ring_.shows_latest_only(key) || ring_.is_consistent(key);
    const auto dumped = read_state(record.as_read(), cluster_now_ms(), latest_only);
    if (!dumped) {
        return done(std::unexpected(dumped.error()));
    }
    // The holder of a lock has released it, or has lost it.
    const bool has_value = !dumped->values().empty() && !record.key.starts_with(".lock/");
    if (settings_.restore != Restore::none) {
        return has_value ? restore(key, *dumped, done) : done(Loaded::same);
    }
    if (!settings_.reads_first && !settings_.dry_run) {
        return merge(key, state_of(record), has_value, done);
    }
    read(key, done, [this, key, state = state_of(record), has_value, done](const LoadTarget& held) {
        auto step = load_step(held, state, settings_.order);
        if (!step) {
            return done(std::unexpected(step.error()));
        }
        settings_.on_doubt(key, step->doubt);
        // Also without a change, so that W nodes have it.
        settings_.dry_run ? conclude(key, step->changes, has_value, done)
                          : merge(key, std::move(step->state), has_value, done);
    });
}

LoadTarget RecordLoader::target(const std::string& key, KeyState held) const {
    const bool is_consistent = ring_.is_consistent(key);
    return {std::move(held), is_consistent || ring_.shows_latest_only(key), is_consistent,
            cluster_now_ms()};
}

void RecordLoader::read(const std::string& key, const Done& done,
                        std::function<void(const LoadTarget&)> then) {
    client_.state_async(key, settings_.r,
                        [this, key, done, then = std::move(then)](Result<KeyState> held) {
                            // The cluster holds nothing of a lost key.
                            held || held.error().code == Code::lost
                                ? then(target(key, std::move(held).value_or(KeyState{})))
                                : done(std::unexpected(held.error()));
                        });
}

void RecordLoader::merge(const std::string& key, KeyState state, bool has_value, const Done& done) {
    runs_.merge(key, std::move(state), [this, key, has_value, done](const Result<Merged>& merged) {
        merged ? conclude(key, merged->changed, has_value, done)
               : done(std::unexpected(merged.error()));
    });
}

void RecordLoader::conclude(const std::string& key, bool changed, bool has_value,
                            const Done& done) {
    if (changed || !has_value) {
        return done(changed ? Loaded::changed : Loaded::same);
    }
    client_.get_async(key, {}, [done](const Result<Got>& got) {
        done(got && got->values().empty() ? Loaded::kept_away : Loaded::same);
    });
}

std::optional<Loaded> RecordLoader::without_write(const std::string& key, const Got& dumped,
                                                  const Got& present) const {
    if (has_same_values(ring_, key, dumped.versions, present.versions, cluster_now_ms())) {
        return Loaded::same;
    }
    if (settings_.restore == Restore::deleted && !present.values().empty()) {
        return Loaded::kept;
    }
    return settings_.dry_run ? std::optional(Loaded::changed) : std::nullopt;
}

/// What is written meanwhile becomes a sibling.
void RecordLoader::restore(const std::string& key, const Got& dumped, const Done& done) {
    if (ring_.is_consistent(key)) {
        return restore_consistent(key, dumped, done);
    }
    read(key, done, [this, key, dumped, done](const LoadTarget& held) {
        const auto present = read_state(held.held, held.now_ms, held.latest_only);
        const NodeInfo& owner = ring_.nodes[ring_.owners[ring_.partition_of(key)].front()];
        auto state = restored_state(held, dumped, owner.id, entropy_bits());
        if (!present || !state) {
            return done(std::unexpected(present ? state.error() : present.error()));
        }
        if (const auto outcome = without_write(key, dumped, *present)) {
            return done(*outcome);
        }
        runs_.merge(key, std::move(*state), when_written(done));
    });
}

void RecordLoader::restore_consistent(const std::string& key, const Got& dumped, const Done& done) {
    client_.get_async(key, {}, [this, key, dumped, done](const Result<Got>& got) {
        if (!got && got.error().code != Code::lost) {
            return done(std::unexpected(got.error()));
        }
        const Got present = got.value_or(Got{});
        if (const auto outcome = without_write(key, dumped, present)) {
            return done(*outcome);
        }
        const Version& version = dumped.versions.front();
        client_.put_async(key, version.value,
                          {.mode = present.context.empty() ? PutMode::blind : PutMode::context,
                           .context = present.context,
                           .w = settings_.w,
                           .ttl = expire_at(version.ends_ms)},
                          when_written(done));
    });
}

}  // namespace dynamo::cli
