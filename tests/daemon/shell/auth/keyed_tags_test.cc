// Which contexts count as made by a node, while keys come and go.

#include "daemon/shell/auth/keyed_tags.h"

#include <gtest/gtest.h>

#include <fstream>

#include "libdynamo/wire/state_codec.h"
#include "tests/daemon/storage/scratch.h"

namespace dynamo {
namespace {

using Finding = ContextTags::Finding;

/// A file of --access that names some peers.
class Peers {
  public:
    explicit Peers(const std::vector<KeyPair>& pairs) {
        name(pairs);
        access_.emplace(*Access::open(file_));
    }
    void become(const std::vector<KeyPair>& pairs) {
        name(pairs);
        EXPECT_TRUE(*access_->look());
    }
    [[nodiscard]] const Access& access() const { return *access_; }

  private:
    void name(const std::vector<KeyPair>& pairs) {
        std::ofstream stream(file_);
        for (const KeyPair& pair : pairs) stream << "peer " << pair.public_key << "\n";
    }
    Scratch scratch_;
    const std::string file_ = scratch_.path() / "access";
    std::optional<Access> access_;
};

Context a_context() {
    Context context{ClusterId::from(Bytes(16, 'c')), position_of("k"), {}, {}};
    context.seen.add({{NodeId::from(Bytes(16, 'n')), 5}, 9});
    return context;
}

/// A context as it comes back from a client.
Context made_by(const KeyedTags& node) {
    Context context = a_context();
    node.add_to(context);
    return *wire::decode_context(wire::encode(context), context.cluster, context.key);
}

TEST(keyed_tags, accept_what_any_node_with_the_key_has_made) {
    const KeyPair cluster = *make_key_pair();
    const Peers peers({cluster});
    const KeyedTags maker(cluster, peers.access());
    const KeyedTags reader(cluster, peers.access());
    EXPECT_EQ(made_by(maker).tags.size(), 1u);
    EXPECT_EQ(reader.check(made_by(maker)), Finding::valid);
    EXPECT_EQ(reader.check(a_context()), Finding::unknown);
}

TEST(keyed_tags, notice_a_context_that_claims_more) {
    const KeyPair cluster = *make_key_pair();
    const Peers peers({cluster});
    const KeyedTags node(cluster, peers.access());
    Context more = made_by(node);
    more.seen.add({{NodeId::from(Bytes(16, 'n')), 5}, 10});
    EXPECT_EQ(node.check(more), Finding::forged);
    Context moved = made_by(node);
    moved.key = position_of("other");
    EXPECT_EQ(node.check(moved), Finding::forged);
}

TEST(keyed_tags, cannot_be_made_with_the_key_of_a_client) {
    const KeyPair cluster = *make_key_pair();
    const KeyPair client = *make_key_pair();
    const Peers peers({cluster});
    const Peers pretended({cluster, client});
    const KeyedTags node(cluster, peers.access());
    EXPECT_EQ(node.check(made_by({client, pretended.access()})), Finding::unknown);
}

TEST(keyed_tags, stay_valid_while_the_cluster_gets_another_key) {
    const KeyPair old_key = *make_key_pair();
    const KeyPair new_key = *make_key_pair();
    Peers peers({old_key});
    KeyedTags waiting(old_key, peers.access());
    KeyedTags restarted(new_key, peers.access());
    EXPECT_EQ(waiting.check(made_by(waiting)), Finding::valid);
    peers.become({old_key, new_key});
    waiting.follow(peers.access());
    restarted.follow(peers.access());
    EXPECT_EQ(waiting.check(made_by(restarted)), Finding::valid);
    EXPECT_EQ(restarted.check(made_by(waiting)), Finding::valid);
    EXPECT_EQ(restarted.check(made_by(restarted)), Finding::valid);
    const Context before = made_by(waiting);
    peers.become({new_key});
    restarted.follow(peers.access());
    EXPECT_EQ(restarted.check(made_by(restarted)), Finding::valid);
    EXPECT_EQ(restarted.check(before), Finding::unknown);
}

TEST(keyed_tags, work_if_each_node_has_its_own_key) {
    std::vector<KeyPair> keys;
    for (std::size_t i = 0; i < KeyedTags::most_tags + 1; ++i) keys.push_back(*make_key_pair());
    const Peers peers(keys);
    const KeyedTags first(keys[0], peers.access());
    const KeyedTags second(keys[1], peers.access());
    EXPECT_EQ(second.check(made_by(first)), Finding::valid);
    EXPECT_EQ(made_by(first).tags.size(), KeyedTags::most_tags);
    EXPECT_LT(wire::encode(made_by(first)).size(), 1000u);
}

}  // namespace
}  // namespace dynamo
