// Rows of the notes table that are about one partition: a prefix, the partition, and perhaps more.
//
// Threads: event loop only
// Errors:  those of storage
#pragma once

#include <vector>

#include "daemon/storage/storage.h"

namespace dynamo {

/// The partitions whose copy is incomplete (daemon/node/recovery/rebuilds.h).
inline constexpr std::string_view rebuilding_row = "rebuilding";
/// Followed by the row of a record. See daemon/node/registers/voter.h.
inline constexpr BytesView register_prefix = "register/";
/// Followed by the row of a record that is damaged on all owners: only its key is left.
inline constexpr BytesView lost_key_prefix = "lost-key/";

[[nodiscard]] Bytes partition_note(BytesView prefix, std::uint16_t partition);
/// Returns the keys of the notes that begin with `prefix`.
[[nodiscard]] Result<std::vector<Bytes>> notes_with(Storage& storage, BytesView prefix);
[[nodiscard]] Result<void> erase_notes(Storage& storage, BytesView prefix);

}  // namespace dynamo
