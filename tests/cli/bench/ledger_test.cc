// How dyn-bench finds writes that were lost.

#include "cli/bench/ledger.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cli/bench/verification.h"

namespace dynamo::cli {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::IsEmpty;

// ------------------------------------------------------------------------------------------ ledger

struct Event {
    std::uint64_t number;
    std::int64_t begin;
    std::int64_t end;
    PutMode mode = PutMode::observe;
    Ending ending = Ending::acknowledged;
    std::vector<std::uint64_t> covered = {};
};

/// A ledger of one key, number 0; the events come in the order of their ends.
void record(Ledger& ledger, const std::vector<Event>& events) {
    for (const Event& event : events) {
        ledger.begin(0, {event.number, event.begin, event.mode, event.covered});
    }
    for (const Event& event : events) {
        ledger.end(0, event.number, event.ending, event.end);
    }
}

std::vector<std::uint64_t> lost(const Ledger& ledger, const std::vector<std::uint64_t>& readable) {
    auto numbers = ledger.judge(0, readable).lost;
    std::ranges::sort(numbers);
    return numbers;
}

TEST(ledger, misses_a_write_that_is_not_there) {
    Ledger ledger;
    record(ledger, {{1, 0, 10}});
    EXPECT_THAT(lost(ledger, {1}), IsEmpty());
    EXPECT_THAT(lost(ledger, {}), ElementsAre(1));
    EXPECT_EQ(ledger.acknowledged(), 1U);
}

TEST(ledger, misses_a_write_when_only_an_older_one_is_there) {
    Ledger ledger;
    record(ledger, {{1, 0, 10}, {2, 20, 30}});
    EXPECT_THAT(lost(ledger, {2}), IsEmpty());
    EXPECT_THAT(lost(ledger, {1}), ElementsAre(2));
}

TEST(ledger, allows_either_of_two_observing_puts_that_overlap) {
    Ledger ledger;
    record(ledger, {{1, 0, 20}, {2, 10, 30}});
    EXPECT_THAT(lost(ledger, {1}), IsEmpty());
    EXPECT_THAT(lost(ledger, {2}), IsEmpty());
    EXPECT_THAT(lost(ledger, {1, 2}), IsEmpty());
    EXPECT_THAT(lost(ledger, {}), ElementsAre(1, 2));
}

TEST(ledger, does_not_let_a_chain_reach_back_in_time) {
    Ledger ledger;
    // 2 overlaps both, but 1 had ended before 3 began.
    record(ledger, {{1, 0, 10}, {3, 20, 30}, {2, 5, 40}});
    EXPECT_THAT(lost(ledger, {1}), Contains(3));
    EXPECT_THAT(lost(ledger, {2}), IsEmpty());
}

TEST(ledger, excuses_nothing_by_a_blind_put) {
    Ledger ledger;
    record(ledger, {{1, 0, 10, PutMode::blind}, {2, 20, 30, PutMode::blind}});
    EXPECT_THAT(lost(ledger, {1, 2}), IsEmpty());
    EXPECT_THAT(lost(ledger, {2}), ElementsAre(1));
}

TEST(ledger, excuses_by_a_context_put_only_what_it_covered) {
    Ledger ledger;
    const auto context = PutMode::context;
    const auto acknowledged = Ending::acknowledged;
    record(ledger, {{1, 0, 10},
                    {2, 20, 30, context, acknowledged, {1}},
                    {3, 21, 31, context, acknowledged, {1}},
                    {4, 40, 50, context, acknowledged, {2}}});
    EXPECT_THAT(lost(ledger, {3, 4}), IsEmpty());
    EXPECT_THAT(lost(ledger, {4}), ElementsAre(3)) << "4 had not seen 3";
    EXPECT_THAT(lost(ledger, {3}), ElementsAre(4));
}

TEST(ledger, takes_an_unknown_write_either_way) {
    Ledger ledger;
    record(ledger, {{1, 0, 10}, {2, 20, 30, PutMode::observe, Ending::unknown}});
    EXPECT_THAT(lost(ledger, {1}), IsEmpty());
    EXPECT_THAT(lost(ledger, {2}), IsEmpty());
    EXPECT_THAT(lost(ledger, {}), ElementsAre(1));
}

TEST(ledger, follows_what_an_unknown_write_covered) {
    Ledger ledger;
    const auto context = PutMode::context;
    record(ledger, {{1, 0, 10},
                    {2, 20, 30, context, Ending::unknown, {1}},
                    {3, 40, 50, context, Ending::unknown, {2}}});
    EXPECT_THAT(lost(ledger, {3}), IsEmpty());
    EXPECT_THAT(lost(ledger, {}), ElementsAre(1));
}

TEST(ledger, an_unknown_write_may_arrive_after_all_others) {
    Ledger ledger;
    record(ledger, {{1, 0, 10, PutMode::observe, Ending::unknown}, {2, 20, 30}});
    EXPECT_THAT(lost(ledger, {1}), IsEmpty());
}

TEST(ledger, tells_a_write_that_was_refused_and_is_there) {
    Ledger ledger;
    record(ledger, {{1, 0, 10}, {2, 20, 30, PutMode::observe, Ending::refused}});
    EXPECT_TRUE(ledger.judge(0, std::vector<std::uint64_t>{1}).good());
    const Verdict verdict = ledger.judge(0, std::vector<std::uint64_t>{1, 2});
    EXPECT_THAT(verdict.phantom, ElementsAre(2));
    EXPECT_THAT(lost(ledger, {2}), ElementsAre(1)) << "it supersedes nothing";
}

TEST(ledger, forgets_what_later_writes_stand_for) {
    Ledger ledger;
    for (std::uint64_t number = 1; number <= 1000; ++number) {
        const auto begin = static_cast<std::int64_t>(number) * 10;
        record(ledger, {{number, begin, begin + 5}});
    }
    EXPECT_EQ(ledger.remembered(0), 1U);
    EXPECT_THAT(lost(ledger, {999}), ElementsAre(1000));
    Ledger contexts;
    record(contexts, {{1, 0, 5}});
    for (std::uint64_t number = 2; number <= 1000; ++number) {
        const auto begin = static_cast<std::int64_t>(number) * 10;
        record(contexts,
               {{number, begin, begin + 5, PutMode::context, Ending::acknowledged, {number - 1}}});
    }
    EXPECT_EQ(contexts.remembered(0), 1U);
    EXPECT_THAT(lost(contexts, {999}), ElementsAre(1000));
}

TEST(ledger, knows_a_write_that_was_superseded_before_its_answer_came) {
    Ledger ledger;
    ledger.begin(0, {1, 0, PutMode::observe, {}});
    ledger.begin(0, {2, 10, PutMode::context, {1}});
    ledger.end(0, 2, Ending::acknowledged, 20);
    ledger.end(0, 1, Ending::acknowledged, 30);
    EXPECT_THAT(lost(ledger, {2}), IsEmpty());
    EXPECT_EQ(ledger.acknowledged(), 2U);
}

// ------------------------------------------------------------------------------------ verification

constexpr std::uint64_t this_run = 77;

/// Answers with what a store holds: key to numbers of writes.
class FakeStore {
  public:
    std::map<std::uint64_t, std::vector<Result<Got>>> answers;  ///< one a read; the last stays
    std::size_t reads = 0;

    [[nodiscard]] ReadKeys reader() {
        return [this](std::span<const std::uint64_t> keys, const OnRead& on_read) {
            for (const std::uint64_t key : keys) {
                ++reads;
                auto& waiting = answers.at(key);
                const Result<Got> answer = waiting.front();
                if (waiting.size() > 1) {
                    waiting.erase(waiting.begin());
                }
                on_read(key, answer);
            }
        };
    }
};

Got got(const Values& values, std::uint64_t key, const std::vector<std::uint64_t>& numbers) {
    Dice dice(1);
    Got answer;
    for (const std::uint64_t number : numbers) {
        answer.versions.push_back({.value = values.make({this_run, number, key}, dice)});
    }
    return answer;
}

struct Checked : testing::Test {
    Values values{{64, 64}};
    Ledger ledger;
    FakeStore store;

    void SetUp() override {
        for (const std::uint64_t key : {3, 5, 8}) {
            ledger.begin(key, {key * 10, 0, PutMode::observe, {}});
            ledger.end(key, key * 10, Ending::acknowledged, 10);
            store.answers[key] = {got(values, key, {key * 10})};
        }
    }
    Verification run(std::chrono::milliseconds patience) {
        return verify(ledger, values, this_run, store.reader(), patience);
    }
};

TEST_F(Checked, finds_nothing_where_all_is_there) {
    const Verification found = run(std::chrono::hours(1));
    EXPECT_FALSE(found.broken());
    EXPECT_EQ(found.keys, 3U);
    EXPECT_EQ(found.acknowledged, 3U);
    EXPECT_EQ(found.late, 0U);
    EXPECT_EQ(store.reads, 3U);
}

TEST_F(Checked, finds_a_lost_write) {
    store.answers[5] = {got(values, 5, {})};
    const Verification found = run(std::chrono::milliseconds(0));
    EXPECT_TRUE(found.broken());
    EXPECT_THAT(found.lost, ElementsAre(5));
}

TEST_F(Checked, counts_a_key_that_the_store_calls_lost_as_a_lost_write) {
    store.answers[5] = {fail(Code::lost, "it may have existed")};
    EXPECT_THAT(run(std::chrono::milliseconds(0)).lost, ElementsAre(5));
}

TEST_F(Checked, finds_a_write_of_another_run_in_place_of_a_lost_one) {
    Dice dice(1);
    Got other;
    other.versions.push_back({.value = values.make({this_run + 1, 50, 5}, dice)});
    store.answers[5] = {other};
    EXPECT_THAT(run(std::chrono::milliseconds(0)).lost, ElementsAre(5));
}

TEST_F(Checked, waits_for_a_write_that_hides) {
    store.answers[5] = {got(values, 5, {}), fail(Code::timed_out, "silence"), got(values, 5, {50})};
    const Verification found = run(std::chrono::hours(1));
    EXPECT_FALSE(found.broken());
    EXPECT_EQ(found.late, 1U);
    EXPECT_TRUE(found.unread.empty());
    EXPECT_EQ(store.reads, 5U) << "only the missing one is read again";
}

TEST_F(Checked, finds_a_damaged_value_and_one_under_another_key) {
    Got damaged = got(values, 5, {50});
    damaged.versions[0].value[40] ^= 1;
    store.answers[5] = {damaged};
    store.answers[8] = {got(values, 3, {80})};
    const Verification found = run(std::chrono::milliseconds(0));
    EXPECT_THAT(found.damaged, ElementsAre(5, 8));
    EXPECT_THAT(found.lost, ElementsAre(5, 8));
}

TEST_F(Checked, tells_keys_that_could_not_be_read) {
    store.answers[8] = {fail(Code::timed_out, "silence")};
    const Verification found = run(std::chrono::milliseconds(0));
    EXPECT_FALSE(found.broken());
    EXPECT_THAT(found.unread, ElementsAre(8));
    ASSERT_TRUE(found.unread_error);
    EXPECT_EQ(found.unread_error->code, Code::timed_out);
}

}  // namespace
}  // namespace dynamo::cli
