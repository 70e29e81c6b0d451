// Tags of contexts (daemon/node/runtime/context_tags.h), made with secrets that the nodes already
// share.
//
// Each node has the secret half of its --key, and the public halves of all nodes from the file of
// --access. Any two nodes compute the same secret from that, as CurveZMQ does (X25519), and nobody
// else can. So there is nothing to set up, and nothing to send.
//
//     nodes with one key     one tag
//     another key comes      both are in the file, so there are two tags: nodes with either key
//                            accept what the others made
//     a key for each node    a tag for each, of 38 bytes; but no more than `most_tags`
//
// Threads: the const functions are thread-safe
// Errors:  none; a public key that cannot be used gets no tag
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "daemon/node/runtime/context_tags.h"
#include "daemon/shell/auth/access.h"
#include "dynamo/keys.h"

namespace dynamo {

class KeyedTags final : public ContextTags {
  public:
    /// With more keys, tokens would become too long.
    static constexpr std::size_t most_tags = 16;

    KeyedTags(KeyPair own, const Access& access);

    /// The keys of the peers may have changed.
    void follow(const Access& access);

    void add_to(Context& context) const override;
    [[nodiscard]] Finding check(const Context& context) const override;

  private:
    struct Secret {
        std::uint64_t name = 0;
        std::array<std::uint8_t, 32> key{};
    };

    KeyPair own_;
    std::vector<Secret> secrets_;  ///< sorted by name
};

}  // namespace dynamo
