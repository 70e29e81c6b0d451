// Storage on Berkeley DB's transactional data store (paper section 5).
//
// One environment, private to this process: a log, a cache, one B-tree file per table. The owner is
// the only writer, so there are no locks; one helper thread takes checkpoints. Every commit is one
// transaction, and the first open after a kill replays the log.
//
//     DIRECTORY/format            type and version of the store
//               log.0000000001    the log, with the journals of a buffer (journal.h)
//               objects-0017.db   one partition; objects-0017.1.db once it was dropped and refilled
//               hints.db          and notes.db, reducible.db, trees.db (storage.h)
//               journal-0.db      and journal-1.db: what format 1 had in its journals
//               catalog.db        number of commits, and the file of each table
//               high-water        how far the log must reach (high_water.h)
//               checkpoint        a second copy of what is vital (salvage/checkpoint_note.h)
//               page-versions     the LSN of each page (salvage/page_versions.h)
//               pages-in-flight   table pages that are being written (hooks/page_guard.h)
//               ballast           space for a recovery on a full disk (ballast.h)
//
// Threads: one owner at a time, and a helper thread inside
// Errors:  as storage.h; when the disk refuses to sync, the process ends with a message, because
//          from then on it is unknown what the disk has (hooks/process.h)
#pragma once

#include <memory>

#include "daemon/storage/options.h"
#include "daemon/storage/storage.h"

namespace dynamo {

/// Like open_storage() and rebuild_storage(), which all other code calls instead.
[[nodiscard]] Result<std::unique_ptr<Storage>> open_bdb(const StorageOptions& options);
[[nodiscard]] Result<Rebuilt> rebuild_bdb(const StorageOptions& options,
                                          const std::filesystem::path& target, Rebuild how);

}  // namespace dynamo
