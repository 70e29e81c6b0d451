// dyn-load --from-dir: stores every file below a directory under a key. `dyn-get --to-dir` is the
// way back.
//
// Threads: one owner
// Errors:  are printed on stderr; the exit code is returned
#pragma once

#include <string>

#include "cli/common/tool/options.h"

namespace dynamo::cli {

struct FromDirectory {
    std::string directory;
    std::string prefix;  ///< of the keys; the relative path of the file follows
    unsigned w = 0;
    unsigned max_rate = 0;  ///< files per second; 0: no limit
    bool dry_run = false;   ///< only print the keys that would change
    bool deletes = false;   ///< the keys with the prefix that have no file
};

[[nodiscard]] int load_directory(const CommonOptions& common, const FromDirectory& wanted);

}  // namespace dynamo::cli
