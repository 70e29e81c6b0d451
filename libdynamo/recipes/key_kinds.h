// Checks that keys are of the kind that a program needs; dynamo/client_base.h describes the calls.
//
// Threads: that of the Io
// Errors:  refused, with the command that sets the rule
#pragma once

#include <string>

#include "libdynamo/async/io.h"

namespace dynamo::recipes {

async::Task<Result<void>> require(async::Io& io, std::string prefix, Requirement needed);
async::Task<Result<void>> require_consistent(async::Io& io, std::string key);
/// The context is in the options.
async::Task<Result<Stored>> compare_and_set(async::Io& io, std::string key, std::string value,
                                            PutOptions options);

}  // namespace dynamo::recipes
