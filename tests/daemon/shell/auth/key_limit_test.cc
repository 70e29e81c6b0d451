// What a client may do whose line in the file of --access names prefixes.

#include "daemon/shell/auth/key_limit.h"

#include <gtest/gtest.h>

namespace dynamo {
namespace {

using namespace std::string_literals;

KeyLimit limit_of(const std::vector<std::string>& words) {
    auto limit = KeyLimit::from(words);
    EXPECT_TRUE(limit) << limit.error().message;
    return std::move(*limit);
}

std::string reason(const KeyLimit& limit, const wire::ClientRequest& request) {
    const auto refused = limit.refuses(request);
    if (!refused) return "allowed";
    EXPECT_EQ(refused->code, Code::not_permitted);
    EXPECT_EQ(refused->applied, Applied::no);
    return refused->message;
}

TEST(key_limit, tells_writing_from_reading) {
    const KeyLimit limit = limit_of({"keys=cart/", "reads=catalog/"});
    for (const Bytes& key : {"cart/7"s, "cart/"s}) {
        EXPECT_EQ(reason(limit, wire::PutRequest{key}), "allowed");
        EXPECT_EQ(reason(limit, wire::DelRequest{key}), "allowed");
        EXPECT_EQ(reason(limit, wire::GetRequest{key}), "allowed");
        EXPECT_EQ(reason(limit, wire::PeekRequest{key}), "allowed");
    }
    EXPECT_EQ(reason(limit, wire::StateRequest{"catalog/1"}), "allowed");
    for (const Bytes& key : {"catalog/1"s, "cart"s, ""s, "xcart/"s}) {
        EXPECT_NE(reason(limit, wire::PutRequest{key}), "allowed") << key;
        EXPECT_NE(reason(limit, wire::DelRequest{key}), "allowed") << key;
        EXPECT_NE(reason(limit, wire::AddRequest{key}), "allowed") << key;
    }
    EXPECT_NE(reason(limit, wire::GetRequest{"user/1"}), "allowed");
    EXPECT_NE(reason(limit, wire::PeekRequest{"user/1"}), "allowed");
    EXPECT_NE(reason(limit, wire::StateRequest{"user/1"}), "allowed");
}

TEST(key_limit, names_the_prefixes_and_what_to_do) {
    EXPECT_EQ(reason(limit_of({"keys=a", "keys=b", "keys=c", "reads="}), wire::PutRequest{"x\n"}),
              "this client may not write 'x\\n': it may read and write keys that begin with 'a', "
              "'b' or 'c', and read all keys; an administrator can add a prefix to its line in the "
              "--access file of the daemons");
    EXPECT_TRUE(reason(limit_of({"reads=a"}), wire::PutRequest{"a"})
                    .starts_with("this client may not write 'a': it may read keys that begin with "
                                 "'a'; an administrator"));
    const std::vector<std::string> many(100, "keys=a");
    EXPECT_TRUE(reason(limit_of(many), wire::PutRequest{"x"}).contains("or 92 other prefixes"));
}

TEST(key_limit, allows_requests_without_a_key_only_if_their_reply_names_none) {
    const KeyLimit limit = limit_of({"keys=cart/"});
    EXPECT_EQ(reason(limit, wire::HelloRequest{}), "allowed");
    EXPECT_EQ(reason(limit, wire::RingRequest{}), "allowed");
    EXPECT_EQ(reason(limit, wire::StatsRequest{}), "allowed");
    EXPECT_EQ(reason(limit, wire::StatusRequest{}), "allowed");
    EXPECT_EQ(reason(limit, wire::RepairRequest{}), "allowed");
    EXPECT_TRUE(reason(limit, wire::TreeRequest{}).contains("'tree', which covers all keys"));
    EXPECT_NE(reason(limit, wire::RootsRequest{}), "allowed");
    EXPECT_NE(reason(limit, wire::JobsRequest{}), "allowed");
}

TEST(key_limit, shows_the_part_of_a_list_that_may_be_read) {
    const KeyLimit limit = limit_of({"keys=cart/", "reads=catalog/"});
    for (const Bytes& prefix : {""s, "c"s, "cart/"s, "cart/7"s, "catalog/"s})
        EXPECT_EQ(reason(limit, wire::KeysRequest{0, {}, prefix}), "allowed") << prefix;
    EXPECT_TRUE(reason(limit, wire::KeysRequest{0, {}, "user/"})
                    .starts_with("this client may not list keys that begin with 'user/'"));
    EXPECT_EQ(reason(limit, wire::RangeRequest{}), "allowed");
    EXPECT_NE(reason(limit, wire::ReverseRangeRequest{{"user/"}}), "allowed");
    wire::ClientRequest request = wire::KeysRequest{0, {}, "c"};
    limit_of({"keys=cb/1", "reads=cb/", "reads=ca/", "keys=d"}).confine(request);
    EXPECT_EQ(std::get<wire::KeysRequest>(request).visible, (std::vector<Bytes>{"ca/", "cb/"}));
}

TEST(key_limit, allows_a_watch_of_nothing_but_the_clients_keys) {
    const KeyLimit limit = limit_of({"keys=cart/", "reads=catalog/"});
    const auto watch = [](const Bytes& prefix, std::vector<Bytes> keys) {
        return wire::WatchRequest{.prefix = prefix, .keys = std::move(keys)};
    };
    EXPECT_EQ(reason(limit, watch("cart/7", {})), "allowed");
    EXPECT_EQ(reason(limit, watch("", {"cart/7", "catalog/1"})), "allowed");
    EXPECT_TRUE(reason(limit, watch("", {})).starts_with("this client may not watch keys that"));
    EXPECT_TRUE(reason(limit, watch("", {"cart/7", "user/1"}))
                    .starts_with("this client may not watch 'user/1'"));
}

TEST(key_limit, reads_any_byte_in_a_prefix) {
    const KeyLimit limit = limit_of({"keys=a=\\x00\\x20\\\\\\n\xc3\xa9"});
    EXPECT_EQ(reason(limit, wire::PutRequest{"a=\0 \\\n\xc3\xa9!"s}), "allowed");
    for (const char* wrong : {"keys=\\", "keys=\\x2", "keys=\\xg0", "keys=\\t", "reads=a\\b"}) {
        const auto refused = KeyLimit::from({wrong});
        ASSERT_FALSE(refused) << wrong;
        EXPECT_TRUE(refused.error().message.contains("wrong backslash"));
    }
}

}  // namespace
}  // namespace dynamo
