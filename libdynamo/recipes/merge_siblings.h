// Replaces the siblings of a key with one value.
//
//     read ──► one value or none: done
//      ▲  │ several
//      └──┴──► resolve ──► put
//
// The last read shows whether another client has written meanwhile.
//
// Threads: that of the Io or the client
// Errors:  in MergeOutcome, beside what was done before
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>

#include "libdynamo/async/io.h"

namespace dynamo::recipes {

struct MergeSettings {
    struct Resolved {
        std::string value;
        /// None: it expires with the last of the siblings.
        std::optional<std::chrono::milliseconds> ttl = {};
    };
    std::function<Result<Resolved>(const Values&)> resolve;
    unsigned r = 0;
    unsigned w = 0;
    unsigned max_writes = 1;  ///< so that a key that is written all the time ends too
};

struct MergeOutcome {
    std::size_t values_before = 0;
    std::size_t values_after = 0;
    std::optional<ContextToken> context;  ///< of the last write; none if none has succeeded
    /// Of a request or of `resolve`. That of a read after a write has Applied::yes.
    std::optional<Error> error;
};

async::Task<MergeOutcome> merge_siblings(async::Io& io, std::string key, MergeSettings settings);
/// `done` is called once, from poll() or run() of the client.
void merge_siblings(Client& client, std::string key, MergeSettings settings,
                    std::function<void(MergeOutcome)> done);

}  // namespace dynamo::recipes
