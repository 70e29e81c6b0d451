#include "daemon/storage/bdb/write_cost.h"

#include <db_cxx.h>

#include <string>
#include <utility>

#include "daemon/storage/bdb/hooks/memory.h"

namespace dynamo {
namespace {

constexpr std::uint64_t rows_per_look = 50'000;
/// One look alone may have seen a repack.
constexpr unsigned costly_looks_told = 3;
/// Bytes of pages for each byte of rows.
constexpr std::uint64_t costly_amplification = 10;

}  // namespace

void BdbWriteCost::look(BdbEnvironment& environment) {
    if (rows_ < rows_per_look || costly_looks_ == costly_looks_told) return;
    // The statistics need a lock that a checkpoint holds while it syncs the files.
    const auto no_checkpoint = environment.try_to_hold_checkpoints();
    if (!no_checkpoint) return;
    DB_MPOOL_STAT* cache = nullptr;
    if (environment.handle().memp_stat(&cache, nullptr, 0) != 0) return;
    const std::uint64_t evicted = cache->st_rw_evict;
    free_from_bdb(cache);
    const std::uint64_t written =
        (evicted - std::exchange(evicted_before_, evicted)) * environment.options().page_bytes;
    const std::uint64_t per_row = written / std::exchange(rows_, 0);
    costly_looks_ =
        written >= std::exchange(bytes_, 0) * costly_amplification ? costly_looks_ + 1 : 0;
    if (costly_looks_ < costly_looks_told) return;
    environment.notice(StorageNotice::warning,
                       "the data has outgrown the cache: a put writes " + std::to_string(per_row) +
                           " bytes of pages; raise --cache-size, or replace this node by one with "
                           "--engine rocksdb (dyn-ring replace; see dynamo-sizing(7))");
}

}  // namespace dynamo
