// Gives memory that is not needed any more back to the system.
//
// The daemon asks for large pages, which makes a busy node faster. But they retain memory: if a
// single record is left in a page of 2 MiB, the kernel may fill the rest again after the allocator
// has given it back. So when much memory was freed at once, by a partition that moved away or
// removed tombstones, the memory that is in use at that time stays on small pages from then on. New
// memory gets large pages again.
//
// Threads: one owner at a time; a helper thread gives memory back, because this takes a second for
//          gigabytes
// Errors:  none: without jemalloc (the sanitizers have their own allocators) it does what it can
#pragma once

#include <cstdint>
#include <future>

#include "libdynamo/base/time.h"

namespace dynamo {

/// Gives free memory back now.
void give_back_memory();

class MemoryKeeper {
  public:
    /// Begins to give free memory back. Returns false if it is still doing that.
    [[nodiscard]] bool give_back();
    /// Gives memory back if much less is in use than before. Call it regularly.
    void look(Instant now);

  private:
    Instant next_look_{};
    std::uint64_t most_in_use_ = 0;  ///< since memory was last given back
    std::future<void> helper_;       ///< its destructor waits
};

}  // namespace dynamo
