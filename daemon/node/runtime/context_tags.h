// Tags prove that a context was made by a node of this cluster, and not by a client.
//
// A write deletes the versions that its context covers. Without tags a client could write a context
// itself, claim to have seen versions that it never read, and so delete what others wrote. A tag is
// a keyed hash, and only nodes have the secret. The shell implements it, because the node core
// knows no keys.
//
// Threads: event loop only
#pragma once

#include <cstdint>

#include "libdynamo/version/context.h"

namespace dynamo {

class ContextTags {
  public:
    enum class Finding : std::uint8_t {
        valid,
        unknown,  ///< without a tag that this node can check
        forged,   ///< a tag does not fit the context
    };

    ContextTags() = default;
    ContextTags(const ContextTags&) = delete;
    ContextTags& operator=(const ContextTags&) = delete;
    virtual ~ContextTags() = default;

    virtual void add_to(Context& context) const = 0;
    [[nodiscard]] virtual Finding check(const Context& context) const = 0;
};

}  // namespace dynamo
