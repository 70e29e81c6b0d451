// Tells which rows of a sorted run have no record yet, with one seek for each gap between records.
//
//     stored:   ■              ■   ■                  ■
//     run:         ○ ○ ○ ○ ○ ○ ●   ● ○ ○ ○ ○ ○ ○ ○       ○ is appended, ● is merged
//
// A seek costs more than a look-up, so the search ends once the gaps are too short to pay for it.
//
// Shape:   for one run in one step; meanwhile only the run may change the partition
// Threads: event loop only
// Errors:  none; a row that cannot be read is in no gap, so its merge meets the error
#pragma once

#include <cstddef>
#include <span>

#include "daemon/node/local/local_store.h"

namespace dynamo {

class Gaps {
  public:
    /// `run`: rows of one partition. Its Merkle tree is made ready for as many as the run suggests.
    Gaps(LocalStore& store, std::span<const RecordLocation> run);

    /// Returns true only if the row has no record. Ask once for each row, before it is stored.
    [[nodiscard]] bool contain(const RecordLocation& slot);

  private:
    void seek(const RecordLocation& slot);

    LocalStore& store_;
    bool is_sorted_ = true;
    bool is_last_gap_ = false;  ///< no record follows
    Bytes end_;                 ///< of the run
    Bytes next_record_;         ///< the row that ends the present gap
    std::size_t seeks_ = 0;
    std::size_t found_ = 0;
};

}  // namespace dynamo
