// Rows in a flat array that is sorted: against a map, for keys that are spread evenly and for
// others.

#include "daemon/storage/buffer/rows.h"

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <string>

#include "libdynamo/base/numbers.h"
#include "libdynamo/base/random.h"

namespace dynamo {
namespace {

using Map = std::map<Bytes, Bytes>;

/// Every row, in order and by its key.
void compare(const Rows& rows, const Map& map) {
    ASSERT_EQ(rows.size(), map.size());
    auto all = rows.from({});
    for (const auto& [key, value] : map) {
        const Row* const row = all.next();
        ASSERT_NE(row, nullptr) << "before " << to_hex(key);
        ASSERT_EQ(row->key(), key);
        ASSERT_EQ(row->value(), value);
        if (key.size() >= 8) rows.expect(big_endian_at(key, 0));
        ASSERT_EQ(rows.find(key), row);
    }
    ASSERT_EQ(all.next(), nullptr);
}

void try_keys(const std::function<Bytes(Random&)>& key_from, std::uint64_t seed) {
    Random random(seed);
    Rows rows;
    Map map;
    for (int step = 0; step < 6000; ++step) {
        const Bytes key = key_from(random);
        const auto held = map.find(key);
        const auto what = random.below(100);
        if (what < 60) {
            const Bytes value(random.below(30), static_cast<char>('a' + step % 26));
            const auto before = rows.put(Row::make(key, value));
            ASSERT_EQ(before != nullptr, held != map.end());
            if (before) {
                ASSERT_EQ(before->value(), held->second);
            }
            map[key] = value;
        } else if (what < 80) {
            const auto taken = rows.take(key);
            ASSERT_EQ(taken != nullptr, held != map.end());
            map.erase(key);
        } else if (what < 99) {
            const Row* const next = rows.from(key).next();
            const auto expected = map.lower_bound(key);
            ASSERT_EQ(next == nullptr, expected == map.end());
            if (next != nullptr) {
                ASSERT_EQ(next->key(), expected->first);
            }
            ASSERT_EQ(rows.find(key) != nullptr, held != map.end());
        } else {
            const auto is_unwanted = [&](BytesView value) { return value.size() % 3 == 0; };
            rows.erase_if([&](const Row& row) { return is_unwanted(row.value()); });
            std::erase_if(map, [&](const auto& row) { return is_unwanted(row.second); });
        }
        if (step % 500 == 0) {
            ASSERT_NO_FATAL_FAILURE(compare(rows, map));
        }
    }
    compare(rows, map);
}

TEST(rows, are_found_and_sorted_when_positions_are_spread_evenly) {
    for (std::uint64_t seed = 1; seed <= 20; ++seed)
        try_keys(
            [](Random& random) {
                Bytes key;
                // One partition of 256, and so few keys that many come again.
                append_big_endian(key, std::uint64_t{0x17} << 56U |
                                           random.below(3000) * 0x9e3779b97f4a7c15U >> 8U);
                return key + "key";
            },
            seed);
}

TEST(rows, are_found_and_sorted_whatever_the_keys) {
    for (std::uint64_t seed = 1; seed <= 20; ++seed)
        try_keys(
            [](Random& random) {
                Bytes key = random.chance(0.5) ? "all begin alike" : "";
                for (auto left = random.below(4); left > 0; --left)
                    key += static_cast<char>(random.below(3) * 127);
                return key;
            },
            seed);
}

}  // namespace
}  // namespace dynamo
