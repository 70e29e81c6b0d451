#include "tests/sim/capacity/processor.h"

#include <gtest/gtest.h>

#include <string>

namespace dynamo::sim {
namespace {

/// Returns the bodies of the frames of one turn. Each costs what a message costs.
std::string drain_once(Processor& processor) {
    std::string taken;
    processor.drain(
        [&](const Packet& packet) {
            processor.serve(0);
            taken += packet.frames.body;
        },
        false);
    return taken;
}

TEST(simulated_processor, takes_peers_first_and_then_clients_in_turns) {
    const Timeline timeline;
    Processor processor(timeline);
    for (const char* body : {"a", "b", "c"}) processor.enqueue({first_host, 0, {"", body}, 1});
    processor.enqueue({first_host + 1, 0, {"", "X"}, 1});
    processor.enqueue({1, 0, {"", "p"}});
    EXPECT_EQ(drain_once(processor), "paXbc");
    EXPECT_FALSE(processor.has_input());
}

TEST(simulated_processor, leaves_frames_for_the_next_turn_when_its_time_is_up) {
    const Timeline timeline;
    Processor processor(timeline);
    processor.resource().limit(1e6);
    for (int i = 0; i < 10; ++i) processor.enqueue({first_host, 0, {"", "a"}, 1});
    EXPECT_EQ(drain_once(processor), "aaaaaaaa");
    EXPECT_EQ(processor.backlog(), std::chrono::milliseconds(48));
    EXPECT_EQ(drain_once(processor), "aa");
}

}  // namespace
}  // namespace dynamo::sim
