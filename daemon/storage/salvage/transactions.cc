#include "daemon/storage/salvage/transactions.h"

#include <algorithm>

#include "daemon/storage/salvage/correction.h"

namespace dynamo {

/// u32 type, transaction | LSN of its record before
std::uint32_t LoggedTransactions::id_in(BytesView record) { return native_at(record, 4); }

void LoggedTransactions::take(const LogPiece& record) {
    const std::uint32_t id = id_in(record.bytes);
    if (id == 0) return;
    if (record.type() == LogType::end_transaction) {
        // The correction may have chosen a wrong id.
        if (record.kind == LogPiece::Kind::corrected) take_gap();
        open_.erase(id);
        return;
    }
    const bool is_first = native_at<std::uint64_t>(record.bytes, 8) == 0;
    if (is_first) undone_.insert(open_.extract(id));
    open_.try_emplace(id, Records{.first = record.lsn}).first->second.last = record.lsn;
}

void LoggedTransactions::finish(std::uint32_t running) {
    open_.erase(running);
    undone_.merge(open_);
}

bool LoggedTransactions::is_undone(std::uint32_t id, Lsn lsn) const {
    const auto [begin, end] = undone_.equal_range(id);
    return std::any_of(begin, end, [lsn](const auto& one) {
        return one.second.first <= lsn && lsn <= one.second.last;
    });
}

}  // namespace dynamo
