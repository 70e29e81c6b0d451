// Memory on huge pages for the cache of Berkeley DB.
//
// The library allocates its cache page by page, each with a small header, and malloc rounds such a
// size up: a node with a cache of 256 MiB then takes 6 % more memory. So blocks of a page's size
// are cut from large regions that the kernel is advised to back with huge pages. All other memory
// comes from malloc.
//
// Shape:   blocks of 4 KiB to 80 KiB come from regions of 8 MiB, which are kept and used again
// Threads: thread-safe
// Errors:  as malloc: nullptr
#pragma once

namespace dynamo {

/// Makes the library allocate here. Call it before the first use of the library in the process;
/// further calls change nothing.
void use_huge_pages();

/// Frees what the library allocated for its caller, such as statistics.
void free_from_bdb(void* memory);

}  // namespace dynamo
