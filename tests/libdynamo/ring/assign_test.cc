// Placement against a reference model in Python, on some hundred changes of rings. A table of ours
// need not be the model's, but must be worth as much. What counts, in this order: rows of distinct
// nodes that span all the zones they can, loads within one of the exact shares, the fewest copies
// moved, each rank given evenly, the fewest first places changed.
#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <optional>
#include <set>
#include <sstream>

#include "libdynamo/ring/placement.h"
#include "libdynamo/ring/placement_rank.h"
#include "libdynamo/ring/shares.h"
#include "tests/libdynamo/ring/rings.h"
#include "tests/support/source_path.h"

namespace dynamo {
namespace {

using test::loads;
using test::row;

struct Change {
    std::size_t line = 0;         ///< of the file, where the model's table stands
    std::optional<Epoch> before;  ///< none when the ring is founded
    Epoch model;
    std::vector<Share> shares;  ///< of each member, by its index
    Epoch ours;                 ///< the same members, placed from the same table
};

/// The file explains itself.
class Reader {
  public:
    std::vector<Change> read(const std::string& path) {
        std::ifstream file(path);
        for (std::string line; std::getline(file, line);) {
            ++line_;
            std::istringstream words(line);
            std::string word;
            words >> word;
            if (word == "ring") read_ring(words);
            if (word == "members") read_members(words);
            if (word == "shares") read_shares(words);
            if (word == "table") read_table(words);
        }
        return std::move(changes_);
    }

  private:
    void read_ring(std::istream& words) {
        before_.reset();
        next_ = {};
        words >> next_.partitions >> next_.copies;
    }

    void read_members(std::istream& words) {
        numbers_.clear();
        next_.members.clear();
        unsigned number = 0;
        std::uint32_t weight = 0;
        char colon = 0;
        for (std::string zone; words >> number >> colon >> weight >> colon >> zone;) {
            numbers_.push_back(number);
            next_.members.push_back(test::member(number, weight, zone));
        }
        next_.members = test::sorted(std::move(next_.members));
    }

    void read_shares(std::istream& words) {
        shares_.resize(numbers_.size());
        std::string share;
        for (const unsigned number : numbers_) {
            words >> share;
            shares_.at(index_of(number)) = {std::stol(share), share.ends_with('+')};
        }
    }

    void read_table(std::istream& words) {
        next_.table.clear();
        for (std::string owners; words >> owners;) {
            for (std::size_t rank = 0; rank < next_.copies; ++rank)
                next_.table.push_back(2 * rank < owners.size()
                                          ? index_of(static_cast<unsigned>(std::stoul(
                                                owners.substr(2 * rank, 2), nullptr, 16)))
                                          : Epoch::nobody);
        }
        if (!shares_.empty()) {
            Epoch ours = next_;
            ours.table =
                place(next_.members, next_.partitions, next_.copies, before_ ? &*before_ : nullptr);
            changes_.push_back({line_, before_, next_, std::move(shares_), std::move(ours)});
        }
        shares_.clear();
        before_ = next_;
    }

    [[nodiscard]] std::uint16_t index_of(unsigned number) const {
        const auto at = std::ranges::find(next_.members, test::member(number).id, &Member::id);
        return static_cast<std::uint16_t>(at - next_.members.begin());
    }

    std::size_t line_ = 0;
    std::optional<Epoch> before_;
    Epoch next_;
    std::vector<unsigned> numbers_;  ///< of its members, as the file has them
    std::vector<Share> shares_;
    std::vector<Change> changes_;
};

const std::vector<Change>& changes() {
    static const std::vector<Change> all =
        Reader().read(source_path("tests/libdynamo/ring/assign_vectors.txt"));
    return all;
}

std::size_t zones_of(const std::vector<Member>& members) {
    std::set<std::string> zones;
    for (const Member& member : members) zones.insert(member.zone);
    return zones.size();
}

/// The rows of an epoch as indexes into `members`; who is not one of them is `nobody`.
Rows rows_in(const Epoch& epoch, const std::vector<Member>& members) {
    Rows rows(epoch.partitions);
    for (std::size_t p = 0; p < rows.size(); ++p)
        for (const Member& owner : row(epoch, p)) {
            const auto at = std::ranges::find(members, owner.id, &Member::id);
            rows[p].push_back(at == members.end()
                                  ? Epoch::nobody
                                  : static_cast<std::uint16_t>(at - members.begin()));
        }
    return rows;
}

Rows in_no_order(Rows rows) {
    for (auto& row : rows) std::ranges::sort(row);
    return rows;
}

std::size_t first_places_changed(const Rows& before, const Rows& after) {
    std::size_t changed = 0;
    for (std::size_t p = 0; p < before.size(); ++p)
        if (before[p].front() != after[p].front()) ++changed;
    return changed;
}

TEST(assign, has_a_model_of_many_changes) { EXPECT_GE(changes().size(), 150U); }

TEST(assign, rows_are_of_distinct_nodes_and_span_all_the_zones_they_can) {
    for (const Change& change : changes()) {
        const Epoch& ours = change.ours;
        const auto held = std::min<std::size_t>(ours.copies, ours.members.size());
        const std::size_t zones = std::min(held, zones_of(ours.members));
        ASSERT_EQ(ours.table.size(), std::size_t{ours.partitions} * ours.copies);
        for (std::size_t p = 0; p < ours.partitions; ++p) {
            const auto owners = row(ours, p);
            std::set<NodeId> distinct;
            for (const Member& owner : owners) distinct.insert(owner.id);
            EXPECT_EQ(owners.size(), held) << "line " << change.line << ", partition " << p;
            EXPECT_EQ(distinct.size(), held) << "line " << change.line << ", partition " << p;
            EXPECT_EQ(zones_of(owners), zones) << "line " << change.line << ", partition " << p;
        }
    }
}

TEST(assign, loads_are_within_one_of_the_shares_of_the_model) {
    for (const Change& change : changes()) {
        const auto held = loads(change.ours);
        ASSERT_EQ(held.size(), change.shares.size());
        for (std::size_t i = 0; i < held.size(); ++i) {
            const Share& share = change.shares[i];
            const auto load = static_cast<std::int64_t>(held[i]);
            const std::string& name = change.ours.members[i].name;
            EXPECT_GE(load, share.whole) << "line " << change.line << ", " << name;
            EXPECT_LE(load, share.whole + (share.has_fraction ? 1 : 0))
                << "line " << change.line << ", " << name;
        }
    }
}

TEST(assign, moves_as_few_copies_as_the_model) {
    for (const Change& change : changes()) {
        if (!change.before) continue;
        EXPECT_EQ(copies_moved(*change.before, change.ours),
                  copies_moved(*change.before, change.model))
            << "line " << change.line;
    }
}

// What a rank gives to a node is its even part of what the ranks before have left over.
TEST(assign, gives_each_rank_evenly) {
    for (const Change& change : changes()) {
        const Epoch& ours = change.ours;
        const Rows rows = rows_in(ours, ours.members);
        auto left = loads(ours);
        for (std::size_t rank = 0; rank < rows.front().size(); ++rank) {
            const std::size_t ranks_left = rows.front().size() - rank;
            std::vector<std::size_t> given(left.size(), 0);
            for (const auto& row : rows) ++given.at(row[rank]);
            for (std::size_t i = 0; i < left.size(); ++i) {
                EXPECT_GE(given[i], left[i] / ranks_left)
                    << "line " << change.line << ", rank " << rank << ", " << ours.members[i].name;
                EXPECT_LE(given[i], (left[i] + ranks_left - 1) / ranks_left)
                    << "line " << change.line << ", rank " << rank << ", " << ours.members[i].name;
                left[i] -= given[i];
            }
        }
    }
}

TEST(assign, changes_as_few_first_places_as_the_model) {
    std::size_t same = 0;
    for (const Change& change : changes()) {
        if (!change.before) continue;
        const auto& members = change.model.members;
        const Rows before = rows_in(*change.before, members);
        const Rows model = rows_in(change.model, members);
        const Rows ours = rows_in(change.ours, members);
        const Rows ranked = rank_holders(
            in_no_order(model), members.size(), before,
            [](std::size_t partition, std::uint16_t node) { return (partition + node) % 7; });
        EXPECT_EQ(first_places_changed(before, ranked), first_places_changed(before, model))
            << "line " << change.line;
        // How few can change depends on who holds what, which often is the model's choice alone.
        if (in_no_order(ours) != in_no_order(model)) continue;
        ++same;
        EXPECT_EQ(first_places_changed(before, ours), first_places_changed(before, model))
            << "line " << change.line;
    }
    EXPECT_GE(same, 20U);
}

}  // namespace
}  // namespace dynamo
