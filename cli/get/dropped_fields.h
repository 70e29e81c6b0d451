// Counts what CSV, TSV and plain files have no place for, and an import would therefore lack.
//
// Threads: value type
#pragma once

#include "cli/common/io/exit.h"
#include "cli/common/io/output.h"
#include "dynamo/types.h"

namespace dynamo::cli {

class DroppedFields {
  public:
    void count(const Got& got) {
        ttls_ += time_left(got.values()).count() > 0 ? 1 : 0;
        counters_ += got.is_counter ? 1 : 0;
    }

    void warn(const Reporter& reporter) const {
        if (ttls_ > 0)
            reporter.warn("this export drops the TTL of " + count_text(ttls_, "value") +
                          "; one as JSON lines keeps it");
        if (counters_ > 0)
            reporter.remark("this export shows " + count_text(counters_, "counter") +
                            " as plain text; one as JSON lines marks counters");
    }

  private:
    std::uint64_t ttls_ = 0;
    std::uint64_t counters_ = 0;
};

}  // namespace dynamo::cli
