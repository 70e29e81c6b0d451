// Tells a storage engine how to verify the node's rows (daemon/storage/row_rules.h).
//
// Threads: thread-safe
#pragma once

#include <array>

#include "daemon/node/local/notes.h"
#include "daemon/storage/row_rules.h"

namespace dynamo {

class NodeRowRules final : public RowRules {
  public:
    /// With 0 partitions, any key may be of any partition.
    explicit NodeRowRules(std::uint16_t partitions) : partitions_(partitions) {}

    [[nodiscard]] bool may_hold(Table table, BytesView key) const override;
    [[nodiscard]] Verdict check(Table table, BytesView key, BytesView value) const override;
    [[nodiscard]] Bytes merge(Table table, BytesView key, BytesView earlier,
                              BytesView later) const override;
    [[nodiscard]] Bytes outdated(BytesView note, BytesView value) const override;
    [[nodiscard]] std::span<const BytesView> bulk_notes() const override;

  private:
    std::array<BytesView, 2> bulk_notes_{lost_key_prefix, register_prefix};
    std::uint16_t partitions_;
};

/// Returns the row of a record: its key in the table, without the owner of a hint.
[[nodiscard]] BytesView record_row(Table table, BytesView key);

}  // namespace dynamo
