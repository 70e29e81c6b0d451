#include "libdynamo/version/calls.h"

#include <gtest/gtest.h>

#include "libdynamo/version/siblings.h"

namespace dynamo {
namespace {

constexpr WallMs call_start_ms = 1'700'000'000'000;

CallId call_at(WallMs after_ms) {
    return CallId::of(0x12'3456'789a'bcde, call_start_ms + after_ms);
}

/// The write of another actor, in place of all that `state` has.
Object written(Object state, std::uint64_t birth, const CallId& call) {
    Clock context = state.clock;
    if (call.is_resent()) context.add(call.resend_mark());
    add_version(state, context,
                {.dot = {{{}, birth}, 1}, .value = std::to_string(birth), .call = call});
    return state;
}

std::string values_of_merged(Object one, const Object& other) {
    merge(one, other);
    std::string values;
    for (const Sibling& sibling : one.siblings) values += sibling.value;
    return values;
}

TEST(calls, have_bytes_that_sort_like_them) {
    const CallId largest = CallId::of(UINT64_MAX, INT64_MAX).resent();
    Bytes before;
    for (const CallId& call :
         {CallId::of(1, -5), call_at(0), call_at(0).resent(), call_at(1), largest}) {
        Bytes bytes;
        call.append_to(bytes);
        EXPECT_EQ(CallId::at(bytes, 0), call);
        EXPECT_LT(before, bytes);
        before = bytes;
    }
    EXPECT_TRUE(CallId::of(0, call_start_ms).is_none());
}

TEST(calls, are_known_or_count_as_forgotten_at_any_rate) {
    for (const WallMs pause_ms : {1, 30, 700, 20'000}) {
        RecentCalls calls;
        for (WallMs number = 0; number < 600; ++number) {
            calls.add(call_at(number * pause_ms));
            calls.trim(call_start_ms + number * pause_ms);
        }
        for (WallMs number = 0; number < 600; ++number) {
            const CallId call = call_at(number * pause_ms);
            EXPECT_NE(calls.has(call), call.began_ms <= calls.forgotten_ms()) << pause_ms;
        }
        const std::size_t expected = pause_ms == 1     ? 256
                                     : pause_ms == 30  ? 67
                                     : pause_ms == 700 ? 8
                                                       : 1;
        EXPECT_EQ(calls.size(), expected);
    }
}

TEST(calls, are_refused_unless_they_are_sorted) {
    Bytes packed;
    call_at(2).append_to(packed);
    EXPECT_TRUE(RecentCalls::from(0, packed));
    EXPECT_FALSE(RecentCalls::from(0, packed + "x"));
    call_at(1).append_to(packed);
    EXPECT_FALSE(RecentCalls::from(0, packed));
}

TEST(calls, of_replaced_versions_stay_known_through_merges) {
    const Object first = written({}, 1, call_at(1));
    Object state = written({}, 3, call_at(3));
    merge(state, written(first, 2, call_at(2)));
    merge(state, first);
    for (const WallMs at : {1, 2, 3}) EXPECT_TRUE(has_seen_call(state, call_at(at)));
    EXPECT_FALSE(has_seen_call(state, call_at(4)));
}

TEST(calls, are_missing_only_if_no_state_with_all_writes_knows_them) {
    const Object precise = written({}, 1, call_at(1));
    Object vague = precise;
    vague.siblings.front().call = {};
    vague.replaced.forget_until(call_start_ms + 1);
    Object state = vague;
    EXPECT_FALSE(merge(state, precise));
    EXPECT_EQ(state.replaced.forgotten_ms(), 0);
    EXPECT_TRUE(has_seen_call(state, call_at(1)));
    state = written({}, 2, call_at(2));
    merge(state, vague);
    EXPECT_EQ(state.replaced.forgotten_ms(), call_start_ms + 1);
}

TEST(calls, a_resend_and_its_successors_remove_the_first_copy_in_any_order) {
    const Object first = written({}, 1, call_at(1));
    const Object resend = written({}, 2, call_at(1).resent());
    const Object successor = written(resend, 3, call_at(2));
    EXPECT_EQ(values_of_merged(first, resend), "2");
    EXPECT_EQ(values_of_merged(resend, first), "2");
    EXPECT_EQ(values_of_merged(first, successor), "3");
    EXPECT_EQ(values_of_merged(successor, first), "3");
    EXPECT_EQ(values_of_merged(written(first, 4, call_at(3)), resend), "24");
    EXPECT_EQ(values_of_merged(written({}, 5, call_at(4)), resend), "25");
}

TEST(clock, without_a_dot_keeps_all_others) {
    const Actor actor{{}, 7};
    for (const std::uint64_t removed : {1U, 3U, 5U, 6U}) {
        Clock clock;
        clock.add(actor, {1, 5});
        clock.remove({actor, removed});
        for (std::uint64_t counter = 1; counter <= 6; ++counter)
            EXPECT_EQ(clock.covers(Dot{actor, counter}), counter != removed && counter <= 5);
    }
}

}  // namespace
}  // namespace dynamo
