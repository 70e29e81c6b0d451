// dyn-get --to-dir: writes the values of all keys with a prefix to files. `dyn-load --from-dir` is
// the way back.
//
// Threads: one owner
// Errors:  are printed on stderr; the exit code is returned
#pragma once

#include <string>

#include "cli/common/tool/options.h"

namespace dynamo::cli {

struct ToDirectory {
    std::string directory;
    std::string prefix;  ///< of the keys; the rest of a key is the name of its file
    unsigned r = 0;
    unsigned in_flight = 0;
};

[[nodiscard]] int copy_to_directory(const CommonOptions& common, const ToDirectory& wanted);

}  // namespace dynamo::cli
