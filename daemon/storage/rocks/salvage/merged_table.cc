#include "daemon/storage/rocks/salvage/merged_table.h"

#include <algorithm>
#include <ranges>

#include "daemon/storage/rocks/files/key_list.h"
#include "libdynamo/base/check.h"

namespace dynamo::rocks {
namespace {

class TableMerge {
  public:
    TableMerge(Table table, std::span<const Source> sources, SourceOrder order,
               const RowRules& rules)
        : table_(table), sources_(sources), order_(order), rules_(rules) {}

    [[nodiscard]] MergedTable run(StoreDirectory& directory) {
        for (at_ = 0; at_ < sources_.size(); ++at_) {
            for (const KeyRange& hole : sources_[at_].holes) apply_hole(hole);
            const auto part = sources_[at_].tables.find(table_);
            if (part == sources_[at_].tables.end()) continue;
            apply_losses(part->second.lost_hashes);
            apply_blocks(directory, part->second.blocks);
            for (const Update& update : part->second.updates) apply(update);
        }
        for (at_ = 0; at_ < sources_.size(); ++at_)
            for (const Source::Drop& drop : sources_[at_].drops) apply_drop(drop);
        return std::move(merged_);
    }

  private:
    using State = MergedRow::State;

    [[nodiscard]] auto rows_in(const KeyRange& keys) {
        DYN_CHECK(keys.first < keys.end);
        return std::ranges::subrange(merged_.rows.lower_bound(keys.first),
                                     merged_.rows.lower_bound(keys.end));
    }

    void apply_hole(const KeyRange& hole) {
        if (!hole.overlaps(table_)) return;
        merged_.is_complete = false;
        for (auto& [key, row] : rows_in(hole))
            if (row.has_value()) row.state = State::in_hole;
    }

    void apply_losses(const std::vector<std::uint32_t>& hashes) {
        if (hashes.empty()) return;
        merged_.is_complete = false;
        if (order_ != SourceOrder::older_updates_first) return;
        for (auto& [key, row] : merged_.rows) {
            if (!row.has_value() ||
                !std::ranges::binary_search(hashes, hash_in_file(sources_[at_].number, key)))
                continue;
            row.state = State::lost;
            row.is_in_intact_file = false;
        }
    }

    void apply_blocks(StoreDirectory& directory, const std::vector<BlockPlace>& blocks) {
        if (blocks.empty()) return;
        SortedTable file(directory, sources_[at_].number);
        const auto visit = [this](const Update& update) {
            if (table_of(update.key) == table_) apply(update);
        };
        // A failing disk may not return a block twice.
        for (const BlockPlace place : blocks)
            if (!file.read(place, visit)) apply_hole({});
    }

    void apply(const Update& update) {
        MergedRow& row = merged_.rows[update.key];
        const bool is_put = update.kind == Update::Kind::put;
        if (update.sequence >= row.sequence) {
            row = {is_put ? State::present : State::erased, update.value, update.sequence, at_,
                   sources_[at_].is_intact};
            // Nothing proves that the block is of this file, and not of an older one.
            if (is_put && sources_[at_].is_carved) row.state = State::in_hole;
        } else if (order_ == SourceOrder::older_files_first && update.sequence == 0 && is_put &&
                   row.has_value()) {
            // A compaction has taken its sequence, so either of the two may be the later one.
            const BytesView key = BytesView(update.key).substr(table_prefix_bytes);
            row.value = rules_.merge(table_, key, update.value, row.value);
        }
    }

    void apply_drop(const Source::Drop& drop) {
        if (!drop.keys.overlaps(table_)) return;
        for (auto& [key, row] : rows_in(drop.keys)) {
            const bool may_be_later = row.sequence == 0 && row.source >= at_;
            if (row.sequence < drop.sequence && !may_be_later)
                row = {State::erased, {}, drop.sequence, at_, sources_[at_].is_intact};
        }
    }

    Table table_;
    std::span<const Source> sources_;
    SourceOrder order_;
    const RowRules& rules_;
    std::size_t at_ = 0;  ///< the source that is applied
    MergedTable merged_;
};

}  // namespace

MergedTable merge_table(Table table, std::span<const Source> sources, SourceOrder order,
                        StoreDirectory& directory, const RowRules& rules) {
    return TableMerge(table, sources, order, rules).run(directory);
}

}  // namespace dynamo::rocks
