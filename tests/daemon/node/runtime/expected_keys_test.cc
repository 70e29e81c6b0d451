#include "daemon/node/runtime/expected_keys.h"

#include <gtest/gtest.h>

#include <span>
#include <string>

namespace dynamo {
namespace {

/// Notes what it is told to expect.
class Listening final : public Storage {
  public:
    void expect(Table table, std::uint64_t position, BytesView /*rest*/) override {
        expected.emplace_back(table, position);
    }
    Result<std::optional<Bytes>> get(Table, BytesView) override { return std::nullopt; }
    Result<void> put(Table, BytesView, BytesView) override { return {}; }
    Result<void> erase(Table, BytesView) override { return {}; }
    Result<void> scan(Table, BytesView, BytesView, const Visit&) override { return {}; }
    Result<void> drop(Table) override { return {}; }
    Result<void> commit(Durability) override { return {}; }
    bool has_changes() const override { return false; }
    void rollback() override {}
    Result<Usage> usage() override { return Usage{}; }

    mutable std::vector<std::pair<Table, std::uint64_t>> expected;
};

TEST(expected_keys, tell_the_engine_where_their_rows_are) {
    ExpectedKeys keys;
    Listening told;
    const std::vector<BytesView> some{"a", "b"};
    keys.expect(some, Routes{}, told);
    ASSERT_EQ(told.expected.size(), 2u);
    EXPECT_EQ(told.expected[0].second, position_of("a").high);
    EXPECT_EQ(told.expected[1].second, position_of("b").high);
}

TEST(expected_keys, have_their_positions_in_any_order_and_however_often_they_are_asked_for) {
    Listening storage;
    ExpectedKeys keys;
    std::vector<Bytes> names;
    for (int number = 0; number < 40; ++number) names.push_back("key:" + std::to_string(number));
    for (const std::size_t count : {40u, 3u}) {
        const std::span first(names.data(), count);
        const std::vector<BytesView> expected(first.begin(), first.end());
        keys.expect(expected, Routes{}, storage);
        for (const std::size_t at : {0u, 1u, 1u, 2u, 9u, 10u, 5u, 39u, 0u})
            EXPECT_EQ(keys.position_of(names[at]), position_of(names[at])) << names[at];
        EXPECT_EQ(keys.position_of("another"), position_of("another"));
    }
}

}  // namespace
}  // namespace dynamo
