#include "daemon/shell/loop.h"

#include <fmt/format.h>
#include <signal.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cmath>
#include <iterator>
#include <utility>

#include "daemon/fs/files.h"
#include "daemon/node/runtime/message_parts.h"
#include "daemon/node/shards/shard_parts.h"
#include "daemon/shell/packing.h"
#include "daemon/shell/process/process.h"
#include "daemon/shell/process/watchdog.h"
#include "libdynamo/wire/peer_frames.h"

namespace dynamo {
namespace {

/// Limits of one drain: enough to fill a commit, and little enough that others wait only
/// milliseconds.
constexpr std::size_t drain_messages = 256;
constexpr std::size_t drain_bytes = 1u << 20;
/// The same for what the messages ask for: to read a large value takes milliseconds. After each few
/// messages the time is checked. The transport takes turns between clients, so one that asks for
/// much waits, and not the others.
constexpr auto longest_drain = std::chrono::milliseconds(4);
constexpr std::size_t few_messages = 8;
constexpr auto longest_drain_when_behind = std::chrono::milliseconds(100);
/// What an iteration spends on the runs of a load.
constexpr auto longest_load_step = std::chrono::milliseconds(1);
/// If two commits fail within this time, the loop ends.
constexpr auto failure_memory = std::chrono::minutes(1);

/// Returns true if a stop was requested.
bool read_signals(int descriptor, Log& log) {
    signalfd_siginfo signal{};
    bool stop = false;
    while (read(descriptor, &signal, sizeof signal) == static_cast<ssize_t>(sizeof signal)) {
        const auto number = static_cast<int>(signal.ssi_signo);
        if (number == SIGTERM || number == SIGINT) {
            log.write(Severity::info,
                      fmt::format("stops on {}", number == SIGTERM ? "SIGTERM" : "SIGINT"));
            stop = true;
        } else {
            log.write(Severity::info, "SIGHUP is ignored: options are read at the start only");
        }
    }
    return stop;
}

bool only_reads(const wire::Request& request) {
    return std::holds_alternative<wire::WatchRequest>(request.body) ||
           (!key_in(request).empty() &&
            wire::traits_of(request.body).changes == wire::Traits::Changes::nothing);
}

Role role_for(const wire::ClientRequest& request) {
    return wire::needs_admin(wire::traits_of(request)) ? Role::admin : Role::client;
}

Error not_permitted(Role role, const wire::ClientRequest& request) {
    if (role == Role::none)
        return {Code::not_permitted,
                "the key of this client was taken out of the daemon's --access file"};
    const auto op = std::visit([](const auto& body) { return body.op; }, request);
    return {Code::not_permitted, fmt::format("the key of this client has the role client, but '{}' "
                                             "is for administrators; use a key with the role "
                                             "admin in the daemon's --access file",
                                             op)};
}

/// Returns why the sender may not send this request, or nothing.
std::optional<Error> refusal(const Received& from, const wire::ClientRequest& request) {
    if (from.role < role_for(request)) return not_permitted(from.role, request);
    return from.limit == nullptr ? std::nullopt : from.limit->refuses(request);
}

constexpr auto load_interval = std::chrono::seconds(1);
/// Free space is also checked each time this fraction of --min-free has arrived: a fast disk can
/// fill up within one interval. Small records may take several times their own size.
constexpr std::uint64_t looks_per_min_free = 16;
constexpr std::uint64_t least_bytes_between_looks = 256u << 10;
/// With less free than so many times --min-free, it is checked more often: a delete is a small
/// message, but the log gets the value too.
constexpr std::uint64_t nearly_full = 4;
constexpr auto load_interval_if_nearly_full = std::chrono::milliseconds(50);
constexpr auto directory_scrub_interval = std::chrono::minutes(1);
constexpr std::size_t max_waiting_scrubs = 64;
/// How often the storage engine is asked whether it has work of its own, and one part in how many
/// of the time this work takes.
constexpr Duration tidy_interval = std::chrono::seconds(1);
constexpr Duration tidy_interval_if_full = std::chrono::milliseconds(20);
constexpr int tidy_share = 50;
constexpr int tidy_share_if_full = 2;

}  // namespace

Loop::Loop(Node& node, ShardSet& storage, DataDirectory& directory, Transport& transport, Log& log,
           LoopOptions options)
    : node_(node),
      storage_(storage),
      directory_(directory),
      transport_(transport),
      log_(log),
      options_(std::move(options)),
      stalls_(options_.request_timeout),
      files_(storage, directory, log, bell_) {}

Loop::~Loop() {
    for (Storage* shard : storage_.shards()) shard->call_after_sync({});
}

Result<void> Loop::begin() {
    if (auto opened = bell_.open(); !opened) return opened;
    for (Storage* shard : storage_.shards()) shard->call_after_sync([this] { bell_.ring(); });
    sample_load(now_of_system().instant);
    if (auto settled = settle_saves(); !settled) return settled;
    if (storage_.shards().size() > 1) start_shards();
    return {};
}

Result<void> Loop::run(int signals) {
    Heartbeat heartbeat;
    for (;;) {
        if (options_.on_ready && node_.is_ready()) std::exchange(options_.on_ready, nullptr)();
        heartbeat.idle();
        was_signalled_ = wait(patience(now_of_system().instant), signals);
        heartbeat.busy();
        activities_.begin(now_.instant);
        auto turned = shard_loops_.empty() ? turn() : route(was_signalled_);
        if (!turned) return turned;
        warn_if_long();
        if (was_signalled_) return answer_held();
    }
}

bool Loop::wait(Duration at_most, int signals) {
    (void)read_clock();
    const bool is_signalled = transport_.wait(at_most, signals, bell_.descriptor());
    now_ = now_of_system();
    stalls_.look(now_.instant, at_most);
    return is_signalled && read_signals(signals, log_);
}

/// The process may be stopped at any point. With an earlier time, a write would seem to be within
/// its deadline although it reads what has arrived after that.
const Now& Loop::read_clock() {
    now_ = now_of_system();
    stalls_.look(now_.instant);
    return now_;
}

Duration Loop::patience(Instant now) const {
    // With several shards, the bell may have been cleared after the save had ended.
    if (more_ || has_file_news()) return Duration(0);
    return std::max(next_due() - now, Duration(0));
}

Instant Loop::next_due() const {
    Instant due = std::min(next_load_, next_tidy_);
    if (shard_loops_.empty()) return std::min({due, node_.wake_at(), runs_.due_at()});
    for (const auto& loop : shard_loops_) due = std::min(due, loop->wake_at());
    return std::min(due, node_wakes_at_);
}

Result<void> Loop::turn() {
    bell_.clear();
    const auto began = now_of_system();
    if (auto followed = follow_files(); !followed) return followed;
    step(read_clock());
    return finish(began.instant);
}

/// Everything that had arrived before the signal is answered.
Result<void> Loop::answer_held() {
    if (auto halted = halt_shards(); !halted) return halted;
    files_.wait_for_scrub();
    if (auto followed = follow_files(); !followed) return followed;
    store_runs(Duration::max());
    if (auto settled = settle_saves(); !settled) return settled;
    node_.on_stop();
    node_.outbox().sync = true;
    return settle_saves();
}

bool Loop::has_file_news() const {
    return files_.has_saved() || (!scrubs_.empty() && !files_.is_scrubbing());
}

Result<void> Loop::follow_files() {
    if (!scrubs_.empty() && !files_.is_scrubbing())
        for (auto& [client, request] : std::exchange(scrubs_, {}))
            node_.on_client(client, std::move(request), read_clock());
    return files_.has_saved() ? follow_save() : Result<void>{};
}

Result<void> Loop::follow_save() {
    if (const auto saved = files_.take_saved(); !saved)
        return std::unexpected(storage_.broken().value_or(saved.error()));
    node_.on_saved(read_clock());
    spent_on("a new ring state or fence number");
    return {};
}

Result<void> Loop::settle_saves() {
    auto settled = settle();
    while (settled && node_.is_saving()) {
        settled = follow_save();
        if (settled) settled = settle();
    }
    return settled;
}

Result<void> Loop::finish(Instant began) {
    if (auto settled = settle(); !settled) return settled;
    ++stats_.iterations;
    stats_.iteration.record(now_of_system().instant - began);
    spent_on("sending");
    make_room_for_deletes();
    tidy();
    spent_on("upkeep of the storage engine");
    return {};
}

void Loop::spent_on(std::string_view activity) {
    activities_.note(activity, now_of_system().instant);
}

void Loop::warn_if_long() {
    if (options_.slow == Duration(0) || activities_.total() < options_.slow) return;
    const auto [name, took] = activities_.longest();
    log_.write_rarely(
        "long iteration", Severity::warning,
        fmt::format("an iteration of the loop took {} ms, and all requests waited; "
                    "{} ms went to {}; if this repeats, see dynamo-troubleshooting(7)",
                    in_milliseconds(activities_.total()), in_milliseconds(took), name));
}

// -------------------------------------------------------------------------------------------- step

void Loop::step(Now now) {
    const auto noticed = transport_.take_noticed();
    follow(noticed, now);
    forget(noticed.gone);
    now_ = now;
    (void)note_work();
    receive();
    begin_waiting();
    if (runs_.due_at() <= now_.instant) store_runs(longest_load_step);
    do_what_is_due(now_);
}

void Loop::follow(const Transport::Noticed& noticed, Now now) {
    if (noticed.has_new_access) options_.on_access();
    for (const auto& [client, is_slow] : noticed.paces) node_.on_slow(client, is_slow);
    for (const auto& peer : noticed.unreachable) node_.on_unreachable(peer, now);
}

void Loop::forget(const std::vector<ClientHandle>& gone) {
    for (const auto client : gone) {
        batching_.erase(client);
        for (const auto& loop : shard_loops_) loop->forget(client);
        node_.on_gone(client);
    }
}

void Loop::receive() {
    took_much_ = false;
    // Peers come first, because clients mostly wait for a peer's answer.
    const bool peers_done = receive_peers(!shard_loops_.empty());
    spent_on(requests_of_peers);
    bool clients_done = receive_clients();
    // A loop that is behind gives its sockets up to half of its time, however long its steps take.
    if (!clients_done && note_work()) {
        const Instant now = read_clock().instant;
        const Instant until =
            now + std::min<Duration>(now - clients_left_at_, longest_drain_when_behind);
        while (!clients_done && !took_much_ && read_clock().instant < until)
            clients_done = receive_clients();
    }
    clients_left_at_ = read_clock().instant;
    more_ = !peers_done || !clients_done;
    spent_on(requests_of_clients);
}

bool Loop::receive_clients() {
    return drain([&] {
        const bool done = transport_.receive_clients(
            few_messages, drain_bytes,
            [&](Received received) { take_client_frame(std::move(received)); });
        if (shard_loops_.empty() && !arrived_.empty()) serve_arrived(now_);
        return done;
    });
}

bool Loop::note_work() {
    return shard_loops_.empty() && hold_up_.follow(node_.shard(0).coordinator.admission());
}

void Loop::begin_waiting() {
    ShardParts& shard = node_.shard(0);
    const Instant began = read_clock().instant;
    bool has_next = shard.begin_waiting(now_);
    while (has_next && read_clock().instant - began < longest_drain && !node_.has_read_much())
        has_next = shard.begin_waiting(now_);
    if (!has_next && !more_) shard.coordinator.admission().on_work_done();
    spent_on(requests_of_clients);
}

bool Loop::receive_peers(bool passes_on) {
    return drain([&] {
        return transport_.receive_peers(few_messages, drain_bytes, [&](const Received& received) {
            take_peer_frame(received, passes_on);
        });
    });
}

void Loop::do_what_is_due(Now now) {
    if (now.instant >= next_load_ || needs_early_sample()) sample_load(now.instant);
    spent_on("measuring the disk");
    if (now.instant >= node_.wake_at())
        node_.tick(now, [this](std::string_view work) { spent_on(work); });
}

/// `receive` takes a few messages and returns whether that was all. Returns the same for all that
/// it took together.
bool Loop::drain(const std::function<bool()>& receive) {
    const Instant began = now_of_system().instant;
    const std::uint64_t before = taken_bytes_;
    for (std::size_t taken = 0; taken < drain_messages; taken += few_messages) {
        const bool is_all = receive();
        // What waits for a step of the whole node has not shown yet how long it takes.
        const bool costs_much = shard_loops_.empty()
                                    ? node_.has_read_much()
                                    : arrived_.size() + from_peers_.size() >= few_messages;
        took_much_ = took_much_ || taken_bytes_ - before >= drain_bytes || costs_much;
        if (is_all || took_much_) return is_all;
        if (now_of_system().instant - began >= longest_drain) return false;
    }
    return false;
}

void Loop::take_peer_frame(const Received& received, bool passes_on) {
    taken_bytes_ += received.body.size();
    if (received.fault != nullptr || received.role < Role::peer) return;
    auto frame = wire::decode_peer(received.header, received.body);
    if (!frame) {
        if (refer_client(received)) return;
        ++stats_.peer_frames_bad;
        log_.write_rarely("peer frame", Severity::warning,
                          "dropped a frame on the peer port: " + frame.error().message);
        return;
    }
    stats_.peer_messages += frame->messages.size();
    const Now now = read_clock();
    for (wire::PeerMessage& message : frame->messages)
        if (auto* const forward = std::get_if<wire::ForwardRequest>(&message))
            stalls_.add_deadline(*forward, now.instant);
    if (passes_on)
        pass_on(std::move(*frame), now.instant);
    else
        serve(*frame, now);
}

void Loop::serve(wire::PeerFrame& frame, Now now) {
    add_keys(frame.messages);
    expect_keys();
    for (auto& message : frame.messages) {
        const std::string_view work = background_work_in(message);
        if (!work.empty()) spent_on(requests_of_peers);
        node_.on_peer(frame.envelope, std::move(message), now);
        if (!work.empty()) spent_on(work);
    }
}

/// Tells a client that has connected to the port for peers which port serves clients.
bool Loop::refer_client(const Received& received) {
    bool batched = false;
    const auto requests =
        wire::decode_requests(received.header, received.body, options_.limits, batched);
    if (!requests) return false;
    const Member& self = node_.self();
    std::vector<wire::Reply> replies;
    for (const auto& request : *requests) {
        wire::Reply& reply = replies.emplace_back();
        reply.id = std::visit([](const auto& either) { return either.id; }, request);
        reply.body = wire::to_reply(
            Error{Code::unreachable,
                  fmt::format("{} is the port for peers; clients are served at {}",
                              to_string(transport_.peer_address()), self.client_address),
                  self.name});
    }
    (void)transport_.send_stray(received.sender, wire::encode_replies(replies, batched));
    return true;
}

void Loop::take_client_frame(Received received) {
    const auto client = received.sender;
    taken_bytes_ += received.body.size();
    if (received.fault != nullptr) return reject(client, {0, {Code::bad_request, received.fault}});
    bool batched = false;
    auto requests = wire::decode_requests(received.header, received.body, options_.limits, batched);
    if (!requests) {
        if (const auto peer = wire::decode_peer(received.header, received.body))
            log_.write_rarely(
                "peer on client port", Severity::warning,
                fmt::format(
                    "the peer {} uses {} as a peer address, but it is for clients; seeds are "
                    "peer addresses, here {}",
                    peer->envelope.peer_address, to_string(transport_.client_address()),
                    to_string(transport_.peer_address())));
        return reject(client, {0, requests.error()});
    }
    const Instant now = read_clock().instant;
    for (auto& request : *requests)
        if (auto* const understood = std::get_if<wire::Request>(&request)) {
            stalls_.add_deadline(*understood, now);
            if (understood->long_replies) transport_.allow_long_replies(client);
        }
    if (batched) batching_.insert(client);
    arrived_.push_back({std::move(received), std::move(*requests)});
    if (!shard_loops_.empty()) pass_on_last_arrived();
}

void Loop::serve_arrived(Now now) {
    // What has to wait may be refused, and then its rows are not needed.
    if (!note_work()) {
        for (const Arrived& frame : arrived_) add_keys(frame.requests);
        expect_keys();
    }
    std::size_t served = 0;
    for (Arrived& frame : arrived_)
        for (auto& request : frame.requests) {
            serve(frame.from, request, now);
            if (++served % few_messages == 0) (void)note_work();
        }
    arrived_.clear();
}

void Loop::store_runs(Duration at_most) {
    if (runs_.empty()) return;
    const Instant began = read_clock().instant;
    do {
        WaitingRuns::Run run = runs_.take_oldest();
        taken_bytes_ += run.bytes;
        node_.on_client(run.client, std::move(run.request), now_);
    } while (!runs_.empty() && (read_clock().instant - began < at_most || runs_.is_overfull()));
    runs_.note_step(began, read_clock().instant);
    spent_on(load_of_a_dump);
}

bool Loop::admits(const Received& from, const wire::Request& request) {
    // A client may send a write and go, but a read is only good for its reply.
    if (from.sender == gone_client && only_reads(request)) return false;
    if (auto refused = refusal(from, request.body)) {
        reject(from.sender, {request.id, std::move(*refused)});
        return false;
    }
    ++stats_.requests;
    if (sampler_.is_on())
        sampler_.note(request, [&] { return transport_.address_of(from.sender); });
    return true;
}

void Loop::serve(const Received& from, std::variant<wire::Request, wire::Rejected>& request,
                 Now now) {
    if (const auto* rejected = std::get_if<wire::Rejected>(&request))
        return reject(from.sender, *rejected);
    auto& asked = std::get<wire::Request>(request);
    if (!admits(from, asked)) return;
    if (role_for(asked.body) == Role::admin) commands_.note(from, asked.body);
    if (std::holds_alternative<wire::StatsRequest>(asked.body)) sample_load(now.instant);
    if (const auto* scrub = std::get_if<wire::ScrubRequest>(&asked.body);
        scrub != nullptr && scrub->partition == 0 && scrub->first.empty()) {
        scrub_directory(now.instant);
        if (scrubs_.size() < max_waiting_scrubs)
            return scrubs_.push_back({from.sender, std::move(asked)});
    }
    if (shard_loops_.empty() && std::holds_alternative<wire::MergeRunRequest>(asked.body))
        return runs_.add(from.sender, std::move(asked));
    const std::size_t before = node_.outbox().clients.size();
    const auto* const stats = std::get_if<wire::StatsRequest>(&asked.body);
    // Samples name keys.
    const std::uint32_t sample_ms =
        stats != nullptr && from.limit == nullptr ? stats->sample_ms : 0;
    if (from.limit != nullptr) from.limit->confine(asked.body);
    const std::string_view work = work_in(asked);
    if (work.empty())
        runs_.note_request(from.sender, now.instant);
    else
        spent_on(requests_of_clients);
    node_.on_client(from.sender, std::move(asked), now);
    if (!work.empty()) spent_on(work);
    auto& replies = node_.outbox().clients;
    for (std::size_t at = before; at < replies.size(); ++at) {
        auto* const sampled = std::get_if<wire::StatsReply>(&replies[at].reply.body);
        if (sampled != nullptr && sample_ms > 0)
            sampler_.answer(*sampled, now.instant, std::chrono::milliseconds(sample_ms));
    }
}

void Loop::add_keys_in_use(wire::StatusReply& status) const {
    status.access = transport_.access_digest();
    for (wire::PeerStatus& peer : status.peers)
        peer.refuses_key = transport_.refuses_key(NodeId::from(peer.node_id));
}

template <typename Messages>
void Loop::add_keys(const Messages& messages) {
    for (const auto& message : messages)
        if (const BytesView key = key_in(message); !key.empty()) keys_.push_back(key);
}

void Loop::expect_keys() {
    if (keys_.size() > 1) node_.expect(keys_);
    keys_.clear();
}

void Loop::reject(ClientHandle client, const wire::Rejected& rejected) {
    ++stats_.rejected;
    wire::Reply reply;
    reply.id = rejected.id;
    Error error = rejected.error;
    error.node = node_.self().name;
    reply.body = wire::to_reply(error);
    rejections_.push_back({client, std::move(reply)});
}

// ------------------------------------------------------------------------------------------ settle

Result<void> Loop::settle() {
    finish_round(node_, *this, options_.durability);
    if (fatal_) return std::unexpected(*fatal_);
    // Check this after reads too: otherwise each read would fail, and the process would go on
    // forever.
    if (auto broken = storage_.broken()) return std::unexpected(std::move(*broken));
    return {};
}

Result<void> Loop::commit(Durability durability, Seal seal) {
    const auto began = now_of_system().instant;
    auto committed = storage_.commit(durability, seal);
    count_commit(now_of_system().instant - began);
    spent_on("the commit");
    if (!committed) note_failed_commit(committed.error(), began);
    return committed;
}

void Loop::count_commit(Duration took) {
    stats_.commit.record(took);
    ++stats_.commits;
    if (options_.slow > Duration(0) && took >= options_.slow)
        log_.write_rarely("slow commit", Severity::warning,
                          fmt::format("the disk took {} ms for a commit, and all requests waited",
                                      in_milliseconds(took)));
}

void Loop::note_failed_commit(const Error& error, Instant began) {
    ++stats_.commit_failures;
    log_.write_rarely("commit", Severity::error, "commit failed: " + error.message);

    if (error.code == Code::storage_full) {
        // Refuse writes until the next check of the disk; the engine itself still works.
        is_full_ = true;
        LoadSample sample;
        sample.free_bytes = 0;
        sample.refuse_writes = true;
        sample.refuse_deletes = true;
        sample.gauges = gauges();
        node_.on_load(sample);
        return;
    }
    // Compare times instead of counting consecutive failures: empty commits in between always
    // succeed.
    const bool is_second = last_failure_ && began - *last_failure_ < failure_memory;
    last_failure_ = began;
    if (error.code == Code::corrupt || is_second) fatal_ = error;
}

void Loop::write_log(const std::vector<Outbox::LogLine>& lines) {
    for (const auto& line : lines) {
        if (line.kind.empty())
            log_.write(line.severity, line.text);
        else
            log_.write_rarely(line.kind, line.severity, line.text);
    }
}

void Loop::send_to_peers(const std::vector<Outbox::ToPeer>& messages) {
    if (messages.empty()) return;
    pack_for_peers(node_.envelope(), messages,
                   [&](std::string_view address, const NodeId& node, wire::Frames frames) {
                       (void)transport_.send_peer(std::string(address), node, std::move(frames));
                   });
}

Instant Loop::send(Outbox& outbox) {
    write_log(outbox.log);
    send_to_peers(outbox.peers);
    outbox.clients.insert(outbox.clients.begin(), std::move_iterator(rejections_.begin()),
                          std::move_iterator(rejections_.end()));
    rejections_.clear();
    for (Outbox::ToClient& to : outbox.clients)
        if (auto* const status = std::get_if<wire::StatusReply>(&to.reply.body))
            add_keys_in_use(*status);
    pack_for_clients(outbox.clients, batching_, [&](ClientHandle client, wire::Frames frames) {
        return transport_.send_client(client, std::move(frames));
    });
    return now_of_system().instant;
}

// ------------------------------------------------------------------------------------------ upkeep

// What the loop does besides requests: it watches the disk, and lets the storage engine tidy up.

bool Loop::needs_early_sample() const {
    const std::uint64_t bytes_between_looks =
        std::max(options_.min_free_bytes / looks_per_min_free, least_bytes_between_looks);
    return taken_bytes_ >= bytes_between_looks || storage_.is_saturated() != is_saturated_;
}

void Loop::sample_load(Instant now) {
    next_load_ = now + load_interval;
    taken_bytes_ = 0;
    options_.still_runs(now);
    sampler_.tick(now);
    if (now >= next_directory_scrub_) scrub_directory(now);
    if (now >= next_turn_) {
        next_turn_ = now + turn_interval;
        stats_.iteration.turn();
        stats_.commit.turn();
    }
    LoadSample sample;
    if (const auto usage = storage_.usage()) {
        usage_ = *usage;
        growth_.note(now, usage->stored_bytes - usage->pending_bytes);
        sample.free_bytes = usage->free_bytes;
        sample.stored_bytes = usage->stored_bytes;
        sample.sync_time = usage->sync_time;
        if (options_.slow > Duration(0) && usage->sync_time >= options_.slow)
            log_.write_rarely(
                "slow sync", Severity::warning,
                fmt::format("the disk takes {} ms for a sync", in_milliseconds(usage->sync_time)));
        sample.reserved_bytes = usage->reserved_bytes;
        sample.storage_trouble = usage->trouble;
        check_room(now);
    } else {
        log_.write_rarely("usage", Severity::warning, usage.error().message);
    }
    const bool lacks_space = is_full_ || usage_.is_stopped;
    is_saturated_ = storage_.is_saturated();
    // The end of a flush does not wake the loop.
    if (is_saturated_) next_load_ = now + load_interval_if_nearly_full;
    sample.is_saturated = is_saturated_ && !lacks_space;
    sample.refuse_writes = is_saturated_ || lacks_space;
    sample.refuse_deletes =
        usage_.is_stopped || (is_full_ && sample.free_bytes < options_.min_free_bytes / 2);
    sample.gauges = gauges();
    node_.on_load(sample);
}

void Loop::check_room(Instant now) {
    const std::uint64_t min_free = options_.min_free_bytes;
    const bool was_full = is_full_;
    // Writes are accepted again only above a slightly higher mark, so that the state does not
    // change with every file.
    is_full_ = usage_.free_bytes < usage_.reserved_bytes + min_free + (was_full ? min_free / 8 : 0);
    if (usage_.free_bytes < usage_.reserved_bytes + min_free * nearly_full)
        next_load_ = now + load_interval_if_nearly_full;
    if (is_full_ == was_full) return;
    if (!is_full_)
        return log_.write(Severity::info, fmt::format("accepts writes again: {} bytes are free",
                                                      usage_.free_bytes));
    std::string reserve;
    if (usage_.reserved_bytes > 0)
        reserve = fmt::format(", compaction needs {}", usage_.reserved_bytes);
    log_.write(Severity::error,
               fmt::format("refuses writes: {} bytes are free at {}{}, and --min-free is {}; "
                           "delete keys, or free other space",
                           usage_.free_bytes, directory_.path().string(), reserve, min_free));
}

void Loop::scrub_directory(Instant now) {
    next_directory_scrub_ = now + directory_scrub_interval;
    files_.scrub();
}

std::vector<std::pair<std::string, double>> Loop::gauges() const {
    auto gauges = gauges_of(stats_, transport_);
    gauges.emplace_back("storage.shards", static_cast<double>(storage_.shards().size()));
    if (const auto disk = disk_bytes_at(directory_.path()))
        gauges.emplace_back("storage.disk_bytes", static_cast<double>(*disk));
    gauges.emplace_back("storage.hourly_growth_bytes", std::floor(growth_.bytes_per_hour()));
    gauges.emplace_back("storage.set_aside", static_cast<double>(options_.shards_set_aside));
    gauges.emplace_back("storage.repaired_copies", static_cast<double>(files_.repaired_copies()));
    gauges.emplace_back("storage.merged_records", static_cast<double>(usage_.merged_rows));
    gauges.emplace_back("storage.sync.p50", static_cast<double>(usage_.sync_time.count()));
    gauges.emplace_back("storage.checkpoints", static_cast<double>(usage_.checkpoints));
    return gauges;
}

/// Backpressure: a burst of deletes logs its values faster than the usual upkeep frees the log.
/// The next burst waits for that here, because it would be refused otherwise.
void Loop::make_room_for_deletes() {
    constexpr auto max_wait = std::chrono::milliseconds(250);
    const std::uint64_t min_free = options_.min_free_bytes;
    if (usage_.free_bytes >= usage_.reserved_bytes + min_free * nearly_full) return;
    const auto has_backlog = [&] {
        const auto usage = storage_.usage();
        return usage && usage->free_bytes < min_free && usage->pending_bytes > min_free / 8;
    };
    if (!has_backlog()) return;
    const Instant deadline = now_of_system().instant + max_wait;
    // tidy() logs an error that lasts.
    while (storage_.tidy({true, min_free / 2}).value_or(false))
        if (!has_backlog() || now_of_system().instant >= deadline) break;
    sample_load(now_of_system().instant);
}

void Loop::tidy() {
    const Instant began = now_of_system().instant;
    // Tombstone GC waits for a flush.
    if (began < next_tidy_ && !(is_tidy_idle_ && storage_.is_flushing())) return;
    const auto more = storage_.tidy({is_full_, options_.min_free_bytes / 2});
    const Instant now = now_of_system().instant;
    is_tidy_idle_ = more && !*more && !storage_.is_flushing();
    next_tidy_ = now + (is_full_ || storage_.is_flushing() ? tidy_interval_if_full : tidy_interval);
    if (!more)
        log_.write_rarely("tidy", Severity::warning,
                          "the storage engine cannot do its upkeep: " + more.error().message);
    if (!more || !*more) return;
    // A step may have waited seconds for the disk. Fifty times that would halt tombstone GC.
    const Duration took = now - began;
    const Duration rest = took * ((is_full_ ? tidy_share_if_full : tidy_share) - 1);
    next_tidy_ = now + std::min(rest, std::max(took, tidy_interval));
}

}  // namespace dynamo
