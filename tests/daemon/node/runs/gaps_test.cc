// Which rows of a run are appended without a look-up.
#include "daemon/node/runs/gaps.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "tests/daemon/node/membership/node_fixture.h"

namespace dynamo::test {
namespace {

/// One node that owns the only partition, and a run for it.
struct Filled : NodeFixture {
    explicit Filled(unsigned rows) : NodeFixture(0, ring_of(2, {.partitions = 1})) {
        for (unsigned i = 0; i < rows; ++i)
            run.push_back(RecordLocation::of(runtime.routes, "key:" + std::to_string(i)));
        std::ranges::sort(run, {}, &RecordLocation::row);
    }
    /// Returns the places of the rows that are in no gap.
    std::vector<std::size_t> merged() {
        Gaps gaps(objects, run);
        std::vector<std::size_t> places;
        for (std::size_t at = 0; at < run.size(); ++at)
            if (!gaps.contain(run[at])) places.push_back(at);
        return places;
    }
    std::vector<RecordLocation> run;
};

TEST(gaps, are_all_rows_but_those_with_a_record) {
    Filled node(100);
    EXPECT_TRUE(node.merged().empty());
    const std::vector<std::size_t> stored{0, 30, 31, 99};
    for (const std::size_t at : stored) node.keep(node.run[at].key(), object("milk"));
    EXPECT_EQ(node.merged(), stored);
}

TEST(gaps, are_not_sought_among_many_records) {
    Filled node(100);
    for (std::size_t at = 0; at < 50; ++at) node.keep(node.run[at].key(), object("milk"));
    EXPECT_EQ(node.merged().size(), 100U);
}

TEST(gaps, have_no_row_of_a_run_that_is_unsorted_or_repeats_a_key) {
    Filled node(10);
    node.run[5] = node.run[4];
    EXPECT_EQ(node.merged().size(), 10U);
    node.run[5] = node.run[0];
    EXPECT_EQ(node.merged().size(), 10U);
}

TEST(gaps, make_the_tree_deep_enough_for_the_whole_partition_at_once) {
    for (const bool is_empty : {true, false}) {
        Filled node(6000);
        if (!is_empty) node.keep(node.run.back().key(), object("milk"));
        node.run.resize(200);
        (void)node.merged();
        if (!is_empty) node.objects.trees().tick();
        const Tree* const tree = node.objects.trees().want(0);
        ASSERT_NE(tree, nullptr);
        EXPECT_EQ(tree->depth(), 10U);
        EXPECT_TRUE(node.objects.trees().is_right(0).value());
    }
}

}  // namespace
}  // namespace dynamo::test
