#include "tests/sim/disk.h"

#include <algorithm>
#include <ranges>
#include <utility>

#include "daemon/node/index/key_index.h"
#include "daemon/node/local/shard_set.h"
#include "libdynamo/base/check.h"

namespace dynamo::sim {

namespace {

/// Transactions that a shortened log may lose.
constexpr std::size_t log_kept = 64;

bool is_of_index(Table table, BytesView key) {
    return table == Table::trees() && key.starts_with(index_row);
}

std::unexpected<Error> engine_broken() {
    return fail(Code::corrupt, "the simulated engine has given up");
}

}  // namespace

class Disk::Shard final : public Storage {
  public:
    Shard(Disk& disk, unsigned number) : disk_(disk), number_(number) {}

    Result<std::optional<Bytes>> get(Table table, BytesView key) override {
        const Bytes row = disk_.row_for(number_, table, key);
        DYN_CHECK(holds(table, row));
        return disk_.get(table, row);
    }
    Result<void> put(Table table, BytesView key, BytesView value) override {
        table = table_for(table, key);
        const Bytes row = disk_.row_for(number_, table, key);
        DYN_CHECK(holds(table, row));
        return disk_.put(table, row, value);
    }
    Result<void> erase(Table table, BytesView key) override {
        table = table_for(table, key);
        const Bytes row = disk_.row_for(number_, table, key);
        DYN_CHECK(holds(table, row));
        return disk_.erase(table, row);
    }
    Result<void> scan(Table table, BytesView first, BytesView end, const Visit& visit) override {
        return disk_.scan(number_, table, disk_.row_for(number_, table, first),
                          disk_.row_for(number_, table, end), [&](BytesView row, BytesView value) {
                              return is_of_index(table, row)
                                         ? visit(Bytes(row).erase(index_row.size(), 1), value)
                                         : visit(row, value);
                          });
    }
    Result<void> drop(Table table) override {
        disk_.drop(number_, table);
        return {};
    }
    Result<void> commit(Durability durability) override {
        return disk_.commit(number_, durability);
    }
    std::uint64_t begin_sync() override { return disk_.begin_sync(number_); }
    Result<void> make_durable(bool /*secures_notes*/) override {
        if (disk_.sync(number_, disk_.last_commit(number_))) return {};
        return fail(Code::storage, "the simulated disk cannot sync");
    }
    [[nodiscard]] std::uint64_t synced() const override { return disk_.syncs_[number_].synced; }
    [[nodiscard]] bool has_changes() const override {
        return std::ranges::find(disk_.present_, number_, &Change::shard) != disk_.present_.end();
    }
    void rollback() override { disk_.take_back(number_, disk_.take_present(number_)); }
    Result<Usage> usage() override { return disk_.usage(); }
    Result<Scrubbed> scrub(BytesView /*first*/) override { return disk_.scrub_shard(number_); }
    [[nodiscard]] const std::map<Table, Salvage>& salvaged() const override {
        return disk_.salvaged_in(number_);
    }

  private:
    [[nodiscard]] Table table_for(Table table, BytesView key) const {
        return table == Table::notes() && salvaged_table(key) ? salvage_notes(number_) : table;
    }
    [[nodiscard]] bool holds(Table table, BytesView key) const {
        return disk_.shard_of(table, key) == number_;
    }

    Disk& disk_;
    unsigned number_;
};

std::vector<Storage*> Disk::divide(unsigned shards, std::uint16_t partitions) {
    shards_.clear();
    partitions_ = partitions;
    if (shards == 1) return {this};
    std::vector<Storage*> storages;
    storages.reserve(shards);
    for (unsigned shard = 0; shard < shards; ++shard)
        storages.push_back(shards_.emplace_back(std::make_unique<Shard>(*this, shard)).get());
    return storages;
}

Bytes Disk::row_for(unsigned shard, Table table, BytesView key) const {
    Bytes row(key);
    if (!shards_.empty() && is_of_index(table, key))
        row.insert(index_row.size(), 1, static_cast<char>(shard));
    return row;
}

bool Disk::is_missing_in_index(std::uint16_t partition, BytesView key) const {
    const unsigned shard = shard_of(Table::objects(partition), {});
    const Bytes* const state = peek(Table::trees(), row_for(shard, Table::trees(), index_row));
    return state != nullptr && *state == "c" &&
           peek(Table::trees(), row_for(shard, Table::trees(),
                                        Bytes(index_row).append("k").append(key))) == nullptr;
}

unsigned Disk::shard_of(Table table, BytesView key) const {
    if (shards_.empty()) return 0;
    if (table.kind == Table::Kind::journal) return table.partition;
    if (is_of_index(table, key)) return static_cast<unsigned char>(key[index_row.size()]);
    return home_of(table, key, partitions_, static_cast<unsigned>(shards_.size()));
}

Result<void> Disk::unharmed(const std::function<Result<void>()>& work) {
    const double failing_reads = std::exchange(failing_reads_, 0);
    const Full full = std::exchange(full_, Full::no);
    const bool sync_fails = std::exchange(sync_fails_, false);
    is_unharmed_ = true;
    auto done = work();
    is_unharmed_ = false;
    failing_reads_ = failing_reads;
    full_ = full;
    sync_fails_ = sync_fails;
    return done;
}

Result<void> Disk::check_read(Table table) {
    if (broken_) return engine_broken();
    if (!fails_reads() || !random_.chance(failing_reads_)) return {};
    if (tell_failed_read_) tell_failed_read_(table);
    return fail(Code::storage, "the simulated disk cannot read this");
}

Result<std::optional<Bytes>> Disk::get(Table table, BytesView key) {
    if (const auto read = check_read(table); !read) return std::unexpected(read.error());
    meet(table, key);
    const Bytes* row = peek(table, key);
    return row ? std::optional<Bytes>(*row) : std::nullopt;
}

const Bytes* Disk::peek(Table table, BytesView key) const {
    const auto rows = image_.find(table);
    if (rows == image_.end()) return nullptr;
    const auto row = rows->second.find(key);
    return row == rows->second.end() ? nullptr : &row->second;
}

const Bytes* Disk::peek_synced(Table table, BytesView key) const {
    const auto touches = [&](const Change& change) {
        return change.table == table && change.key == key;
    };
    if (std::ranges::any_of(present_, touches)) return nullptr;
    for (const Commit& commit : log_)
        if (!commit.is_synced && std::ranges::any_of(commit.changes, touches)) return nullptr;
    return peek(table, key);
}

void Disk::change(Table table, BytesView key, std::optional<Bytes> after) {
    Rows& rows = image_[table];
    const auto row = rows.find(key);
    Change change{table, Bytes(key), {}, after, shard_of(table, key)};
    if (row != rows.end()) change.before = row->second;
    if (after)
        rows.insert_or_assign(change.key, std::move(*after));
    else if (row != rows.end())
        rows.erase(row);
    present_.push_back(std::move(change));
}

void Disk::undo(Image& image, const std::vector<Change>& changes) {
    for (const Change& change : changes | std::views::reverse) {
        Rows& rows = image[change.table];
        if (change.before)
            rows.insert_or_assign(change.key, *change.before);
        else
            rows.erase(change.key);
    }
}

Result<void> Disk::put(Table table, BytesView key, BytesView value) {
    if (broken_) return engine_broken();
    if (full_ == Full::at_put) return fail(Code::storage_full, "the simulated disk is full");
    meet(table, key);
    change(table, key, Bytes(value));
    return {};
}

Result<void> Disk::erase(Table table, BytesView key) {
    if (table == Table::notes() && salvaged_table(key)) table = salvage_notes(0);
    meet(table, key);
    if (peek(table, key)) change(table, key, std::nullopt);
    return {};
}

Result<void> Disk::scan(Table table, BytesView first, BytesView end, const Visit& visit) {
    return scan(0, table, first, end, visit);
}

Result<void> Disk::scan(unsigned shard, Table table, BytesView first, BytesView end,
                        const Visit& visit) {
    if (auto read = check_read(table); !read) return read;
    if (meet([&](const Damage& one) { return one.shard == shard && one.table == table; }) > 0)
        return fail(Code::storage, "the simulated table was damaged, and is salvaged");
    const auto rows = image_.find(table);
    if (rows == image_.end()) return {};
    for (auto row = rows->second.lower_bound(first);
         row != rows->second.end() && is_before_end(row->first, end); ++row)
        if (shard_of(table, row->first) == shard && !visit(row->first, row->second)) break;
    return {};
}

Result<void> Disk::drop(Table table) {
    drop(0, table);
    return {};
}

void Disk::drop(unsigned shard, Table table) {
    meet([&](const Damage& one) { return one.shard == shard && one.table == table; });
    for (const auto& [key, value] : Rows(image_[table]))
        if (shard_of(table, key) == shard) change(table, key, std::nullopt);
}

std::vector<Disk::Change> Disk::take_present(unsigned shard) {
    const auto own = std::ranges::stable_partition(
        present_, [&](const Change& change) { return change.shard != shard; });
    std::vector<Change> taken(std::move_iterator(own.begin()), std::move_iterator(own.end()));
    present_.erase(own.begin(), own.end());
    return taken;
}

Result<void> Disk::commit(Durability durability) { return commit(0, durability); }

Result<void> Disk::commit(unsigned shard, Durability durability) {
    const auto cannot_sync = [] { return fail(Code::storage, "the simulated disk cannot sync"); };
    Syncs& syncs = syncs_[shard];
    if (std::ranges::find(present_, shard, &Change::shard) == present_.end()) {
        if (durability != Durability::sync || !wanted_sync(shard) || sync(shard, syncs.last))
            return {};
        return cannot_sync();
    }
    meet([&](const Damage& damage) { return damage.shard == shard && damage.is_met_by_commit; });
    std::vector<Change> changes = take_present(shard);
    // The last of several shards still has room in its log.
    const bool has_room = full_ != Full::at_commit || (shard > 0 && shard + 1 == shards_.size());
    if (!has_room || broken_ || commits_left_ == 0) {
        take_back(shard, changes);
        return has_room ? engine_broken() : fail(Code::storage_full, "the simulated disk is full");
    }
    --commits_left_;
    const auto is_over = [&](const Damage& one) { return one.shard == shard && one.is_salvaged; };
    const bool salvages = std::ranges::any_of(damage_, is_over);
    if (salvages && (std::exchange(sync_fails_, false) || sync_failed_)) {
        sync_failed_ = true;
        take_back(shard, changes);
        return cannot_sync();
    }
    std::erase_if(damage_, is_over);
    const bool will_fail = durability == Durability::sync && sync_fails_;
    if (watcher_ && !will_fail) watcher_(changes);
    log_.push_back({std::move(changes), ++syncs.last, std::exchange(when_synced_, {})});
    // Nothing brings back the rows of a file that was replaced.
    if (salvages) {
        flush();
        log_.clear();
    }
    if (durability == Durability::sync && !sync(shard, syncs.last)) return cannot_sync();
    while (log_.size() > log_kept && log_.front().is_synced) log_.pop_front();
    return {};
}

void Disk::Commit::note_synced() {
    is_synced = true;
    for (const auto& call : std::exchange(when_synced, {})) call();
}

std::uint64_t Disk::begin_sync(unsigned shard) {
    Syncs& syncs = syncs_[shard];
    syncs.wanted = syncs.last;
    if (begin_sync_) begin_sync_(shard);
    return syncs.wanted;
}

std::optional<std::uint64_t> Disk::wanted_sync(unsigned shard) const {
    const Syncs& syncs = syncs_[shard];
    return syncs.wanted > syncs.synced ? std::optional(syncs.wanted) : std::nullopt;
}

bool Disk::sync(unsigned shard, std::uint64_t commit) {
    const bool fails_now = std::exchange(sync_fails_, false);
    sync_failed_ = sync_failed_ || fails_now;
    if (fails_now) return false;
    syncs_[shard].synced = std::max(syncs_[shard].synced, commit);
    if (sync_failed_) return true;
    for (Commit& one : log_)
        if (!one.is_synced && one.changes.front().shard == shard && one.number <= commit)
            one.note_synced();
    return true;
}

void Disk::open() {
    broken_ = false;
    const bool sync_fails = std::exchange(sync_fails_, false);
    for (unsigned shard = 0; shard < syncs_.size(); ++shard)
        if (const auto wanted = wanted_sync(shard)) (void)sync(shard, *wanted);
    sync_fails_ = sync_fails;
}

std::size_t Disk::unsynced() const {
    return static_cast<std::size_t>(std::ranges::count(log_, false, &Commit::is_synced));
}

void Disk::flush() {
    if (sync_failed_) return;
    for (Commit& commit : log_) commit.note_synced();
}

void Disk::kill() {
    commits_left_ = SIZE_MAX;
    if (sync_failed_)
        lose_power(0);
    else
        rollback();
}

void Disk::rollback() {
    for (unsigned shard = 0; shard < shard_count(); ++shard) take_back(shard, take_present(shard));
}

void Disk::take_back(unsigned shard, const std::vector<Change>& changes) {
    undo(image_, changes);
    for (Damage& damage : damage_)
        if (damage.shard == shard) damage.is_salvaged = false;
}

Disk::Image Disk::committed_image() const {
    Image image = image_;
    undo(image, present_);
    return image;
}

Result<Usage> Disk::usage() {
    Usage usage{0, full_ == Full::no ? std::uint64_t{1} << 40 : 0};
    for (const auto& [table, rows] : image_)
        for (const auto& [key, value] : rows) usage.stored_bytes += key.size() + value.size();
    return usage;
}

/// One shard loses all that it can before the next loses anything.
void Disk::lose_power(std::size_t kept) {
    commits_left_ = SIZE_MAX;
    rollback();
    std::size_t lost = unsynced() - std::min(kept, unsynced());
    const std::size_t shards = std::max<std::size_t>(shards_.size(), 1);
    for (std::size_t turn = 0; turn < shards; ++turn) {
        for (std::size_t at = log_.size(); at-- > 0 && lost > 0;) {
            const Commit& commit = log_[at];
            if (commit.is_synced || commit.changes.front().shard != (kept + turn) % shards)
                continue;
            undo(image_, commit.changes);
            log_.erase(log_.begin() + static_cast<std::ptrdiff_t>(at));
            --lost;
        }
    }
    sync_failed_ = false;
    flush();
}

void Disk::shorten_log(std::size_t lost, bool is_noticed) {
    rollback();
    was_harmed_ = true;
    std::set<unsigned> shards;
    for (; lost > 0 && !log_.empty(); --lost, log_.pop_back()) {
        undo(image_, log_.back().changes);
        if (is_noticed) shards.insert(log_.back().changes.front().shard);
    }
    for (const unsigned shard : shards) {
        for (const Table table :
             {Table::hints(), Table::notes(), Table::reducible(), Table::trees()})
            note_salvage(table, shard, Salvage::incomplete);
        for (std::uint16_t partition = 0; partition < partitions_; ++partition)
            if (shard_of(Table::objects(partition), {}) == shard)
                note_salvage(Table::objects(partition), shard, Salvage::incomplete);
    }
    // Recovery ends with a checkpoint.
    present_.clear();
    flush();
    log_.clear();
}

std::optional<std::pair<Table, Bytes>> Disk::choose(Random& chosen) const {
    std::vector<std::pair<Table, Bytes>> rows;
    for (const auto& [table, content] : image_)
        if (table.kind == Table::Kind::objects)
            for (const auto& [row, record] : content) rows.emplace_back(table, row);
    if (rows.empty()) return std::nullopt;
    return rows[chosen.below(rows.size())];
}

std::optional<Bytes> Disk::record_at(Random chosen) const {
    auto row = choose(chosen);
    return row ? std::optional(std::move(row->second)) : std::nullopt;
}

void Disk::damage(Random chosen) {
    const auto row = choose(chosen);
    if (!row) return;
    was_harmed_ = true;
    flip(image_[row->first].find(row->second)->second, chosen);
}

void Disk::damage(const Bytes& key, Random chosen) {
    constexpr std::size_t position_bytes = 8;
    was_harmed_ = true;
    for (auto& [table, content] : image_)
        if (table.kind == Table::Kind::objects)
            for (auto& [row, record] : content)
                if (row.substr(position_bytes) == key) flip(record, chosen);
}

void Disk::flip(Bytes& record, Random& chosen) {
    char& byte = record[chosen.below(record.size())];
    byte = static_cast<char>(byte ^ (1 << chosen.below(8)));
}

void Disk::wipe() { restore({}); }

void Disk::restore(Image image) {
    present_.clear();
    image_ = std::move(image);
    // A copy of the files includes commits that awaited their sync. Restored, they are durable.
    const auto is_restored = [&](const Change& change) {
        const Bytes* row = peek(change.table, change.key);
        return change.table == Table::notes() || (row ? change.after == *row : !change.after);
    };
    for (Commit& commit : log_)
        if (std::ranges::all_of(commit.changes, is_restored)) commit.note_synced();
    log_.clear();
    damage_.clear();
    was_harmed_ = true;
    broken_ = sync_fails_ = sync_failed_ = false;
}

void Disk::heal() {
    failing_reads_ = 0;
    full_ = Full::no;
    sync_fails_ = false;
}

void Disk::fail_reads(double probability, Random random) {
    failing_reads_ = probability;
    random_ = random;
}

}  // namespace dynamo::sim
