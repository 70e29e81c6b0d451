// Finds the transactions in Berkeley DB's log that were rolled back, or were open at a crash.
//
// Their pages may be in the files all the same. A rollback leaves no record, so such a transaction
// shows only in that no commit follows. Each recovery uses the ids again.
//
// Threads: one owner at a time
#pragma once

#include <map>

#include "daemon/storage/salvage/log_reader.h"

namespace dynamo {

class LoggedTransactions {
  public:
    /// Returns the id of a record's transaction; 0 if it has none.
    [[nodiscard]] static std::uint32_t id_in(BytesView record);

    /// Takes each record, in the order of the log.
    void take(const LogPiece& record);
    /// Records are lost, and the commits of the open transactions may be among them.
    void take_gap() { open_.clear(); }
    /// The log has ended. The transaction `running` counts as committed.
    void finish(std::uint32_t running);

    /// After finish(): returns whether the record at `lsn` of that transaction is void.
    [[nodiscard]] bool is_undone(std::uint32_t id, Lsn lsn) const;

  private:
    struct Records {
        Lsn first = 0;
        Lsn last = 0;
    };

    std::map<std::uint32_t, Records> open_;
    std::multimap<std::uint32_t, Records> undone_;
};

}  // namespace dynamo
