// The keys of messages that have arrived together and are handled one after the other.
//
// Their rows are all over the memory, and each takes the processor as long as hundreds of
// instructions to load. So the engine is told of all of them before the first is handled, and loads
// them at the same time. The positions that this needs are kept: to hash a key costs as much again.
//
// Shape:   as many keys as one frame has messages
// Threads: event loop only
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include "daemon/storage/storage.h"
#include "libdynamo/base/hash.h"
#include "libdynamo/ring/route.h"

namespace dynamo {

class ExpectedKeys {
  public:
    /// Replaces those that were expected before.
    void expect(std::span<const BytesView> keys, const Routes& routes, Storage& storage);
    /// Returns the key's position, whether it was expected or not. It is quick if keys are asked
    /// for in the order in which they were expected, each once or more often.
    [[nodiscard]] Position position_of(BytesView key);

  private:
    struct Expected {
        Bytes key;
        Position position;
    };
    std::vector<Expected> expected_;  ///< keeps the memory of its keys
    std::size_t count_ = 0;
    std::size_t next_ = 0;
};

}  // namespace dynamo
