// The pieces of a state merge into that state, and remove nothing before the last one.
#include "libdynamo/client/split_state.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

#include "libdynamo/version/counter.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

Dot split_dot(std::uint64_t birth, std::uint64_t counter) {
    return {{NodeId::from(Bytes(16, '\x77')), birth}, counter};
}

/// Seven values of 100 bytes by two actors, and a tombstone. They have replaced `older`.
Object with_many_siblings(const Object& older) {
    Object object = older;
    for (std::uint64_t at = 2; at <= 8; ++at) {
        const auto time = static_cast<WallMs>(at * 3 % 7);
        add_version(object, older.clock,
                    {split_dot(1 + (at % 2), at), false, time, Bytes(100, 'v')});
    }
    add_version(object, {}, {split_dot(3, 1), true, 9, {}});
    return object;
}

std::vector<Object> pieces_of(const Object& whole, std::size_t max_value_bytes) {
    std::vector<Object> pieces;
    for (const Bytes& piece : split_state(wire::encode(whole), max_value_bytes)) {
        pieces.push_back(wire::decode_object(piece).value());
    }
    return pieces;
}

TEST(SplitState, GivesPiecesThatMergeIntoTheWholeInAnyOrder) {
    const Object whole = with_many_siblings({});
    const std::vector<Object> pieces = pieces_of(whole, 250);
    ASSERT_EQ(pieces.size(), 4U);
    std::vector<std::size_t> order = {0, 1, 2, 3};
    for (bool has_more = true; has_more; has_more = std::ranges::next_permutation(order).found) {
        Object merged;
        for (const std::size_t at : order) {
            EXPECT_LE(pieces[at].value_bytes(), 250U);
            merge(merged, pieces[at]);
        }
        EXPECT_EQ(merged, whole);
    }
}

TEST(SplitState, BeginsWithTheNewestVersionAndReplacesOnlyWithTheLastPiece) {
    Object held;
    add_version(held, {}, {split_dot(1, 1), false, 1, "replaced"});
    const Object whole = with_many_siblings(held);
    for (const Object& piece : pieces_of(whole, 250)) {
        EXPECT_EQ(std::ranges::count(held.siblings, "replaced", &Sibling::value), 1);
        merge(held, piece);
        EXPECT_EQ(*newest(held), *newest(whole));
    }
    EXPECT_EQ(held, whole);
}

TEST(SplitState, KeepsTheSubtotalsOfACounterTogether) {
    Object whole = with_many_siblings({});
    for (const std::uint64_t birth : {4U, 5U}) {
        add_version(whole, {}, {split_dot(birth, 1), false, 20, "3", 0, true});
    }
    const std::vector<Object> pieces = pieces_of(whole, 1);
    EXPECT_EQ(std::ranges::count_if(pieces.back().siblings, is_part_of_sum), 2);
}

TEST(SplitState, ReturnsWhatItCannotOrNeedNotSplit) {
    const Bytes small = wire::encode(with_many_siblings({}));
    EXPECT_EQ(split_state(small, 700), std::vector{small});
    EXPECT_EQ(split_state("no state", 1), std::vector<Bytes>{"no state"});
    Object single;
    add_version(single, {}, {split_dot(1, 1), false, 1, Bytes(100, 'v')});
    EXPECT_EQ(pieces_of(single, 1), std::vector{single});
}

}  // namespace
}  // namespace dynamo
