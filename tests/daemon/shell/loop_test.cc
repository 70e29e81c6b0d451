#include "daemon/shell/loop.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <optional>
#include <thread>
#include <zmq.hpp>

#include "daemon/node/shards/shard_parts.h"
#include "daemon/shell/process/process.h"
#include "daemon/storage/memory.h"
#include "libdynamo/base/check.h"
#include "libdynamo/wire/state_codec.h"
#include "tests/daemon/shell/raw_client.h"
#include "tests/daemon/shell/temporary_directory.h"

namespace dynamo {
namespace {

using testing::HasSubstr;

const Address any_port{"127.0.0.1", 0};

/// Memory whose commits fail on demand.
class FailingStorage final : public Storage {
  public:
    /// From now on so many commits that have written something fail like this.
    void fail_commits(Code code, int count) {
        code_ = code;
        failures_ = count;
    }
    void set_free_bytes(std::uint64_t free_bytes) { free_bytes_ = free_bytes; }
    void set_reserved_bytes(std::uint64_t bytes) { reserved_bytes_ = bytes; }
    void set_stopped(bool is_stopped) { is_stopped_ = is_stopped; }
    /// It has two steps of upkeep, and the disk hangs in the first.
    void hang_in_upkeep() { tidy_steps_ = 2; }
    [[nodiscard]] bool has_upkeep() const { return tidy_steps_ > 0; }
    /// From now on a written record takes so much free space, until the next tidy().
    void set_log_bytes(std::uint64_t bytes) { log_bytes_ = bytes; }
    /// From the next read on, which is answered all the same.
    void break_at_a_read() { breaks_ = true; }
    void break_now() { is_broken_ = true; }
    [[nodiscard]] int failures_left() const { return failures_; }

    Result<std::optional<Bytes>> get(Table table, BytesView key) override {
        if (breaks_ && table.kind == Table::Kind::objects) is_broken_ = true;
        return memory_.get(table, key);
    }
    Result<void> put(Table table, BytesView key, BytesView value) override {
        written_ = true;
        if (table.kind == Table::Kind::objects) pending_bytes_ = log_bytes_.load();
        return memory_.put(table, key, value);
    }
    Result<void> erase(Table table, BytesView key) override { return memory_.erase(table, key); }
    Result<void> scan(Table table, BytesView first, BytesView end, const Visit& visit) override {
        return memory_.scan(table, first, end, visit);
    }
    Result<void> drop(Table table) override { return memory_.drop(table); }
    Result<void> commit(Durability durability) override {
        if (std::exchange(written_, false) && failures_ > 0) {
            --failures_;
            memory_.rollback();
            return fail(code_.load(), "the disk said no");
        }
        return memory_.commit(durability);
    }
    [[nodiscard]] bool has_changes() const override { return memory_.has_changes(); }
    void rollback() override { memory_.rollback(); }
    Result<Usage> usage() override {
        return Usage{.free_bytes = free_bytes_ - pending_bytes_,
                     .pending_bytes = pending_bytes_,
                     .reserved_bytes = reserved_bytes_,
                     .is_stopped = is_stopped_,
                     .trouble = is_stopped_ ? "cannot flush" : ""};
    }
    Result<bool> tidy(const Upkeep& /*upkeep*/) override {
        pending_bytes_ = 0;
        if (tidy_steps_ == 0) return false;
        if (--tidy_steps_ > 0) std::this_thread::sleep_for(std::chrono::seconds(2));
        return true;
    }
    [[nodiscard]] std::optional<Error> broken() const override {
        if (!is_broken_) return std::nullopt;
        return Error{Code::corrupt, "a page is damaged"};
    }

  private:
    MemoryStorage memory_;
    bool written_ = false;
    bool is_broken_ = false;
    std::atomic<bool> breaks_ = false;
    std::atomic<Code> code_ = Code::storage;
    std::atomic<int> failures_ = 0;
    std::atomic<std::uint64_t> free_bytes_ = UINT64_MAX;
    std::atomic<std::uint64_t> reserved_bytes_ = 0;
    std::atomic<bool> is_stopped_ = false;
    std::atomic<int> tidy_steps_ = 0;
    std::atomic<std::uint64_t> log_bytes_ = 0;
    std::atomic<std::uint64_t> pending_bytes_ = 0;
};

NodeOptions options_of(const NodeId& id, const LoopOptions& loop_options) {
    NodeOptions options;
    options.kept_free = loop_options.min_free_bytes;
    options.self.id = id;
    options.self.name = "n1";
    options.self.client_address = "127.0.0.1:1";
    options.self.peer_address = "127.0.0.1:2";
    options.founding.copies = 1;
    options.founding.partitions = 8;
    options.founding.read_quorum = 1;
    options.founding.write_quorum = 1;
    return options;
}

std::vector<Storage*> pointers_to(std::vector<FailingStorage>& storages) {
    std::vector<Storage*> pointers;
    pointers.reserve(storages.size());
    for (FailingStorage& storage : storages) pointers.push_back(&storage);
    return pointers;
}

/// The parameter is the number of shards.
class loop : public testing::TestWithParam<unsigned> {};
INSTANTIATE_TEST_SUITE_P(shards, loop, testing::Values(1u, 3u));

/// A node in its loop, in a thread, and a client beside it.
class TestCluster {
  public:
    explicit TestCluster(LoopOptions options = {})
        : log_(Severity::error, discard_[1], Log::Form::journald),
          data_(std::move(*DataDirectory::open(directory_ / "d"))),
          storages_(loop::GetParam()),
          shards_(pointers_to(storages_)),
          transport_(
              std::move(*Transport::open({.listen = any_port, .listen_peer = any_port}, log_))),
          node_(options_of(data_.node(), options), std::nullopt, shards_.shards(), Random(1),
                now_of_system()),
          loop_(node_, shards_, data_, *transport_, log_, std::move(options)),
          socket_(context_, zmq::socket_type::dealer) {
        socket_.set(zmq::sockopt::linger, 0);
        socket_.set(zmq::sockopt::rcvtimeo, 60'000);
        socket_.connect("tcp://" + to_string(transport_->client_address()));
    }
    ~TestCluster() {
        static_cast<void>(stop());
        for (const int end : {signals_[0], signals_[1], discard_[0], discard_[1]}) close(end);
    }
    TestCluster(const TestCluster&) = delete;
    TestCluster& operator=(const TestCluster&) = delete;

    [[nodiscard]] Result<void> begin() { return loop_.begin(); }
    void start() {
        ASSERT_TRUE(loop_.begin().has_value());
        thread_ = std::thread([this] { ended_ = loop_.run(signals_[0]); });
    }
    /// Runs the loop in this thread. Call it after begin().
    Result<void> run() { return loop_.run(signals_[0]); }
    void send_sigterm() {
        signalfd_siginfo asked{};
        asked.ssi_signo = SIGTERM;
        EXPECT_EQ(write(signals_[1], &asked, sizeof asked), static_cast<ssize_t>(sizeof asked));
    }
    [[nodiscard]] bool was_signalled() const { return loop_.was_signalled(); }
    /// How the loop ended, asked to or not.
    Result<void> stop() {
        if (thread_.joinable()) {
            send_sigterm();
            thread_.join();
        }
        return ended_;
    }
    Result<void> wait_for_end() {
        if (thread_.joinable()) thread_.join();
        return ended_;
    }

    void set_log_bytes(std::uint64_t bytes) {
        for (FailingStorage& storage : storages_) storage.set_log_bytes(bytes);
    }

    /// Sends all in one batch, and returns the replies in the same order.
    std::vector<wire::ClientReply> ask_all(std::vector<wire::ClientRequest> bodies) {
        std::vector<wire::Request> requests;
        requests.reserve(bodies.size());
        for (auto& body : bodies)
            requests.push_back({.id = requests.size() + 1, .body = std::move(body)});
        const auto frames = wire::encode_requests(requests);
        socket_.send(zmq::buffer(wire::magic), zmq::send_flags::sndmore);
        socket_.send(zmq::buffer(frames.header), zmq::send_flags::sndmore);
        socket_.send(zmq::buffer(frames.body), zmq::send_flags::none);
        std::vector<wire::ClientReply> answers(requests.size());
        for (std::size_t left = requests.size(); left > 0;) {
            std::array<zmq::message_t, 3> parts;
            for (zmq::message_t& part : parts) DYN_CHECK(socket_.recv(part).has_value());
            auto replies = wire::decode_replies(
                parts[1].to_string(), parts[2].to_string(),
                [&](std::uint64_t id) { return wire::op_of(requests.at(id - 1).body); });
            DYN_CHECK(replies.has_value());
            for (wire::Reply& reply : *replies) answers.at(reply.id - 1) = std::move(reply.body);
            left -= replies->size();
        }
        return answers;
    }
    wire::ClientReply ask(wire::ClientRequest body) { return ask_all({std::move(body)}).front(); }
    /// The code of the answer to a put.
    Code put(const std::string& key, const std::string& value) {
        wire::PutRequest request;
        request.key = key;
        request.value = value;
        const auto reply = ask(std::move(request));
        const auto* error = std::get_if<wire::ErrorReply>(&reply);
        return error == nullptr ? Code::ok : static_cast<Code>(error->code);
    }
    std::vector<std::string> get(const std::string& key) {
        wire::GetRequest request;
        request.key = key;
        const auto reply = ask(std::move(request));
        std::vector<std::string> values;
        for (const auto& version : std::get<wire::GetReply>(reply).versions)
            values.push_back(version.value);
        return values;
    }

    /// Another client sends these and goes. Call it before start().
    void send_and_go(const std::vector<wire::Request>& requests) {
        const auto follow_until = [&](std::size_t connections) {
            while (transport_->client_connections() != connections) {
                transport_->wait(std::chrono::milliseconds(5), -1);
                (void)transport_->take_noticed();
            }
        };
        const auto frames = wire::encode_requests(requests);
        {
            RawClient client(transport_->client_address().port);
            client.greet();
            follow_until(2);
            client.send(RawClient::frame("DYN1", true) + RawClient::frame(frames.header, true) +
                        RawClient::frame(frames.body, false));
        }
        follow_until(1);
    }

    /// Requires stop().
    [[nodiscard]] std::uint64_t requests() const { return loop_.stats().requests; }
    /// That of the key "k".
    FailingStorage& storage() {
        return storages_[shard_of(partition_of(position_of("k"), 8), 8, loop::GetParam())];
    }
    /// Requires that the loop has ended.
    [[nodiscard]] bool has_stored_k() {
        const auto location = RecordLocation::of(node_.shards().front()->runtime.routes, "k");
        return storage().get(location.table(), location.storage_key()).value().has_value();
    }
    void set_free_bytes(std::uint64_t bytes) {
        for (FailingStorage& storage : storages_) storage.set_free_bytes(bytes);
    }
    [[nodiscard]] std::filesystem::path data() const { return directory_ / "d"; }

  private:
    static std::array<int, 2> make_pipe() {
        std::array<int, 2> ends{};
        EXPECT_EQ(pipe2(ends.data(), O_NONBLOCK), 0);
        return ends;
    }

    TemporaryDirectory directory_;
    std::array<int, 2> signals_ = make_pipe();  // what a signalfd delivers, by hand
    std::array<int, 2> discard_ = make_pipe();
    Log log_;
    DataDirectory data_;
    std::vector<FailingStorage> storages_;
    ShardSet shards_;
    std::unique_ptr<Transport> transport_;
    Node node_;
    Loop loop_;
    zmq::context_t context_;
    zmq::socket_t socket_;
    std::thread thread_;
    Result<void> ended_;
};

TEST_P(loop, saves_the_ring_before_anything_is_said) {
    TestCluster rig;
    EXPECT_FALSE(std::filesystem::exists(rig.data() / "ring"));
    ASSERT_TRUE(rig.begin().has_value());
    EXPECT_TRUE(std::filesystem::exists(rig.data() / "ring"));
}

TEST_P(loop, does_not_begin_when_the_ring_cannot_be_saved) {
    TestCluster rig;
    std::filesystem::create_directory(rig.data() / "ring.new");
    const auto begun = rig.begin();
    ASSERT_FALSE(begun.has_value());
    EXPECT_THAT(begun.error().message, HasSubstr("cannot save the ring"));
    EXPECT_EQ(exit_code_of(begun.error().code), 8);
}

TEST_P(loop, stores_the_write_of_a_client_that_has_gone_and_drops_its_read) {
    TestCluster rig;
    rig.send_and_go({{.id = 1, .body = wire::PutRequest{.key = "k", .value = "v"}},
                     {.id = 2, .body = wire::GetRequest{"k"}}});
    rig.start();
    (void)rig.get("other");  // clients take turns
    EXPECT_EQ(rig.get("k"), std::vector<std::string>{"v"});
    ASSERT_TRUE(rig.stop().has_value());
    EXPECT_EQ(rig.requests(), 3u);
}

TEST_P(loop, handles_the_requests_of_a_client_in_their_order) {
    TestCluster rig;
    rig.start();
    std::vector<wire::ClientRequest> requests;
    for (const std::string value : {"1", "2", "3"}) {
        requests.emplace_back(wire::PutRequest{.key = "k", .value = value});
        requests.emplace_back(wire::PeekRequest{"k"});  // needs the whole node
    }
    const auto replies = rig.ask_all(std::move(requests));
    for (std::size_t round = 0; round < 3; ++round)
        EXPECT_EQ(
            std::get<wire::PeekReply>(replies[2 * round + 1]).copies.at(0).versions.at(0).value,
            std::to_string(round + 1));
}

wire::MergeRunRequest run_of(const std::string& key) {
    const Actor actor{NodeId::from(Bytes(16, '\x77')), 7};
    Object object;
    object.clock.add(actor, {1, 1});
    object.siblings.push_back({{actor, 1}, false, 1, "v"});
    return {1, partition_of(position_of(key), 8), {key}, {wire::encode(object)}};
}

TEST_P(loop, serves_other_requests_before_the_runs_of_a_load) {
    TestCluster rig;
    rig.start();
    const auto replies = rig.ask_all({run_of("k"), wire::PeekRequest{"k"}});
    EXPECT_TRUE(std::get<wire::MergeRunReply>(replies[0]).skipped.empty());
    // Several shards store their runs in their own loops.
    EXPECT_EQ(std::get<wire::PeekReply>(replies[1]).copies.empty(), GetParam() == 1);
    EXPECT_EQ(rig.get("k"), std::vector<std::string>{"v"});
}

TEST_P(loop, stores_the_waiting_runs_before_it_stops) {
    TestCluster rig;
    std::vector<wire::Request> runs;
    for (std::uint64_t id = 1; id < 1000; ++id) runs.push_back({.id = id, .body = run_of("other")});
    runs.push_back({.id = 1000, .body = run_of("k")});
    rig.send_and_go(runs);
    ASSERT_TRUE(rig.begin().has_value());
    rig.send_sigterm();
    ASSERT_TRUE(rig.run().has_value());
    EXPECT_TRUE(rig.has_stored_k());
}

TEST_P(loop, counts_the_requests_of_all_shards) {
    TestCluster rig;
    rig.start();
    std::vector<wire::ClientRequest> puts;
    puts.reserve(500);
    for (int i = 0; i < 500; ++i)
        puts.emplace_back(wire::PutRequest{.key = std::to_string(i), .value = "v"});
    (void)rig.ask_all(std::move(puts));
    const auto stats = std::get<wire::StatsReply>(rig.ask(wire::StatsRequest{})).stats;
    for (const std::string name : {"put.count", "put.latency.count"})
        EXPECT_EQ(std::ranges::find(stats, name, &wire::Stat::name)->value, 500) << name;
}

TEST_P(loop, ends_well_when_it_is_asked_to) {
    TestCluster rig;
    rig.start();
    EXPECT_EQ(rig.put("k", "v"), Code::ok);
    EXPECT_TRUE(rig.stop().has_value());
}

TEST_P(loop, goes_on_after_one_failed_commit_and_does_not_claim_it) {
    TestCluster rig;
    rig.start();
    EXPECT_EQ(rig.put("k", "before"), Code::ok);
    rig.storage().fail_commits(Code::storage, 1);
    EXPECT_NE(rig.put("k", "lost"), Code::ok);
    EXPECT_EQ(rig.storage().failures_left(), 0);
    EXPECT_THAT(rig.get("k"), testing::ElementsAre("before"));
    EXPECT_EQ(rig.put("k", "after"), Code::ok);
    EXPECT_THAT(rig.get("k"), testing::ElementsAre("after"));
    EXPECT_TRUE(rig.stop().has_value());
}

TEST_P(loop, ends_on_damage_and_answers_first) {
    TestCluster rig;
    rig.start();
    rig.storage().fail_commits(Code::corrupt, 1);
    EXPECT_NE(rig.put("k", "v"), Code::ok);
    const auto ended = rig.wait_for_end();
    ASSERT_FALSE(ended.has_value());
    EXPECT_EQ(ended.error().code, Code::corrupt);
    EXPECT_EQ(exit_code_of(ended.error().code), 8);
    EXPECT_FALSE(rig.was_signalled());
}

TEST_P(loop, remembers_the_signal_if_it_meets_damage_while_it_stops) {
    TestCluster rig;
    ASSERT_TRUE(rig.begin().has_value());
    rig.storage().break_now();
    rig.send_sigterm();
    const auto ended = rig.run();
    ASSERT_FALSE(ended.has_value());
    EXPECT_EQ(ended.error().code, Code::corrupt);
    EXPECT_TRUE(rig.was_signalled());
}

TEST_P(loop, ends_when_a_read_breaks_the_engine_and_answers_first) {
    TestCluster rig;
    rig.start();
    rig.storage().break_at_a_read();
    EXPECT_THAT(rig.get("k"), testing::IsEmpty());
    const auto ended = rig.wait_for_end();
    ASSERT_FALSE(ended.has_value());
    EXPECT_EQ(ended.error().code, Code::corrupt);
    EXPECT_EQ(ended.error().message, "a page is damaged");
}

TEST_P(loop, ends_on_a_second_failure_even_with_reads_in_between) {
    TestCluster rig;
    rig.start();
    rig.storage().fail_commits(Code::storage, 2);
    EXPECT_NE(rig.put("k", "v"), Code::ok);
    EXPECT_THAT(rig.get("k"), testing::IsEmpty());
    EXPECT_NE(rig.put("k", "v"), Code::ok);
    EXPECT_FALSE(rig.wait_for_end().has_value());
}

TEST_P(loop, stays_when_the_disk_is_full_and_says_so) {
    TestCluster rig;
    rig.start();
    rig.storage().fail_commits(Code::storage_full, 1);
    EXPECT_EQ(rig.put("k", "v"), Code::storage_full);
    // Until the disk has been looked at again, not even tried.
    while (rig.put("k", "v") == Code::storage_full) {
    }
    EXPECT_THAT(rig.get("k"), testing::ElementsAre("v"));
    EXPECT_TRUE(rig.stop().has_value());
}

TEST_P(loop, has_the_log_freed_instead_of_refusing_the_next_request) {
    TestCluster rig({.min_free_bytes = 8000});
    rig.set_free_bytes(10000);
    rig.set_log_bytes(7000);
    rig.start();
    // Several looks at the disk fall into this time.
    const auto end = std::chrono::steady_clock::now() + std::chrono::milliseconds(300);
    for (int number = 0; std::chrono::steady_clock::now() < end; ++number)
        ASSERT_EQ(rig.put(std::to_string(number), "v"), Code::ok);
}

TEST_P(loop, puts_off_a_delete_if_its_own_batch_has_filled_the_disk) {
    TestCluster rig({.min_free_bytes = 8000});
    rig.set_free_bytes(100'000);
    rig.set_log_bytes(99'000);
    rig.start();
    const auto replies =
        rig.ask_all({wire::PutRequest{.key = "k", .value = "v"}, wire::DelRequest{.key = "k"}});
    const auto* error = std::get_if<wire::ErrorReply>(&replies.back());
    ASSERT_NE(error, nullptr);
    EXPECT_EQ(static_cast<Code>(error->code), Code::busy);
    EXPECT_THAT(rig.get("k"), testing::ElementsAre("v"));
}

TEST_P(loop, refuses_writes_below_the_mark_and_takes_them_well_above_it) {
    TestCluster rig({.min_free_bytes = 8000});
    rig.set_free_bytes(7999);
    rig.start();
    EXPECT_EQ(rig.put("k", "v"), Code::storage_full);
    EXPECT_THAT(rig.get("k"), testing::IsEmpty());
    rig.set_free_bytes(9000);
    while (rig.put("k", "v") == Code::storage_full) {
    }
    EXPECT_THAT(rig.get("k"), testing::ElementsAre("v"));
}

TEST_P(loop, keeps_the_room_that_the_engine_reserves) {
    TestCluster rig({.min_free_bytes = 8000});
    rig.set_free_bytes(20'000);
    rig.storage().set_reserved_bytes(15'000);
    rig.start();
    EXPECT_EQ(rig.put("k", "v"), Code::storage_full);
}

TEST_P(loop, tells_in_its_status_that_the_engine_has_stopped) {
    TestCluster rig;
    rig.storage().set_stopped(true);
    rig.start();
    const auto status = std::get<wire::StatusReply>(rig.ask(wire::StatusRequest{}));
    EXPECT_TRUE(status.writes_refused);
    ASSERT_EQ(status.warnings.size(), 1U);
    EXPECT_EQ(status.warnings.front().what, "the storage engine of n1 cannot flush");
    rig.storage().set_stopped(false);
    while (rig.put("k", "v") == Code::storage_full) {
    }
    EXPECT_THAT(rig.get("k"), testing::ElementsAre("v"));
}

TEST_P(loop, goes_on_with_upkeep_after_a_step_that_hung) {
    TestCluster rig;
    rig.storage().hang_in_upkeep();
    rig.start();
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
    while (rig.storage().has_upkeep() && std::chrono::steady_clock::now() < deadline)
        std::this_thread::sleep_for(std::chrono::milliseconds(10));
    EXPECT_FALSE(rig.storage().has_upkeep());
}

}  // namespace
}  // namespace dynamo
