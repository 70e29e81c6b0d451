// The error of a call that has made several requests.
//
// Threads: thread-safe
#pragma once

#include <utility>

#include "dynamo/error.h"

namespace dynamo::recipes {

/// `is_in_doubt`: an earlier request may have been applied. Then the last one's error must not say
/// that nothing was, by its code or its text.
[[nodiscard]] inline Error after_doubt(Error last, bool is_in_doubt) {
    if (!is_in_doubt || last.applied != Applied::no) {
        return last;
    }
    return {last.code == Code::cancelled ? Code::cancelled : Code::timed_out,
            last.message.substr(0, last.message.find("; ")) +
                "; an earlier attempt may have been applied: read the key before writing it again",
            std::move(last.node), Applied::maybe};
}

}  // namespace dynamo::recipes
