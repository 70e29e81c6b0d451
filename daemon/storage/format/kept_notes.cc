#include "daemon/storage/format/kept_notes.h"

#include <utility>

#include "libdynamo/text/prefix_end.h"

namespace dynamo {

Result<void> KeptNotes::load(Storage& storage, std::uint64_t commits) {
    present_ = {};
    const auto keep = [this](BytesView key, BytesView value) {
        present_.rows.emplace(key, value);
        return true;
    };
    Bytes first;
    for (const BytesView bulk : rules_.bulk_notes()) {
        if (auto scanned = storage.scan(Table::notes(), first, bulk, keep); !scanned)
            return scanned;
        first = prefix_end(bulk);
    }
    if (auto scanned = storage.scan(Table::notes(), first, {}, keep); !scanned) return scanned;
    find_salvaged();
    is_loaded_ = is_changed_ = true;
    commit(commits);
    return {};
}

void KeptNotes::put(BytesView key, BytesView value) {
    if (!rules_.is_vital(key)) return;
    present_.rows.insert_or_assign(Bytes(key), Bytes(value));
    is_changed_ = true;
    if (key.starts_with(salvaged_prefix)) find_salvaged();
}

void KeptNotes::erase(BytesView key) {
    const auto row = present_.rows.find(key);
    if (row == present_.rows.end()) return;
    present_.rows.erase(row);
    is_changed_ = true;
    if (const auto table = salvaged_table(key)) salvaged_.erase(*table);
}

void KeptNotes::clear() {
    present_.rows.clear();
    salvaged_.clear();
    is_changed_ = true;
}

void KeptNotes::commit(std::uint64_t number) {
    const std::lock_guard hold(lock_);
    if (std::exchange(is_changed_, false)) committed_.rows = present_.rows;
    committed_.commits = number;
}

void KeptNotes::rollback() {
    if (!std::exchange(is_changed_, false)) return;
    present_ = committed();
    find_salvaged();
}

VitalNotes KeptNotes::committed() const {
    const std::lock_guard hold(lock_);
    return committed_;
}

void KeptNotes::find_salvaged() {
    salvaged_.clear();
    for (auto row = present_.rows.lower_bound(salvaged_prefix); row != present_.rows.end(); ++row) {
        const auto table = salvaged_table(row->first);
        if (!table) break;
        salvaged_[*table] = row->second == Bytes(1, static_cast<char>(Salvage::all_keys))
                                ? Salvage::all_keys
                                : Salvage::incomplete;
    }
}

}  // namespace dynamo
