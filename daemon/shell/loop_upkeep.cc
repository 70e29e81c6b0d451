// What the loop does besides requests: it watches the disk, and lets the storage engine tidy up.

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

#include "daemon/shell/loop.h"
#include "daemon/shell/process/process.h"

namespace dynamo {

namespace {

constexpr auto load_interval = std::chrono::seconds(1);
/// Free space is also checked each time this fraction of --min-free has arrived: a fast disk can
/// fill up within one interval. Small records may take several times their own size.
constexpr std::uint64_t looks_per_min_free = 16;
constexpr std::uint64_t least_bytes_between_looks = 256u << 10;
/// With less free than so many times --min-free, it is checked more often: a delete is a small
/// message, but the log gets the value too.
constexpr std::uint64_t nearly_full = 4;
constexpr auto load_interval_if_nearly_full = std::chrono::milliseconds(50);
constexpr auto turn_interval = std::chrono::seconds(30);
constexpr auto directory_scrub_interval = std::chrono::minutes(1);
/// How often the storage engine is asked whether it has work of its own, and one part in how many
/// of the time this work takes.
constexpr Duration tidy_interval = std::chrono::seconds(1);
constexpr Duration tidy_interval_if_full = std::chrono::milliseconds(20);
constexpr int tidy_share = 50;
constexpr int tidy_share_if_full = 2;

}  // namespace

std::uint64_t Loop::bytes_between_looks() const {
    return std::max(options_.min_free_bytes / looks_per_min_free, least_bytes_between_looks);
}

void Loop::sample_load(Instant now) {
    next_load_ = now + load_interval;
    taken_bytes_ = 0;
    options_.still_runs(now);
    if (now >= next_directory_scrub_) scrub_directory(now);
    if (now >= next_turn_) {
        next_turn_ = now + turn_interval;
        stats_.iteration.turn();
        stats_.commit.turn();
    }
    LoadSample sample;
    if (const auto usage = storage_.usage()) {
        usage_ = *usage;
        sample.free_bytes = usage->free_bytes;
        sample.stored_bytes = usage->stored_bytes;
        const bool was_full = is_full_;
        // Writes are accepted again only above a slightly higher mark, so that the state does not
        // change with every file.
        const auto least = options_.min_free_bytes + (was_full ? options_.min_free_bytes / 8 : 0);
        is_full_ = usage->free_bytes < least;
        if (usage->free_bytes < options_.min_free_bytes * nearly_full)
            next_load_ = now + load_interval_if_nearly_full;
        if (is_full_ && !was_full)
            log_.write(Severity::error,
                       fmt::format("refuses writes: {} bytes are free at {}, and --min-free is "
                                   "{}; delete keys, or free other space",
                                   usage->free_bytes, directory_.path().string(),
                                   options_.min_free_bytes));
        if (!is_full_ && was_full)
            log_.write(Severity::info,
                       fmt::format("accepts writes again: {} bytes are free", usage->free_bytes));
    } else {
        log_.write_rarely("usage", Severity::warning, usage.error().message);
    }
    sample.refuse_writes = is_full_;
    sample.refuse_deletes = is_full_ && sample.free_bytes < options_.min_free_bytes / 2;
    sample.last_commit = last_commit_;
    sample.gauges = gauges();
    node_.on_load(sample);
}

void Loop::scrub_directory(Instant now) {
    next_directory_scrub_ = now + directory_scrub_interval;
    for (const std::string& damage : directory_.scrub()) log_.write(Severity::warning, damage);
}

std::vector<std::pair<std::string, double>> Loop::gauges() const {
    auto gauges = gauges_of(stats_, transport_);
    gauges.emplace_back("storage.shards", static_cast<double>(storage_.shards().size()));
    gauges.emplace_back("storage.set_aside", static_cast<double>(options_.shards_set_aside));
    gauges.emplace_back("storage.repaired_copies",
                        static_cast<double>(directory_.repaired_copies()));
    gauges.emplace_back("storage.merged_records", static_cast<double>(usage_.merged_rows));
    gauges.emplace_back("storage.checkpoints", static_cast<double>(usage_.checkpoints));
    return gauges;
}

void Loop::tidy() {
    const Instant began = now_of_system().instant;
    // Tombstone GC waits for a flush.
    if (began < next_tidy_ && !(is_tidy_idle_ && storage_.is_flushing())) return;
    const auto more = storage_.tidy({is_full_, options_.min_free_bytes / 2});
    const Instant now = now_of_system().instant;
    is_tidy_idle_ = more && !*more && !storage_.is_flushing();
    next_tidy_ = now + (is_full_ || storage_.is_flushing() ? tidy_interval_if_full : tidy_interval);
    if (!more)
        log_.write_rarely("tidy", Severity::warning,
                          "the storage engine cannot do its upkeep: " + more.error().message);
    else if (*more)
        next_tidy_ = now + (now - began) * ((is_full_ ? tidy_share_if_full : tidy_share) - 1);
}

}  // namespace dynamo
