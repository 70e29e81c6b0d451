// The disk of one simulated node: tables in memory, with the history that a crash can undo.
//
//     synced image │ committed, not synced: 1 2 3 ... │ the present transaction
//                  └── power loss keeps a prefix ─────┘  └── any crash undoes it
//
// Kept as one image and undo lists, newest last. A commit with Durability::sync leaves nothing to
// undo; one with `os` stays undoable by power loss until sync() or flush().
//
// A disk may be divided into shards. They share the image, but each has its own transaction and
// syncs only its own commits, so power loss keeps a prefix of each.
//
// Its faults are those that Berkeley DB was seen to have: a record with flipped bits; a damaged
// page, whose table is salvaged when a call meets it (daemon/storage/storage.h); a log that ends
// early; an engine whose calls all fail; an fsync that fails, after which the library says that all
// is well.
//
// Threads: one
// Errors:  those it is told to make: reads that fail, a disk that is full, an engine that is broken
#pragma once

#include <algorithm>
#include <array>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "daemon/node/runtime/options.h"
#include "daemon/storage/storage.h"
#include "libdynamo/base/random.h"

namespace dynamo::sim {

class Disk final : public Storage {
  public:
    using Rows = std::map<Bytes, Bytes, std::less<>>;
    using Image = std::map<Table, Rows>;

    /// One write of a transaction, in order; no `after`: an erase.
    struct Change {
        Table table;
        Bytes key;
        std::optional<Bytes> before;
        std::optional<Bytes> after;
        unsigned shard = 0;
        bool is_salvage = false;  ///< the engine made it, not the node
    };
    /// Told of each transaction when it has been committed.
    using Watcher = std::function<void(const std::vector<Change>&)>;
    void watch(Watcher watcher) { watcher_ = std::move(watcher); }
    /// For the watcher: has something called when the disk has that transaction.
    void when_synced(std::function<void()> call) { when_synced_.push_back(std::move(call)); }

    /// The helper thread is the caller's: `begin` is told of the shard that asks for a sync.
    void on_sync_wanted(std::function<void(unsigned)> begin) { begin_sync_ = std::move(begin); }
    /// Returns the last commit of the shard that waits for a sync; none if the disk has it.
    [[nodiscard]] std::optional<std::uint64_t> wanted_sync(unsigned shard) const;
    [[nodiscard]] std::uint64_t last_commit(unsigned shard) const { return syncs_[shard].last; }
    /// Syncs the shard up to that commit. Returns false if that fails.
    [[nodiscard]] bool sync(unsigned shard, std::uint64_t commit);
    [[nodiscard]] bool has_failed_sync() const { return sync_failed_; }

    /// Returns the storages of so many shards. Each may touch only the rows that belong to it.
    [[nodiscard]] std::vector<Storage*> divide(unsigned shards, std::uint16_t partitions);
    /// Only so many more commits with changes are made: the process dies at the next.
    void allow_commits(std::size_t count) { commits_left_ = count; }
    /// Does something while reads work and there is room.
    [[nodiscard]] Result<void> unharmed(const std::function<Result<void>()>& work);

    [[nodiscard]] Result<std::optional<Bytes>> get(Table table, BytesView key) override;
    [[nodiscard]] Result<void> put(Table table, BytesView key, BytesView value) override;
    [[nodiscard]] Result<void> erase(Table table, BytesView key) override;
    [[nodiscard]] Result<void> scan(Table table, BytesView first, BytesView end,
                                    const Visit& visit) override;
    [[nodiscard]] Result<void> drop(Table table) override;
    [[nodiscard]] Result<void> commit(Durability durability) override;
    [[nodiscard]] std::uint64_t begin_sync() override { return begin_sync(0); }
    [[nodiscard]] std::uint64_t synced() const override { return syncs_[0].synced; }
    [[nodiscard]] bool has_changes() const override { return !present_.empty(); }
    void rollback() override;
    [[nodiscard]] Result<Usage> usage() override;
    [[nodiscard]] Result<Scrubbed> scrub(BytesView /*first*/) override { return scrub_shard(0); }
    [[nodiscard]] const std::map<Table, Salvage>& salvaged() const override {
        return salvaged_in(0);
    }

    /// A process starts: a broken engine works again, and the syncs that were begun are done.
    void open();
    /// Reads all files, as a start may.
    void check();

    /// The process died: what was committed stays, unless a sync has failed before.
    void kill();
    /// The machine died: of the commits that are not synced, the oldest `kept` stay.
    void lose_power(std::size_t kept);
    [[nodiscard]] std::size_t unsynced() const;
    /// Writes of the present transaction.
    [[nodiscard]] const std::vector<Change>& changes() const { return present_; }
    /// The operating system has written everything back.
    void flush();
    /// The shard directory is lost; identity and ring are kept elsewhere.
    void wipe();
    /// An old image of the shard directory is put back.
    void restore(Image image);
    [[nodiscard]] const Image& image() const { return image_; }
    /// The same without the present transaction.
    [[nodiscard]] Image committed_image() const;
    /// How many transactions, synced ones too, the log still has to lose.
    [[nodiscard]] std::size_t log_size() const { return log_.size(); }
    /// The last transactions are gone from the log, synced or not. `is_noticed`: all tables of
    /// their shards are incomplete.
    void shorten_log(std::size_t lost, bool is_noticed);
    /// Damages the pages that hold this share of a table's rows. Small notes have a second copy.
    void damage_pages(Table table, Salvage salvage, double share, Random random);
    [[nodiscard]] bool is_on_damaged_page(Table table, BytesView key) const;
    /// Returns whether a page is damaged, or the node has not acted on a salvage.
    [[nodiscard]] bool has_damage() const;
    /// Returns whether it has ever lost anything that was synced.
    [[nodiscard]] bool was_harmed() const { return was_harmed_; }
    /// Flips a bit in a record of the main tables; `chosen` says which. Nothing when there is none.
    void damage(Random chosen);
    /// The same in the record of a key.
    void damage(const Bytes& key, Random chosen);
    /// The row that the same choice would strike.
    [[nodiscard]] std::optional<Bytes> record_at(Random chosen) const;
    /// A row as it is now, no fault in the way.
    [[nodiscard]] const Bytes* peek(Table table, BytesView key) const;

    /// The same as power loss would leave it, as far as `os` leaves it open: none when the row was
    /// written and not synced since.
    [[nodiscard]] const Bytes* peek_synced(Table table, BytesView key) const;

    /// Each read fails with this probability; 0 ends it.
    void fail_reads(double probability, Random random);
    [[nodiscard]] bool fails_reads() const { return failing_reads_ > 0; }
    void on_failed_read(std::function<void(Table)> tell) { tell_failed_read_ = std::move(tell); }
    /// Every call fails until the next start.
    void break_engine() { broken_ = true; }
    [[nodiscard]] bool is_broken() const { return broken_; }
    /// The next sync fails: what it was to sync is on no disk, whatever is said later.
    void fail_sync() { sync_fails_ = true; }
    enum class Full : std::uint8_t { no, at_put, at_commit };
    void fill(Full full) { full_ = full; }
    [[nodiscard]] Full full() const { return full_; }
    /// What it was told to do wrong from now on, it does right again.
    void heal();

    /// Returns whether there is a complete index of keys without this one.
    [[nodiscard]] bool is_missing_in_index(std::uint16_t partition, BytesView key) const;

  private:
    /// Each shard has an index of keys, so those rows get its number.
    [[nodiscard]] Bytes row_for(unsigned shard, Table table, BytesView key) const;
    class Shard;
    struct Commit {
        std::vector<Change> changes;
        std::uint64_t number = 0;  ///< in its shard
        std::vector<std::function<void()>> when_synced;
        bool is_synced = false;
        void note_synced();
    };
    /// Numbers of a shard's commits.
    struct Syncs {
        std::uint64_t last = 0;
        std::uint64_t wanted = 0;
        std::uint64_t synced = 0;  ///< as far as the process knows
    };

    /// The damaged pages of one table in one shard.
    struct Damage {
        Table table;
        unsigned shard = 0;
        Salvage salvage = Salvage::incomplete;
        std::set<Bytes, std::less<>> keys;
        bool is_met_by_commit = false;  ///< which writes pages back
        bool is_salvaged = false;       ///< in the present transaction
    };
    /// The notes of salvages are kept apart, because each shard has the same keys.
    [[nodiscard]] static Table salvage_notes(unsigned shard) {
        return Table::journal(static_cast<std::uint16_t>(shard));
    }
    /// Salvages the tables whose damage `is_met`; returns how many.
    std::size_t meet(const std::function<bool(const Damage&)>& is_met);
    void meet(Table table, BytesView key);
    void salvage(Table table, unsigned shard);
    void note_salvage(Table table, unsigned shard, Salvage salvage);
    [[nodiscard]] Result<Scrubbed> scrub_shard(unsigned shard);
    [[nodiscard]] const std::map<Table, Salvage>& salvaged_in(unsigned shard) const;
    [[nodiscard]] Result<void> scan(unsigned shard, Table table, BytesView first, BytesView end,
                                    const Visit& visit);
    void drop(unsigned shard, Table table);
    /// Undoes changes of the present transaction; what they have salvaged is damaged again.
    void take_back(unsigned shard, const std::vector<Change>& changes);
    [[nodiscard]] unsigned shard_count() const {
        return std::max(static_cast<unsigned>(shards_.size()), 1u);
    }

    [[nodiscard]] unsigned shard_of(Table table, BytesView key) const;
    [[nodiscard]] std::vector<Change> take_present(unsigned shard);
    [[nodiscard]] Result<void> commit(unsigned shard, Durability durability);
    [[nodiscard]] std::uint64_t begin_sync(unsigned shard);
    [[nodiscard]] Result<void> check_read(Table table);
    void change(Table table, BytesView key, std::optional<Bytes> after);
    static void flip(Bytes& record, Random& chosen);
    [[nodiscard]] std::optional<std::pair<Table, Bytes>> choose(Random& chosen) const;
    static void undo(Image& image, const std::vector<Change>& changes);

    Image image_;
    std::vector<Change> present_;
    std::deque<Commit> log_;                        ///< the last transactions, to be undone
    std::vector<std::unique_ptr<Storage>> shards_;  ///< none if it is not divided
    std::uint16_t partitions_ = 0;
    std::size_t commits_left_ = SIZE_MAX;
    std::vector<Damage> damage_;
    mutable std::map<unsigned, std::map<Table, Salvage>> salvaged_;  ///< for salvaged_in()
    bool was_harmed_ = false;
    bool is_unharmed_ = false;  ///< in unharmed()
    Watcher watcher_;
    std::vector<std::function<void()>> when_synced_;
    std::function<void(unsigned)> begin_sync_;
    std::function<void(Table)> tell_failed_read_;
    std::array<Syncs, most_shards> syncs_{};
    double failing_reads_ = 0;
    Random random_{0};
    Full full_ = Full::no;
    bool broken_ = false;
    bool sync_fails_ = false;
    bool sync_failed_ = false;  ///< once: nothing is synced any more
};

}  // namespace dynamo::sim
