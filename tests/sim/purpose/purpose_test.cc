#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>

#include "tests/sim/purpose/renewal.h"
#include "tests/sim/purpose/review.h"
#include "tests/sim/purpose/variation.h"

namespace dynamo::sim {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

constexpr const char* hint_script =
    "cluster nodes=4\n"
    "kill o3\n"
    "put ann milk via o1 blind w=3 -> ok\n"
    "run 1s\n"
    "start o3\n";
constexpr const char* kill_recording =
    "run seed=1 q=1 chaos=1000000us\n"
    "strike at=500000us node=1 lasts=100000us\n";

Review review_of(const std::string& text) { return review(parse_scenario(text).value()); }

std::string refusal_of(const std::string& text) {
    const auto scenario = parse_scenario(text);
    return scenario ? "" : scenario.error();
}

TEST(purpose, is_required) {
    EXPECT_THAT(review_of(hint_script).failure, HasSubstr("does not say what it is for"));
    EXPECT_THAT(review_of(kill_recording).failure, HasSubstr("does not say what it is for"));
}

TEST(purpose, refuses_unknown_names) {
    EXPECT_EQ(refusal_of("\nfinds gremlin\n"), "line 2: no planted bug is called gremlin");
    EXPECT_EQ(refusal_of("hits rain\n"), "line 1: no mark is called rain");
    EXPECT_EQ(refusal_of("sees starts while tired\n"), "line 1: there is no state tired");
    EXPECT_EQ(refusal_of("sees starts then\n"), "line 1: an event needs words");
    EXPECT_THAT(refusal_of("sees starts then starts within 1\n"), HasSubstr("needs a time"));
}

TEST(purpose, is_missed_if_a_mark_is_not_hit) {
    const Review result =
        review_of(std::string("hits hint delivered\nhits engine broke\n") + hint_script);
    EXPECT_THAT(result.misses, ElementsAre("does not hit: engine broke"));
}

TEST(purpose, is_missed_if_a_bug_is_not_found) {
    const Review result = review_of(
        std::string("finds hint_dropped_when_sent\nfinds lanes_confused\n") + hint_script);
    EXPECT_THAT(result.misses, ElementsAre("does not find: lanes_confused"));
}

TEST(purpose, is_missed_if_a_bug_is_found_by_another_rule) {
    const std::string script = "cluster nodes=3\nput ann milk via o1 blind -> ok\n";
    EXPECT_TRUE(review_of("finds w_minus_one 1 an acknowledged\n" + script).is_good());
    EXPECT_FALSE(review_of("finds w_minus_one 5 replicas\n" + script).is_good());
}

TEST(event, has_words_states_an_order_and_one_node) {
    const Review result =
        review_of(std::string("sees n2 is kill*\n"
                              "sees is killed while not full then starts within 100ms\n"
                              "sees killed n2\n"
                              "sees is killed while full\n"
                              "sees starts then is killed\n"
                              "sees is killed then is killed\n"
                              "sees is killed then n1 <- n2\n"
                              "sees is killed then starts within 99ms\n") +
                  kill_recording);
    EXPECT_THAT(
        result.misses,
        ElementsAre("does not see: killed n2", "does not see: is killed while full",
                    "does not see: starts then is killed", "does not see: is killed then is killed",
                    "does not see: is killed then n1 <- n2",
                    "does not see: is killed then starts within 99ms"));
}

TEST(script, acts_on_the_node_of_an_event) {
    const Review result = review_of(
        "sees n2 is killed\n"
        "cluster nodes=3\n"
        "put ann milk via n2 blind &\n"
        "when <- client put as coordinator\n"
        "kill coordinator\n");
    EXPECT_EQ(result.failure, "");
    EXPECT_THAT(result.misses, IsEmpty());
}

TEST(script, is_stale_if_it_waits_in_vain) {
    const Review result =
        review_of("sees starts\ncluster nodes=1 n=1 r=1 w=1\nwhen n1 is killed\n");
    EXPECT_EQ(result.failure, "");
    EXPECT_THAT(result.misses, ElementsAre("does not see: n1 is killed"));
}

TEST(variation, keeps_the_heading_and_changes_more_as_it_goes_on) {
    const auto scenario = parse_scenario(std::string("# Why.\nsees starts\n") + kill_recording);
    EXPECT_EQ(variation_of(*scenario, 1).text,
              "# Why.\nsees starts\nrun seed=1 q=1 chaos=1000000us delay_salt=1\n"
              "strike at=500000us node=1 lasts=100000us\n");
    EXPECT_THAT(variation_of(*scenario, 31).text, testing::Not(HasSubstr("at=500000us")));
    EXPECT_THAT(variation_of(*scenario, 32).text, HasSubstr("seed=33 "));
}

TEST(variation, replaces_the_setting_of_a_script) {
    const auto scenario = parse_scenario("cluster delay_salt=7 nodes=3  # why\nrun 1s\n");
    EXPECT_EQ(variation_of(*scenario, 2).text, "cluster nodes=3 delay_salt=2  # why\nrun 1s\n");
}

class Renewal : public testing::Test {
  protected:
    void TearDown() override { std::filesystem::remove(file_); }
    bool renews(const std::string& text, unsigned max_tries) {
        std::ofstream(file_) << text;
        return renew(file_, max_tries);
    }
    [[nodiscard]] Scenario in_file() const { return read_scenario(file_).value(); }

  private:
    std::string file_ = testing::TempDir() + "scenario-" + std::to_string(getpid());
};

TEST_F(Renewal, rewrites_a_stale_scenario_and_no_good_one) {
    // The delays decide which replica answers first, so only one of these is good.
    unsigned rewritten = 0;
    for (const std::string heading : {"sees n1 <- n2 write-reply then <- n3 write-reply\n",
                                      "sees n1 <- n3 write-reply then <- n2 write-reply\n"}) {
        const std::string text = heading + "cluster nodes=3\nput ann milk via n1 blind -> ok\n";
        const bool was_good = review_of(text).is_good();
        ASSERT_TRUE(renews(text, 30));
        EXPECT_TRUE(review(in_file()).is_good());
        EXPECT_EQ(in_file().text == text, was_good);
        rewritten += was_good ? 0 : 1;
    }
    EXPECT_EQ(rewritten, 1U);
}

TEST_F(Renewal, leaves_a_scenario_that_fails) {
    const std::string text = "sees starts\ncluster nodes=3\nget ann via n1 -> milk\n";
    EXPECT_FALSE(renews(text, 3));
    EXPECT_EQ(in_file().text, text);
}

TEST_F(Renewal, gives_up_after_its_tries) {
    const std::string text = std::string("hits engine broke\n") + kill_recording;
    EXPECT_FALSE(renews(text, 3));
    EXPECT_EQ(in_file().text, text);
}

}  // namespace
}  // namespace dynamo::sim
