// Storage in memory: for tests, for the simulator, and for a store that may lose its data.
//
// Shape:   one ordered map per table; an undo list as long as the present transaction
// Threads: one owner at a time
// Errors:  only `too_large`; commit() always succeeds, and all data ends with the process
#pragma once

#include <map>
#include <vector>

#include "daemon/storage/storage.h"

namespace dynamo {

class MemoryStorage final : public Storage {
  public:
    [[nodiscard]] Result<std::optional<Bytes>> get(Table table, BytesView key) override;
    [[nodiscard]] Result<void> put(Table table, BytesView key, BytesView value) override;
    [[nodiscard]] Result<void> erase(Table table, BytesView key) override;
    [[nodiscard]] Result<void> scan(Table table, BytesView first, BytesView end,
                                    const Visit& visit) override;
    [[nodiscard]] Result<void> scan_reverse(Table table, BytesView first, BytesView end,
                                            const Visit& visit) override;
    [[nodiscard]] Result<void> drop(Table table) override;
    [[nodiscard]] Result<void> commit(Durability durability) override;
    [[nodiscard]] bool has_changes() const override { return !journal_.empty(); }
    void rollback() override;
    /// `free_bytes` is the largest number: the engine does not know how much memory it may use.
    [[nodiscard]] Result<Usage> usage() override;

  private:
    using Rows = std::map<Bytes, Bytes, std::less<>>;

    /// How to undo one change: the row as it was, or all rows of a dropped table.
    struct Undo {
        Table table;
        Bytes key;
        std::optional<Bytes> value;  ///< none: the row did not exist
        std::optional<Rows> dropped;
    };

    void undo(Undo& change);

    std::map<Table, Rows> tables_;
    std::vector<Undo> journal_;
    std::uint64_t stored_bytes_ = 0;
};

}  // namespace dynamo
