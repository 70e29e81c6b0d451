// Checks a state that a client sends to be merged, before it is accepted.
//
// The versions keep the dots from where they were written, which may be another cluster. A client
// that may write can do no more harm with such a state than with a context and a put: it supersedes
// the writes that it claims to have seen. But the state must not break records: it must not be
// larger than concurrent puts could have made it, or contain numbers so high that counting cannot
// continue from them.
//
// Threads: thread-safe
// Errors:  bad_request, too_large
#pragma once

#include "daemon/node/runtime/options.h"
#include "dynamo/error.h"
#include "libdynamo/base/bytes.h"
#include "libdynamo/version/siblings.h"

namespace dynamo {

/// What the options limit of an object. The parts of a counter are no siblings to a reader, and
/// each run of a node adds one. So they count by their bytes.
struct ObjectSize {
    explicit ObjectSize(const Object& object);
    std::size_t siblings = 0;
    std::size_t value_bytes = 0;
};

[[nodiscard]] Result<Object> given_state(BytesView encoded, const NodeOptions& options);

}  // namespace dynamo
