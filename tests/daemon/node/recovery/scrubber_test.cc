#include "daemon/node/recovery/scrubber.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "daemon/storage/memory.h"
#include "tests/daemon/node/forwarding_storage.h"

namespace dynamo {
namespace {

using namespace std::chrono_literals;

/// Its files take three steps to scrub.
class ScrubbedStorage final : public test::ForwardingStorage {
  public:
    using ForwardingStorage::ForwardingStorage;
    Result<Scrubbed> scrub(BytesView first) override {
        steps += std::to_string(first.size());
        return Scrubbed{.bytes = step_bytes, .next = first.size() == 2 ? "" : Bytes(first) + "x"};
    }

    std::string steps;  ///< a digit for each
    std::uint64_t step_bytes = 1;
};

struct ScrubbingNode {
    ScrubbingNode() { restart(); }
    void restart() { scrubber.emplace(runtime, stores); }
    void step_to(Instant instant) {
        runtime.step({instant, runtime.now.wall_ms + (instant - runtime.now.instant) / 1ms});
    }
    void pass(Duration time) {
        const Instant end = runtime.now.instant + time;
        while (scrubber->wake_at() <= end) {
            step_to(scrubber->wake_at());
            scrubber->tick();
        }
        step_to(end);
    }

    MemoryStorage rows;
    ScrubbedStorage storage{rows};
    NodeRuntime runtime{NodeOptions{}, storage, Random(1), {Instant(1000s), 1'700'000'000'000}};
    LocalStore store{runtime};
    LocalStores stores{runtime, {&store}};
    std::optional<Scrubber> scrubber;
};

TEST(scrubber, begins_ten_minutes_after_the_start_and_then_once_a_day) {
    ScrubbingNode node;
    node.pass(9min);
    EXPECT_EQ(node.storage.steps, "");
    EXPECT_FALSE(node.scrubber->age_ms());
    node.pass(24h);
    EXPECT_EQ(node.storage.steps, "012");
    node.pass(2min);
    EXPECT_EQ(node.storage.steps, "012012");
    EXPECT_LE(node.scrubber->age_ms().value_or(INT64_MAX), 60'000);
}

TEST(scrubber, keeps_its_period_through_a_restart) {
    ScrubbingNode node;
    node.pass(12h);
    node.restart();
    node.pass(12h);
    EXPECT_EQ(node.storage.steps, "012");
    node.pass(11min);
    EXPECT_EQ(node.storage.steps, "012012");
}

TEST(scrubber, goes_on_after_a_restart_where_it_has_stopped) {
    ScrubbingNode node;
    node.storage.step_bytes = 256u << 20;
    node.pass(10min);
    EXPECT_EQ(node.storage.steps, "0");
    node.restart();
    node.pass(12h);
    EXPECT_EQ(node.storage.steps, "012");
}

TEST(scrubber, counts_a_scrub_by_hand_only_if_it_is_complete) {
    ScrubbingNode node;
    ASSERT_TRUE(node.scrubber->step_by_hand(Bytes("\0xx", 3)));
    EXPECT_FALSE(node.scrubber->age_ms());
    Bytes cursor;
    for (int step = 0; step < 3; ++step) cursor = node.scrubber->step_by_hand(cursor).value().next;
    EXPECT_EQ(node.scrubber->age_ms(), 0);
    node.pass(23h);
    EXPECT_EQ(node.storage.steps, "2012");
}

TEST(scrubber, never_begins_by_itself_without_an_interval) {
    ScrubbingNode node;
    node.runtime.options.scrub_interval = 0s;
    node.restart();
    EXPECT_EQ(node.scrubber->wake_at(), Instant::max());
}

}  // namespace
}  // namespace dynamo
