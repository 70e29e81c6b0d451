// What the engine does about damage that it meets while it is open.
#include "daemon/storage/bdb/hooks/system.h"
#include "daemon/storage/bdb/storage.h"

namespace dynamo {
namespace {

/// A repair reads the whole table before it can know that the disk is too full.
constexpr auto retry_interval = std::chrono::seconds(10);
/// On a full disk no checkpoint comes.
constexpr auto max_scrub_wait = std::chrono::minutes(2);

}  // namespace

bool BdbStorage::repair_after(Table table, Error& error, bool was_poisoned) {
    if (environment_->is_stopped() || table.kind == Table::Kind::journal ||
        environment_->versions().damaged().contains(std::string(catalog_file)))
        return false;
    if (scans_ == 0 && !was_poisoned && std::chrono::steady_clock::now() >= next_repair_) {
        // The half of a write that the failed call has made is in the file that is replaced.
        const auto poison = std::exchange(poison_, std::nullopt);
        const auto repaired = repair(table);
        if (repaired) return true;
        if (!poison_) poison_ = poison;
        error = repaired.error();
        if (error.code == Code::corrupt) return false;
    } else {
        error.code = Code::storage;
    }
    if (poison_ && poison_->code == Code::corrupt) poison_ = error;
    environment_->versions().note_damage(tables_.file_of(table), "a part of it cannot be read");
    environment_->forget_damage();
    return false;
}

Result<void> BdbStorage::repair(Table table) {
    forget_position();
    if (auto begun = begin(); !begun) return begun;
    if (auto written = journal_.write_first_record(commits_ + 1); !written)
        return poison(written.error());
    const auto horizon = is_started_ ? helper_->horizon() : environment_->recovered_from();
    const auto salvage =
        repair_.rewrite(table, {transaction_, horizon, commits_ + (is_started_ ? 1 : 0),
                                std::max(horizon, journal_.last())});
    if (!salvage) {
        next_repair_ = std::chrono::steady_clock::now() + retry_interval;
        repair_failure_ = salvage.error().message;
        return salvage.error().code == Code::storage_full && !tables_.deletes_at_once()
                   ? std::unexpected(salvage.error())
                   : poison(salvage.error());
    }
    repair_failure_.clear();
    repack_.dropped(table);
    environment_->forget_damage();
    const auto before = get(Table::notes(), salvaged_key(table));
    if (!before) return poison(before.error());
    const Bytes note(1, static_cast<char>(*salvage));
    if (*salvage == Salvage::incomplete && !is_derived(table))
        if (auto locked = lock_out_older_releases(format_with_losses); !locked)
            return poison(locked.error());
    return put(Table::notes(), salvaged_key(table), std::max(note, before->value_or(Bytes{})));
}

Result<void> BdbStorage::repair_at_start() {
    const auto hidden = repair_.hidden_tables();
    if (!hidden) return std::unexpected(hidden.error());
    for (const Table table : *hidden) {
        if (table.kind == Table::Kind::journal)
            return fail(Code::corrupt, "a journal in " + environment_->place() + " is damaged");
        if (auto repaired = repair(table); !repaired) return repaired;
    }
    // A scan that meets damage has to be repeated.
    auto loaded = notes_.load(*this, commits_);
    if (!loaded && loaded.error().code == Code::storage) loaded = notes_.load(*this, commits_);
    if (!loaded) return loaded;
    if (auto done = commit(Durability::sync); !done) return done;
    repair_.remove_hidden();
    return {};
}

void BdbStorage::follow_damaged_log() {
    if (damaged_log_ == 0 || log_file_of(journal_.oldest()) <= damaged_log_) return;
    damaged_log_ = 0;
    helper_->hurry();
}

Result<bool> BdbStorage::repair_noted() {
    follow_damaged_log();
    const auto damaged = environment_->versions().damaged();
    if (damaged.empty() || std::chrono::steady_clock::now() < next_repair_) return false;
    auto repaired = repair_file(damaged.begin()->first);
    if (repaired) repaired = commit(Durability::sync);
    if (repaired) return true;
    rollback();
    return std::unexpected(repaired.error());
}

Result<void> BdbStorage::repair_file(const std::string& name) {
    const std::filesystem::path& directory = environment_->options().directory;
    if (name == catalog_file)
        return std::unexpected(environment_->error_of_file(damaged_page_error, "read " + name));
    if (const auto file = parse_file_name(name)) {
        if (name == tables_.file_of(file->table)) return repair(file->table);
        // It is a copy that was being made, or has been replaced.
        repack_.dropped(file->table);
        environment_->versions().forget_damage(name);
        return {};
    }
    environment_->notice(StorageNotice::warning,
                         (directory / name).string() +
                             " is damaged or missing; it is replaced, and nothing is lost");
    if (name == format_file) return journal_.restore_format();
    if (name == high_water_file) return high_water_->renew();
    const auto number = parse_log_name(name);
    if (!number) {
        helper_->hurry();
        return {};
    }
    // The file is deleted when the tables have all that it holds.
    if (auto begun = begin(); !begun) return begun;
    damaged_log_ = std::max(damaged_log_, *number);

    const auto filled = journal_.fill_file(commits_ + 1, *number);
    return filled ? filled : poison(filled.error());
}

std::string BdbStorage::trouble() const {
    if (const auto unread = environment_->failed_reads().any()) return unread->message;
    if (repair_failure_.empty() || environment_->versions().damaged().empty()) return {};
    return "cannot salvage a table: " + repair_failure_;
}

Result<Scrubbed> BdbStorage::scrub(BytesView first) {
    // A scrub that has ended has repaired all files, also those that a checkpoint replaces.
    follow_damaged_log();
    if (!first.empty() && (damaged_log_ != 0 || helper_->is_hurried()) &&
        std::chrono::steady_clock::now() < scrub_waits_until_)
        return Scrubbed{.next = Bytes(first)};
    auto step = scrub_.step(first);
    if (!step) return std::unexpected(step.error());
    if (!step->damaged.empty()) {
        scrub_waits_until_ = std::chrono::steady_clock::now() + max_scrub_wait;
        if (step->next.empty()) step->next = "~";  // after all names
    }
    Scrubbed read{step->bytes, step->damaged.empty() ? 0u : 1u, std::move(step->next)};
    // The catalog is repaired by the next open, for which broken() asks.
    if (read.damaged_files > 0)
        if (auto repaired = repair_file(step->damaged); !repaired && step->damaged != catalog_file)
            return std::unexpected(repaired.error());
    return read;
}

}  // namespace dynamo
