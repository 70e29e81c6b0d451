#include "libdynamo/version/successor.h"

#include <gtest/gtest.h>

#include <set>
#include <string>

#include "libdynamo/base/random.h"

namespace dynamo {
namespace {

std::multiset<Bytes> undeleted(const Object& object) {
    std::multiset<Bytes> values;
    for (const Sibling& sibling : object.siblings)
        if (!sibling.tombstone) values.insert(sibling.value);
    return values;
}

/// The source writes, deletes, forgets, and gets old states back; the copy only merges.
TEST(successor, keeps_a_copy_equal_to_a_source_that_forgets) {
    const Actor dump{NodeId::from("dumpdumpdumpdump"), 2};
    Random random(1);
    for (int run = 0; run < 200; ++run) {
        Object source;
        Object chain;
        Object copy;
        Object backup;
        for (std::uint64_t step = 1; step <= 40; ++step) {
            const Dot dot{{NodeId::from("nodenodenodenode"), step}, 1};
            const std::uint64_t kind = random.below(6);
            if (kind < 3)
                add_version(source, kind == 0 ? Clock{} : Clock(source.clock),
                            {dot, kind == 2, 1, kind == 2 ? "" : std::to_string(step)});
            if (kind == 3) source = reduced(source, false);
            if (kind == 4) backup = source;
            if (kind == 5) merge(source, backup);
            if (random.chance(0.5)) continue;
            chain = successor(chain, source, true, dump, static_cast<WallMs>(step));
            merge(copy, chain);
            ASSERT_EQ(copy, chain) << "run " << run << ", step " << step;
            ASSERT_EQ(undeleted(copy), undeleted(source)) << "run " << run << ", step " << step;
        }
    }
}

}  // namespace
}  // namespace dynamo
