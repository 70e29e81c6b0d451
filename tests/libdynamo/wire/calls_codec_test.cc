// The calls beside an object, and in a context.
#include <gtest/gtest.h>

#include "libdynamo/wire/state_codec.h"
#include "tests/libdynamo/wire/samples.h"

namespace dynamo::wire {
namespace {

constexpr WallMs written_at_ms = 1'700'000'000'000;

/// A key that was written so often, a millisecond apart.
Object written_often(std::uint64_t writes) {
    Object object;
    for (std::uint64_t counter = 1; counter <= writes; ++counter) {
        const WallMs now = written_at_ms + static_cast<WallMs>(counter);
        add_version(object, Clock(object.clock),
                    {.dot = {{node(1), 1}, counter},
                     .wall_ms = now,
                     .value = "v",
                     .call = CallId::of(counter, now)});
        object.replaced.trim(now);
    }
    return object;
}

TEST(calls_codec, takes_eleven_bytes_for_a_key_that_was_written_once) {
    EXPECT_EQ(to_hex(encode_calls(written_often(1))), "018bcfe568010000000002");
}

TEST(calls_codec, returns_all_that_it_was_given) {
    for (const std::uint64_t writes : {1U, 2U, 300U}) {
        const Object object = written_often(writes);
        const Object read = decode_object(encode(object), encode_calls(object)).value();
        EXPECT_EQ(read.replaced, object.replaced);
        EXPECT_EQ(read.siblings.at(0).call, object.siblings.at(0).call);
    }
}

TEST(calls_codec, counts_all_as_forgotten_without_valid_bytes) {
    const Object object = written_often(3);
    const Bytes calls = encode_calls(object);
    for (const Bytes& bad : {Bytes{}, calls.substr(0, 5), calls.substr(0, 13), calls + "x"}) {
        const Object read = decode_object(encode(object), bad).value();
        EXPECT_EQ(read.replaced.forgotten_ms(), written_at_ms + 3);
        EXPECT_EQ(calls_of(read).size(), 0U);
        EXPECT_EQ(encode_calls(read), "");
    }
}

TEST(calls_codec, gives_a_context_the_latest_calls_and_no_other_writes) {
    const Object object = written_often(300);
    Context context = sample_context();
    const std::size_t plain_bytes = encode(context).size();
    context.calls = calls_of(object);
    const Bytes token = encode(context);
    const Context read = decode_context(token, context.cluster, context.key).value();
    EXPECT_EQ(read.seen, context.seen);
    EXPECT_EQ(read.calls.size(), 4U);
    EXPECT_TRUE(read.calls.has(object.siblings.at(0).call));
    EXPECT_EQ(read.calls.forgotten_ms(), written_at_ms + 296);
    EXPECT_EQ(encode(read), token) << "a tag is checked against these bytes";
    EXPECT_LT(token.size(), plain_bytes + 110);
}

}  // namespace
}  // namespace dynamo::wire
