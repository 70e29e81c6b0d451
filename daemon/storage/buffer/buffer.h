// A buffer of objects in memory in front of an engine (paper section 6.1) that loses no write.
//
//     put ──▶ rows in memory (rows.h) ──▶ a journal, one row per commit ──▶ commit() returns
//                   │                       ▲ dropped when the tables have all its changes
//                   └── written back, a few at each commit ──▶ the engine's tables
//
// An engine takes microseconds to find a row and longer to write it, and popular keys are written
// again and again. Here a row is found in memory, a commit writes all its changes as one row of a
// journal, and the tables get the last value of each row once per round, in key order. This departs
// from section 6.1, where a crash loses the buffer: the journal is a table of the same engine and
// commits with it, so buffered writes are as durable as the engine's transactions.
//
// There are two journals. When one has reached its limit, a round begins: new changes go to the
// other journal, every row whose last change is in the first one is written back, and then the
// first journal is dropped as a whole. A round also begins after some minutes, or when the disk is
// short of space: only rows that were erased in the tables can make room.
//
// The engine keeps its whole log from a journal's first row on, and a start reads all of it. So
// large rows and writes to other tables count towards the limit. The numbers of the journal's rows
// skip as many bytes, which tells the next process.
//
// Shape:   only tables of objects are buffered; a large row goes to the engine at once, and so does
//          a row that replaces a large one, is appended, or is not buffered while memory is full
// Threads: one owner at a time
// Errors:  those of the engine; corrupt when a journal cannot be read
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "daemon/storage/buffer/rows.h"
#include "daemon/storage/storage.h"

namespace dynamo {

struct BufferOptions {
    std::uint64_t memory_bytes = 32u << 20;    ///< for rows, changed or not
    std::uint64_t journal_bytes = 256u << 20;  ///< in both journals together
    std::size_t largest_row = 16u << 10;       ///< bytes of a value that is held in memory
    /// A round begins after this time, however little there is to write back.
    std::chrono::steady_clock::duration longest_wait = std::chrono::minutes(10);
};

class Buffer final : public Storage {
  public:
    /// Reads the journals of the last process.
    [[nodiscard]] static Result<std::unique_ptr<Storage>> open(std::unique_ptr<Storage> engine,
                                                               const BufferOptions& options);
    /// Writes everything back, so that the next open() finds empty journals, unless the disk is
    /// nearly full.
    ~Buffer() override;

    [[nodiscard]] Result<std::optional<Bytes>> get(Table table, BytesView key) override;
    void expect(Table table, std::uint64_t position, BytesView rest) override;
    void read_expected() override;
    [[nodiscard]] Result<void> put(Table table, BytesView key, BytesView value) override;
    [[nodiscard]] Result<void> append(Table table, BytesView key, BytesView value) override;
    [[nodiscard]] Result<void> erase(Table table, BytesView key) override;
    [[nodiscard]] Result<void> scan(Table table, BytesView first, BytesView end,
                                    const Visit& visit) override;
    [[nodiscard]] Result<void> scan_reverse(Table table, BytesView first, BytesView end,
                                            const Visit& visit) override;
    [[nodiscard]] Result<void> drop(Table table) override;
    [[nodiscard]] Result<void> commit(Durability durability) override;
    [[nodiscard]] std::uint64_t begin_sync() override { return engine_->begin_sync(); }
    [[nodiscard]] std::uint64_t synced() const override { return engine_->synced(); }
    void call_after_sync(const std::function<void()>& call) override {
        engine_->call_after_sync(call);
    }
    [[nodiscard]] bool has_changes() const override;
    void rollback() override;
    [[nodiscard]] Result<Usage> usage() override;
    [[nodiscard]] Result<bool> tidy(const Upkeep& upkeep) override;
    void flush() override;
    [[nodiscard]] bool is_flushing() const override {
        return is_flush_due_ || engine_->is_flushing();
    }
    [[nodiscard]] Result<void> make_durable(bool secures_notes) override {
        return engine_->make_durable(secures_notes);
    }
    [[nodiscard]] Result<Scrubbed> scrub(BytesView first) override;
    [[nodiscard]] const std::map<Table, Salvage>& salvaged() const override {
        return engine_->salvaged();
    }
    [[nodiscard]] Result<void> lock_out_older_releases(unsigned format) override {
        return engine_->lock_out_older_releases(format);
    }
    [[nodiscard]] std::optional<Error> broken() const override { return engine_->broken(); }

  private:
    /// One change of the present transaction, to be undone by a rollback: a row was changed here or
    /// left for the engine, or a whole table was dropped.
    struct Undo {
        std::uint16_t partition = 0;
        Bytes key = {};
        Row::Pointer before = {};  ///< the row as it was, if it was here
        std::optional<Rows> dropped = {};
    };
    /// What the journals hold, and how far their rows are written back.
    struct Progress {
        std::uint16_t journal = 0;  ///< the one that is written, 0 or 1
        std::uint64_t number = 0;   ///< of the last row in either journal
        /// Size of the journal that is written. The engine logs the old value of a row too when it
        /// is written back, so deletes of large values count as much.
        std::uint64_t octets = 0;
        std::uint64_t unbuffered = 0;  ///< bytes of large rows and other tables, between its rows
        bool in_round = false;         ///< the other journal is still needed
        std::size_t partition = 0;     ///< all partitions before it are written back
        Bytes key;                     ///< all rows of `partition` before this key are written back
        [[nodiscard]] std::uint64_t logged() const { return octets + unbuffered; }
    };
    /// How many rows a round may look at and write before requests are served again.
    struct Step {
        std::size_t visits = SIZE_MAX;
        std::size_t writes = SIZE_MAX;
        /// Counts a row; returns false if it belongs to the next step.
        [[nodiscard]] bool take(bool is_written) {
            return visits-- > 0 && (!is_written || writes-- > 0);
        }
    };

    Buffer(std::unique_ptr<Storage> engine, const BufferOptions& options);

    [[nodiscard]] Result<void> recover();
    [[nodiscard]] Result<void> replay(BytesView entries);
    [[nodiscard]] Rows& rows_of(std::uint16_t partition);
    /// Adds or replaces a row; returns the one that was there.
    Row::Pointer place(std::uint16_t partition, Row::Pointer row);
    Row::Pointer remove(std::uint16_t partition, BytesView key);
    void change(std::uint16_t partition, BytesView key, BytesView value, bool is_erased);
    void evict(std::uint16_t partition, BytesView key);
    void evict(std::uint16_t partition);
    void keep(std::uint16_t partition, BytesView key, BytesView value);
    void make_room();
    /// Returns whether the row may be buffered: there is room, or it is buffered already.
    [[nodiscard]] bool has_room(std::uint16_t partition, BytesView key);
    /// Whether the row was read last, and is large in the engine.
    [[nodiscard]] bool replaces_large(std::uint16_t partition, BytesView key) const;
    /// The engine's table got the row's last change: those in the journals are void.
    [[nodiscard]] Result<void> went_direct(Table table, BytesView key,
                                           std::optional<BytesView> value, Result<void> done);
    void forget_salvaged();
    /// Returns the buffered row; null if there is none.
    [[nodiscard]] Row* find(std::uint16_t partition, BytesView key);
    void count(const Row& row);
    void discount(const Row& row);
    void undo(Undo& undo);

    [[nodiscard]] static std::uint16_t other(std::uint16_t journal) { return journal == 0 ? 1 : 0; }
    [[nodiscard]] Result<void> write_journal();
    void count_journal(std::size_t row_bytes) {
        progress_.octets += row_bytes + std::exchange(shrunk_bytes_, 0);
    }
    /// For a row that is in the engine's log, and in no journal.
    void count_unbuffered(std::size_t row_bytes);
    /// For a commit that adds so much to the journal.
    [[nodiscard]] Step step_due(std::uint64_t added_bytes) const;
    void begin_round();
    [[nodiscard]] Result<void> write_back(Table table, const Row& row);
    /// Has the engine read what write_back() will need.
    void expect_write_back(Step left);
    /// Whether so many bytes are free on the engine's disk.
    [[nodiscard]] bool has_free(std::uint64_t bytes);
    /// Writes back rows while so many bytes are free, and ends the round after the last.
    [[nodiscard]] Result<void> write_back(Step left, std::uint64_t least_free = 0);
    [[nodiscard]] Result<void> write_everything_back();

    std::unique_ptr<Storage> engine_;
    BufferOptions options_;
    std::vector<Rows> tables_;      ///< by partition
    std::uint64_t held_bytes_ = 0;  ///< estimate of the memory in use
    std::size_t held_rows_ = 0;
    std::uint64_t merged_rows_ = 0;
    Row* found_ = nullptr;                   ///< the row that was found last, while it stays
    std::uint16_t found_partition_ = 0;      ///< where it is
    std::pair<std::uint16_t, Bytes> large_;  ///< the large row that was read last
    std::size_t large_bytes_ = 0;            ///< of its value
    std::size_t room_ = 0;                   ///< partition where room is made next
    std::size_t room_after_ = 0;             ///< room is made when so many more rows have come
    std::vector<std::pair<Table, std::uint64_t>> expected_;  ///< with their positions

    std::uint64_t unbuffered_bytes_ = 0;  ///< in the log since the journal's last row
    std::size_t read_bytes_ = 0;          ///< of the value that was read last from another table

    // State of the present transaction.
    Bytes entries_;                   ///< the journal row that is being built
    std::uint64_t shrunk_bytes_ = 0;  ///< by which its values are smaller than those before
    std::vector<Undo> undo_;
    std::vector<Row*> written_back_;

    std::size_t rounds_owed_ = 0;   ///< that begin as soon as they can
    bool is_flush_due_ = false;     ///< the engine's, after those rounds
    bool is_engines_turn_ = false;  ///< to tidy up, before another round begins
    std::chrono::steady_clock::time_point round_began_ = std::chrono::steady_clock::now();
    std::chrono::steady_clock::time_point engine_due_ =
        round_began_;  ///< its next turn within a round
    Progress progress_;
    Progress committed_;  ///< as it was after the last commit
};

}  // namespace dynamo
