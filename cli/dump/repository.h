// A folder that dyn-dump --into keeps: chooses the next dump, and removes old chains.
//
// Threads: one owner; the folder is locked against other processes
// Errors:  bad_request for a folder of other dumps; refused while it is locked; storage; corrupt
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "cli/common/dumps/folder.h"
#include "cli/common/io/exit.h"
#include "libdynamo/os/descriptor.h"

namespace dynamo::cli {

class Repository {
  public:
    /// Makes the folder if it is not there.
    [[nodiscard]] static Result<Repository> open(const std::string& path, const Reporter& reporter);

    struct Next {
        std::string since;  ///< empty for the first dump
        bool is_full = true;
    };
    [[nodiscard]] Result<Next> next(const FoundDump& dump,
                                    std::chrono::milliseconds full_every) const;
    /// Reads the whole chain that the next dump follows.
    [[nodiscard]] Result<void> verify_latest() const;
    [[nodiscard]] std::string path_for(const DumpHead& head) const;
    /// Returns the earliest time that sorts after all dumps, also if the clock went back.
    [[nodiscard]] std::int64_t min_wall_ms() const;

    /// Removes what is older than the last `keep` chains that verify, and returns those files. The
    /// dumps around a fall of the keys stay, with a warning, unless `accepts_falls`.
    [[nodiscard]] Result<std::vector<std::string>> prune(unsigned keep, bool accepts_falls,
                                                         const Reporter& reporter) const;

  private:
    Descriptor lock_;
    DumpFolder folder_;
};

/// Warns if other dumps need the one at this path.
void warn_of_replaced_link(const std::string& path, const Reporter& reporter);

}  // namespace dynamo::cli
