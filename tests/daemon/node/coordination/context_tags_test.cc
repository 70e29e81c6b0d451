// Whose contexts a write accepts.
#include "daemon/node/runtime/context_tags.h"

#include <gtest/gtest.h>

#include "libdynamo/wire/state_codec.h"
#include "tests/daemon/node/test_cluster.h"

namespace dynamo {
namespace {

using test::TestCluster;

/// A hash that clients do not know.
class Tags final : public ContextTags {
  public:
    void add_to(Context& context) const override { context.tags = {{7, hash_of(context)}}; }
    [[nodiscard]] Finding check(const Context& context) const override {
        if (context.tags.empty()) return Finding::unknown;
        return context.tags[0].hash == hash_of(context) ? Finding::valid : Finding::forged;
    }

  private:
    static std::uint64_t hash_of(Context context) {
        context.tags.clear();
        return checksum(wire::encode(context), 2007);
    }
};

const Tags tags;

Context context_in(TestCluster& rig, const Bytes& token) {
    return *wire::decode_context(token, rig.node(0).ring()->cluster, position_of("k"));
}

std::string put_with(TestCluster& rig, const Context& context) {
    const auto reply =
        rig.call(1, wire::PutRequest{"k", "mine", PutMode::context, wire::encode(context)});
    const auto* error = std::get_if<wire::ErrorReply>(&reply);
    return error ? error->name : "stored";
}

TEST(context_tags, let_a_client_replace_only_what_it_has_read) {
    TestCluster rig({.tags = &tags});
    const Context seen = context_in(rig, rig.put(0, "k", "first"));
    const Context later = context_in(rig, rig.put(0, "k", "second"));
    Context claims = seen;
    claims.seen = later.seen;
    EXPECT_EQ(put_with(rig, claims), "bad_context");
    EXPECT_EQ(rig.get(0, "k"), "second");
    EXPECT_EQ(put_with(rig, seen), "stored");
    EXPECT_EQ(rig.get(0, "k"), "mine,second");
}

TEST(context_tags, may_be_missing_until_an_operator_ends_that) {
    for (const bool strict : {false, true}) {
        TestCluster rig({.tags = &tags, .strict_contexts = strict});
        Context untagged = context_in(rig, rig.put(0, "k", "first"));
        EXPECT_EQ(untagged.tags.size(), 1u);
        untagged.tags.clear();
        EXPECT_EQ(put_with(rig, untagged), strict ? "bad_context" : "stored");
        EXPECT_EQ(rig.stat(1, "contexts.untagged"), 1);
    }
}

}  // namespace
}  // namespace dynamo
