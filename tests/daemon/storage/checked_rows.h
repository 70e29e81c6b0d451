// Rows that carry a checksum and name their partition, as the node's records do.
//
// Threads: thread-safe
#pragma once

#include "daemon/storage/row_rules.h"
#include "libdynamo/base/hash.h"
#include "libdynamo/base/numbers.h"

namespace dynamo {

class CheckedRows final : public RowRules {
  public:
    static Bytes key(std::uint16_t partition, unsigned number) {
        return static_cast<char>('a' + partition) + std::to_string(10000 + number);
    }
    static Bytes value(BytesView key, Bytes body) {
        append_number(body, checksum(body, checksum(key)));
        return body;
    }

    [[nodiscard]] bool may_hold(Table table, BytesView key) const override {
        return table.kind != Table::Kind::objects || key.empty() ||
               key.front() == 'a' + table.partition;
    }
    [[nodiscard]] Verdict check(Table table, BytesView key, BytesView stored) const override {
        if (table.kind != Table::Kind::objects && table != Table::hints())
            return Verdict::unchecked;
        if (key.size() != 6 || !may_hold(table, key) ||
            key.find_first_not_of("0123456789", 1) != BytesView::npos)
            return Verdict::foreign;
        const bool is_intact =
            stored.size() >= 8 && stored == value(key, Bytes(stored.substr(0, stored.size() - 8)));
        return is_intact ? Verdict::intact : Verdict::key_only;
    }
    [[nodiscard]] Bytes merge(Table /*table*/, BytesView /*key*/, BytesView earlier,
                              BytesView later) const override {
        return Bytes(std::max(earlier, later));
    }
    [[nodiscard]] std::span<const BytesView> bulk_notes() const override { return {}; }
};

}  // namespace dynamo
