// The profile of this process.
//
// Threads: load it before any thread starts
#pragma once

#include "libdynamo/recipes/profile.h"

namespace dynamo::cli {

[[nodiscard]] inline recipes::Profile& tool_profile() {
    static recipes::Profile loaded;
    return loaded;
}

}  // namespace dynamo::cli
