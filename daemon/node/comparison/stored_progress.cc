#include "daemon/node/comparison/stored_progress.h"

#include <map>
#include <string_view>

#include "daemon/node/local/partition_key.h"
#include "libdynamo/base/numbers.h"

namespace dynamo {
namespace {

constexpr std::string_view compared_row = "compared";
constexpr std::size_t compared_id_bytes = 4;
constexpr std::size_t compared_pair_bytes = partition_bytes + compared_id_bytes;
constexpr std::size_t compared_time_bytes = 6;
/// Regular comparisons never end, and should not keep the disk of an idle node busy.
constexpr Duration between_routine_stores = std::chrono::minutes(5);
constexpr Duration between_urgent_stores = std::chrono::seconds(1);

Bytes compared_key(const Progress::Pair& pair) {
    return partition_key(pair.first).append(pair.second.bytes().substr(0, compared_id_bytes));
}

}  // namespace

void StoredProgress::restore() {
    const Bytes note =
        runtime_.storage.get(Table::notes(), compared_row).value_or(std::nullopt).value_or(Bytes{});
    std::map<BytesView, WallMs> times;
    constexpr std::size_t entry_bytes = compared_pair_bytes + compared_time_bytes;
    for (BytesView left = note; left.size() >= entry_bytes; left.remove_prefix(entry_bytes))
        times[left.substr(0, compared_pair_bytes)] =
            static_cast<WallMs>(big_endian(left.substr(compared_pair_bytes, compared_time_bytes)));
    for (const auto& [pair, entry] : progress_.entries())
        if (const auto time = times.find(compared_key(pair)); time != times.end())
            progress_.find(pair.first, pair.second)->as_of_ms = time->second;
}

Instant StoredProgress::wake_at() const {
    const Progress::Unstored unstored = progress_.unstored();
    if (unstored == Progress::Unstored::nothing || runtime_.load.refuse_writes)
        return Instant::max();
    return stored_at_ + (unstored == Progress::Unstored::urgent ? between_urgent_stores
                                                                : between_routine_stores);
}

void StoredProgress::tick() {
    if (runtime_.now.instant < wake_at()) return;
    stored_at_ = runtime_.now.instant;
    progress_.note_stored();
    Bytes note;
    for (const auto& [pair, entry] : progress_.entries()) {
        if (entry.as_of_ms <= 0) continue;
        note += compared_key(pair);
        append_big_endian(note, static_cast<std::uint64_t>(entry.as_of_ms), compared_time_bytes);
    }
    (void)runtime_.storage.put(Table::notes(), compared_row, note);
}

}  // namespace dynamo
