#include "daemon/node/comparison/jobs.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <set>
#include <vector>

#include "daemon/node/local/local_store.h"
#include "tests/daemon/node/test_cluster.h"

namespace dynamo::test {
namespace {

using namespace std::chrono_literals;
using wire::JobAction;
using wire::JobReply;
using wire::JobRequest;
using wire::JobShare;
using wire::JobsReply;
using wire::JobsRequest;
using wire::JobState;
using wire::JobWaits;
using wire::KeyJobReply;
using wire::KeyJobRequest;

JobRequest begin(const std::string& id, const Bytes& partitions = "\xff") {
    JobRequest request;
    request.id = id;
    request.partitions = partitions;
    request.scope = "all";
    request.began_ms = 1;
    return request;
}

JobRequest step(const std::string& id, JobAction action) {
    JobRequest request;
    request.id = id;
    request.action = action;
    return request;
}

/// What the node answers: its share, or the name of the error.
std::string told(TestCluster& rig, std::size_t node, const JobRequest& request) {
    const auto reply = rig.call(node, request);
    const auto* error = std::get_if<wire::ErrorReply>(&reply);
    return error ? error->name : std::get<JobReply>(reply).share.id;
}

JobShare share(TestCluster& rig, std::size_t node, const std::string& id) {
    const auto reply = std::get<JobsReply>(rig.call(node, JobsRequest{}));
    const auto at = std::ranges::find(reply.shares, id, &JobShare::id);
    if (at == reply.shares.end()) {
        ADD_FAILURE() << "no share of " << id;
        return {};
    }
    return *at;
}

/// Keys that node 2 lacks.
void write_past_the_third(TestCluster& rig, int count) {
    rig.isolate(2);
    for (int i = 0; i < count; ++i) (void)rig.put(0, "key:" + std::to_string(i), "v");
    rig.heal();
}

TEST(jobs, are_done_when_every_partition_was_compared_with_every_other_owner) {
    TestCluster rig;
    write_past_the_third(rig, 20);
    const double before = rig.stat(2, "exchange.passes");
    EXPECT_EQ(told(rig, 2, begin("one")), "one");
    rig.pass(200ms);
    const JobShare done = share(rig, 2, "one");
    EXPECT_EQ(done.state, JobState::done);
    EXPECT_EQ(done.pairs, 16u) << "8 partitions, two other owners each";
    EXPECT_EQ(done.compared, 16u);
    EXPECT_EQ(done.different, 20u);
    EXPECT_GT(done.octets, 0u);
    for (int i = 0; i < 20; ++i)
        EXPECT_EQ(rig.stored(2, "key:" + std::to_string(i)).siblings.size(), 1u);
    EXPECT_LT(rig.stat(2, "exchange.passes") - before, 20) << "the job's, and hardly any others";
}

TEST(jobs, are_about_the_partitions_that_were_named) {
    TestCluster rig;
    EXPECT_EQ(told(rig, 0, begin("one", "\x80")), "one");
    EXPECT_EQ(told(rig, 0, begin("none", Bytes(1, '\0'))), "none");
    EXPECT_EQ(share(rig, 0, "none").state, JobState::done) << "nothing is asked for";
    rig.pass(100ms);
    EXPECT_EQ(share(rig, 0, "one").pairs, 2u);
    EXPECT_EQ(share(rig, 0, "one").state, JobState::done);
}

TEST(jobs, wait_for_owners_that_are_away_and_go_on_after_a_restart) {
    TestCluster rig;
    rig.isolate(2);
    (void)rig.call(0, begin("one"));
    rig.pass(20s);
    const JobShare waits = share(rig, 0, "one");
    EXPECT_EQ(waits.state, JobState::running);
    EXPECT_EQ(waits.compared, 8u) << "with the one that is there";
    EXPECT_EQ(waits.waits, JobWaits::for_owners);
    EXPECT_EQ(waits.away, std::vector{Bytes(rig.id(2).bytes())});

    rig.restart(0);
    rig.pass(3s);
    EXPECT_EQ(share(rig, 0, "one").compared, 8u) << "once more";
    rig.heal();
    rig.pass(5s);
    EXPECT_EQ(share(rig, 0, "one").state, JobState::done);
    rig.restart(0);
    EXPECT_EQ(share(rig, 0, "one").state, JobState::done);
    EXPECT_EQ(share(rig, 0, "one").compared, 16u);
}

TEST(jobs, do_not_count_what_was_under_way_when_they_began) {
    TestCluster rig;
    std::vector<std::pair<std::size_t, wire::PeerMessage>> held;
    rig.filter = [&](std::size_t from, std::size_t to, const wire::PeerMessage& message) {
        const bool holds = to == 0 && (std::holds_alternative<wire::TreeReply>(message) ||
                                       std::holds_alternative<wire::ExchangeReply>(message));
        if (holds) held.emplace_back(from, message);
        return !holds;
    };
    for (int tries = 0; tries < 200 && held.empty(); ++tries) rig.pass(50ms);
    ASSERT_FALSE(held.empty());
    (void)rig.call(0, begin("one"));
    const auto reply = held.front();
    rig.deliver(reply.first, 0, reply.second);
    EXPECT_GE(rig.stat(0, "exchange.passes"), 1);
    EXPECT_EQ(share(rig, 0, "one").compared, 0u);
}

TEST(jobs, rest_while_they_are_paused_and_end_when_they_are_cancelled) {
    TestCluster rig;
    rig.isolate(0);
    (void)rig.call(0, begin("one"));
    (void)rig.call(0, begin("two"));
    EXPECT_EQ(told(rig, 0, step("one", JobAction::pause)), "one");
    EXPECT_EQ(told(rig, 0, step("two", JobAction::cancel)), "two");
    rig.restart(0);
    rig.heal();
    rig.pass(400ms);
    EXPECT_EQ(share(rig, 0, "one").state, JobState::paused);
    EXPECT_LT(share(rig, 0, "one").compared, 4u) << "what has its turn anyway";
    EXPECT_EQ(share(rig, 0, "two").state, JobState::cancelled);
    EXPECT_EQ(told(rig, 0, step("two", JobAction::resume)), "two");
    EXPECT_EQ(share(rig, 0, "two").state, JobState::cancelled) << "it has ended";
    EXPECT_EQ(told(rig, 0, step("one", JobAction::resume)), "one");
    rig.pass(400ms);
    EXPECT_EQ(share(rig, 0, "one").state, JobState::done);
}

TEST(jobs, work_in_their_hours_only) {
    TestCluster rig;  // it is 22:13:20
    JobRequest request = begin("one");
    request.from_minute = 22 * 60 + 14;
    request.to_minute = 6 * 60;
    (void)rig.call(0, request);
    rig.pass(5s);
    EXPECT_EQ(share(rig, 0, "one").waits, JobWaits::for_hours);
    EXPECT_LE(share(rig, 0, "one").compared, 6u) << "what had its turn anyway";
    rig.pass(38s);
    EXPECT_EQ(share(rig, 0, "one").state, JobState::done);
}

TEST(jobs, repair_no_faster_than_their_rate_and_hold_nothing_else_up) {
    TestCluster rig({.nodes = 3, .cluster = {.partitions = 1}});
    write_past_the_third(rig, 600);
    // Else the comparing that goes on anyway has repaired all before the job is half way.
    for (std::size_t node = 0; node < 3; ++node)
        (void)rig.call(node, wire::ThrottleRequest{1 << 20});
    JobRequest request = begin("one", "\x80");
    request.rate = 25;
    (void)rig.call(2, request);
    rig.pass(300ms);
    EXPECT_GT(share(rig, 2, "one").different, 0u);
    EXPECT_LT(share(rig, 2, "one").different, 300u) << "one answer's, and then it rests";
    EXPECT_EQ(share(rig, 2, "one").state, JobState::running);
    rig.pass(2s);
    EXPECT_GE(rig.stat(2, "exchange.passes"), 1) << "it rests, others do not";
    EXPECT_EQ(share(rig, 2, "one").state, JobState::running);
    rig.pass(20s);
    EXPECT_EQ(share(rig, 2, "one").state, JobState::done);
}

TEST(jobs, leave_times_of_comparisons_that_survive_a_restart_but_not_a_wipe) {
    TestCluster rig({.exchange_pass = 24h, .exchange_interval = 1h});
    EXPECT_GT(rig.stat(0, "exchange.pending"), 0);
    (void)rig.call(0, begin("one"));
    rig.pass(10s);
    rig.isolate(0);
    rig.restart(0);
    EXPECT_EQ(rig.stat(0, "exchange.pending"), 0);
    EXPECT_NEAR(rig.stat(0, "exchange.age_ms"), 10'000, 100);
    rig.wipe(0);
    EXPECT_EQ(rig.stat(0, "exchange.pending"), 16);
}

TEST(jobs, are_begun_once) {
    TestCluster rig;
    (void)rig.call(0, begin("one", "\x80"));
    rig.pass(100ms);
    (void)rig.call(0, begin("one"));
    EXPECT_EQ(share(rig, 0, "one").pairs, 2u) << "the one that is known stays as it is";
}

TEST(jobs, that_make_no_sense_are_refused) {
    TestCluster rig;
    EXPECT_EQ(told(rig, 0, begin("")), "bad_request");
    EXPECT_EQ(told(rig, 0, begin("One")), "bad_request");
    EXPECT_EQ(told(rig, 0, begin(std::string(33, 'a'))), "bad_request");
    EXPECT_EQ(told(rig, 0, begin("one", "\xff\xff")), "bad_request");
    EXPECT_EQ(told(rig, 0, begin("one", "")), "bad_request");
    EXPECT_EQ(told(rig, 0, step("one", JobAction::pause)), "bad_request");
    JobRequest request = begin("one");
    request.scope = "a\nb";
    EXPECT_EQ(told(rig, 0, request), "bad_request");
    request = begin("one");
    request.to_minute = 1440;
    EXPECT_EQ(told(rig, 0, request), "bad_request");
    EXPECT_TRUE(std::get<JobsReply>(rig.call(0, JobsRequest{})).shares.empty());
}

TEST(jobs, are_bounded_in_number_and_those_that_ended_are_kept_for_a_while) {
    TestCluster rig;
    for (int i = 0; i < 40; ++i) {
        JobRequest request = begin("ended" + std::to_string(i), Bytes(1, '\0'));
        request.began_ms = i;
        EXPECT_EQ(told(rig, 0, request), request.id);
    }
    const auto reply = std::get<JobsReply>(rig.call(0, JobsRequest{}));
    ASSERT_EQ(reply.shares.size(), 32u);
    EXPECT_EQ(reply.shares.front().id, "ended39");
    EXPECT_EQ(reply.shares.back().id, "ended8");
    rig.isolate(0);
    for (int i = 0; i < 16; ++i)
        EXPECT_EQ(told(rig, 0, begin("open" + std::to_string(i))), "open" + std::to_string(i));
    EXPECT_EQ(told(rig, 0, begin("more")), "busy");
    EXPECT_EQ(told(rig, 0, step("open0", JobAction::cancel)), "open0");
    EXPECT_EQ(told(rig, 0, begin("more")), "more");
}

TEST(jobs, whose_note_is_damaged_are_not_gone_on_with) {
    TestCluster rig;
    rig.isolate(0);
    (void)rig.call(0, begin("one"));
    (void)rig.call(0, begin("two"));
    EXPECT_TRUE(rig.storage(0).put(Table::notes(), "job/one", "damaged").has_value());
    EXPECT_TRUE(rig.storage(0).commit(Durability::sync).has_value());
    rig.restart(0);
    const auto reply = std::get<JobsReply>(rig.call(0, JobsRequest{}));
    ASSERT_EQ(reply.shares.size(), 1u);
    EXPECT_EQ(reply.shares.front().id, "two");
}

// --------------------------------------------------------------------------------- jobs about keys

KeyJobRequest about(const Bytes& prefix, bool dry_run) {
    KeyJobRequest request;
    request.id = "keys";
    request.partitions = "\xff";
    request.prefix = prefix;
    request.dry_run = dry_run;
    return request;
}

/// Asks the nodes until all are done; returns the keys that differed.
std::set<Bytes> found_by(TestCluster& rig, const KeyJobRequest& request) {
    std::set<Bytes> found;
    std::vector<std::uint64_t> pages(3);
    for (int turn = 0; turn < 200; ++turn) {
        bool done = true;
        for (std::size_t node = 0; node < pages.size(); ++node) {
            KeyJobRequest next = request;
            next.page = pages[node];
            const auto reply = std::get<KeyJobReply>(rig.call(node, next));
            // What was not received is sent again.
            // No client is told a larger number as it is.
            EXPECT_LT(reply.page, wire::max_client_number);
            if (turn % 3 != 0) pages[node] = reply.page;
            found.insert(reply.keys.begin(), reply.keys.end());
            done = done && reply.share.state == JobState::done && reply.keys.empty();
        }
        if (done) return found;
        rig.pass(20ms);
    }
    ADD_FAILURE() << "it does not end";
    return found;
}

std::set<Bytes> keys(int count) {
    std::set<Bytes> keys;
    for (int i = 0; i < count; ++i) keys.insert("key:" + std::to_string(i));
    return keys;
}

/// Nodes that compare nothing unless they are asked to.
const TestCluster::Settings unhurried{.exchange_pass = 10'000h, .exchange_interval = 1h};

TEST(jobs, wait_for_the_trees_of_a_node_that_has_just_started) {
    for (const std::size_t restarted : {0U, 1U}) {
        TestCluster rig(unhurried);
        for (int i = 0; i < 200; ++i) (void)rig.put(0, "key:" + std::to_string(i), "v");
        rig.pass(1s);
        rig.restart(restarted);
        unsigned offers_of_rows = 0;
        rig.filter = [&](std::size_t, std::size_t, const wire::PeerMessage& message) {
            offers_of_rows += std::holds_alternative<wire::ExchangeOffer>(message) ? 1 : 0;
            return true;
        };
        EXPECT_EQ(told(rig, 0, begin("one")), "one");
        rig.pass(3s);
        EXPECT_EQ(share(rig, 0, "one").state, JobState::done);
        EXPECT_EQ(offers_of_rows, 0U) << restarted;
    }
}

TEST(jobs, do_not_wait_for_a_tree_that_a_damaged_record_prevents) {
    for (const std::size_t damaged : {0U, 1U}) {
        TestCluster rig(unhurried);
        (void)rig.put(0, "key", "v");
        rig.pass(1s);
        const RecordLocation slot = RecordLocation::of(rig.routes(), "key");
        ASSERT_TRUE(rig.storage(damaged).put(Table::objects(slot.partition), slot.row, "rubbish"));
        ASSERT_TRUE(rig.storage(damaged).commit(Durability::sync));
        rig.restart(damaged);
        EXPECT_EQ(told(rig, 0, begin("one")), "one");
        rig.pass(3s);
        EXPECT_EQ(share(rig, 0, "one").state, JobState::done) << damaged;
    }
}

TEST(key_jobs, name_what_differs_in_a_dry_run_and_change_nothing) {
    TestCluster rig(unhurried);
    write_past_the_third(rig, 30);
    EXPECT_EQ(found_by(rig, about("", true)), keys(30));
    EXPECT_TRUE(rig.stored(2, "key:7").empty());
    EXPECT_TRUE(std::get<JobsReply>(rig.call(0, JobsRequest{})).shares.empty());
}

TEST(key_jobs, repair_the_keys_with_their_prefix) {
    TestCluster rig(unhurried);
    write_past_the_third(rig, 20);
    const auto ones = found_by(rig, about("key:1", false));
    EXPECT_EQ(ones.size(), 11u) << "1 and 10 to 19";
    for (const Bytes& key : keys(20))
        EXPECT_EQ(rig.stored(2, key), ones.contains(key) ? rig.stored(0, key) : Object{}) << key;
}

TEST(key_jobs, repair_single_keys) {
    TestCluster rig(unhurried);
    write_past_the_third(rig, 20);
    KeyJobRequest request = about("", false);
    request.keys = {"key:3", "key:4", "none"};
    EXPECT_EQ(found_by(rig, request), (std::set<Bytes>{"key:3", "key:4"}));
    for (int i = 0; i < 20; ++i)
        EXPECT_EQ(rig.stored(2, "key:" + std::to_string(i)).empty(), i != 3 && i != 4) << i;
}

TEST(key_jobs, leave_room_for_the_comparisons_of_whole_partitions) {
    TestCluster rig(unhurried);
    write_past_the_third(rig, 20);
    // The job about keys always waits for an answer, as one with thousands of them does.
    rig.filter = [](std::size_t, std::size_t, const wire::PeerMessage& message) {
        const auto* const offer = std::get_if<wire::ExchangeOffer>(&message);
        return offer == nullptr || offer->last != offer->first + '\0';
    };
    for (int job = 0; job < 8; ++job) {
        KeyJobRequest request = about("", true);
        request.id += std::to_string(job);
        for (const Bytes& key : keys(20)) request.keys.push_back(key);
        (void)rig.call(2, request);
    }
    rig.pass(20ms);
    EXPECT_EQ(told(rig, 2, begin("one")), "one");
    rig.pass(200ms);
    EXPECT_EQ(share(rig, 2, "one").state, JobState::done);
}

TEST(key_jobs, say_nothing_about_whole_partitions) {
    TestCluster rig(unhurried);
    write_past_the_third(rig, 20);
    (void)rig.call(2, begin("one"));
    (void)found_by(rig, about("key:1", false));
    rig.pass(1s);
    EXPECT_EQ(share(rig, 2, "one").state, JobState::done);
    for (int i = 0; i < 20; ++i)
        EXPECT_FALSE(rig.stored(2, "key:" + std::to_string(i)).empty()) << i;
}

TEST(key_jobs, end_when_nobody_asks_any_more) {
    TestCluster rig;
    rig.isolate(0);
    for (int i = 0; i < 16; ++i) {
        KeyJobRequest request = about("", true);
        request.id += std::to_string(i);
        (void)rig.call(0, request);
    }
    EXPECT_EQ(told(rig, 0, begin("more")), "busy");
    rig.pass(32s);
    EXPECT_EQ(told(rig, 0, begin("more")), "more");
}

TEST(key_jobs, that_make_no_sense_are_refused) {
    TestCluster rig;
    KeyJobRequest empty_key = about("", true);
    empty_key.keys = {""};
    KeyJobRequest many = about("", true);
    many.keys.assign(4097, "key");
    KeyJobRequest nowhere = about("", true);
    nowhere.partitions = "";
    for (const KeyJobRequest& request : {empty_key, many, nowhere, about(Bytes(1025, 'k'), true)})
        EXPECT_EQ(std::get<wire::ErrorReply>(rig.call(0, request)).name, "bad_request");
}

}  // namespace
}  // namespace dynamo::test
