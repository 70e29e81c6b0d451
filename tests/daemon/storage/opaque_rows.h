// Rules for rows of any content. Only the checksums of pages and of the log protect them.
//
// Threads: thread-safe
#pragma once

#include "daemon/storage/row_rules.h"

namespace dynamo {

class OpaqueRows final : public RowRules {
  public:
    [[nodiscard]] bool may_hold(Table /*table*/, BytesView /*key*/) const override { return true; }
    [[nodiscard]] Verdict check(Table /*table*/, BytesView /*key*/,
                                BytesView /*value*/) const override {
        return Verdict::unchecked;
    }
    [[nodiscard]] Bytes merge(Table /*table*/, BytesView /*key*/, BytesView /*earlier*/,
                              BytesView later) const override {
        return Bytes(later);
    }
    [[nodiscard]] std::span<const BytesView> bulk_notes() const override { return {}; }
};

inline const OpaqueRows opaque_rows;

}  // namespace dynamo
