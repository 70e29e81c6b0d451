#include "libdynamo/admin/run_merger.h"

#include <algorithm>
#include <deque>
#include <map>
#include <utility>
#include <vector>

#include "dynamo/admin.h"
#include "libdynamo/client/adaptive_window.h"
#include "libdynamo/client/channel/clock.h"
#include "libdynamo/client/parts.h"

namespace dynamo {
namespace {

// An owner serves no request while it stores a run, so one takes a few milliseconds.
constexpr std::size_t max_merged_records = 512;
constexpr std::size_t max_merged_bytes = 256U << 10;
constexpr std::size_t max_merging_bytes = 64U << 20;
/// A run of so many records leaves when the next record is of another partition.
constexpr std::size_t min_early_records = 16;
/// A coordinator passes larger ones on, so the client sends them once instead of N times.
constexpr std::size_t max_state_bytes = 16U << 10;
/// After a failure, and while partitions move, before the owner or the ring is asked again.
constexpr Duration between_probes = std::chrono::seconds(1);

struct MergedRecord {
    std::string key;
    KeyState state;
    RunMerger::Done done;
    bool is_skipped = false;     ///< an owner has not stored it
    bool is_news = false;        ///< the first owner lacked it
    bool may_be_stored = false;  ///< by an owner
};

struct MergedRun {
    std::uint64_t ring = 0;
    std::uint16_t partition = 0;
    std::vector<std::string> owners = {};  ///< addresses
    std::vector<MergedRecord> records = {};
    std::size_t bytes = 0;
    std::size_t awaited = 0;  ///< answers
    AdaptiveWindow::Sent sent{};
    bool has_failed = false;  ///< at an owner
};

bool fits(const wire::MergeRunReply& reply, std::size_t records) {
    const auto is_within = [records](std::uint32_t place) { return place < records; };
    return std::ranges::all_of(reply.unchanged, is_within) &&
           std::ranges::all_of(reply.skipped, is_within);
}

}  // namespace

bool is_of_the_record(Code code) {
    return code == Code::bad_request || code == Code::too_large || code == Code::object_full ||
           code == Code::refused || code == Code::conflict;
}

class RunMerger::Impl : public std::enable_shared_from_this<Impl> {
  public:
    Impl(Client& client, unsigned w, std::size_t min_run)
        : client_(client),
          parts_(ClientAccess::parts(client)),
          w_(w),
          min_run_(min_run),
          window_(AdaptiveWindow::for_runs(max_merging_bytes, parts_.options.timeout)) {}

    void merge(MergedRecord record);
    void flush();

  private:
    struct Owner {
        bool is_ready = false;  ///< it has answered since its last failure, and knows runs
        Instant next_probe;
    };

    void follow_ring();
    /// Returns none unless a run for the partition can succeed.
    [[nodiscard]] std::vector<std::string> ready_owners(unsigned partition);
    void probe(const std::string& address, Owner& owner);
    void close_run(std::uint16_t partition);
    void send_closed();
    void send(const std::shared_ptr<MergedRun>& run, std::size_t owner,
              wire::MergeRunRequest request);
    void on_reply(const std::shared_ptr<MergedRun>& run, std::size_t owner,
                  Result<wire::MergeRunReply> reply);
    void send_copies(const std::shared_ptr<MergedRun>& run);
    void finish(MergedRun& run);
    void merge_singly(MergedRecord record);
    void send_singles();
    void on_single(const MergedRecord& record, Result<Merged> merged);

    Client& client_;
    ClientAccess::Parts& parts_;
    unsigned w_;
    std::size_t min_run_;
    std::shared_ptr<const RingView> ring_;
    bool is_ring_doubtful_ = true;
    Instant next_ring_request_;
    std::map<std::string, Owner> owners_;      ///< by address
    std::map<std::uint16_t, MergedRun> open_;  ///< by partition
    std::uint16_t last_partition_ = 0;
    std::deque<std::shared_ptr<MergedRun>> closed_;
    AdaptiveWindow window_;
    /// They wait here and not in the client, so that an outage can end them all at once.
    std::deque<MergedRecord> singles_;
};

// ---------------------------------------------------------------------------------- where runs go

void RunMerger::Impl::follow_ring() {
    // With Routing::any the members' own addresses may be out of reach.
    if (!is_ring_doubtful_ || parts_.options.routing == Routing::any ||
        steady_now() < next_ring_request_)
        return;
    next_ring_request_ = Instant::max();
    parts_.with_ring(true, [self = shared_from_this()](const auto& ring) {
        self->next_ring_request_ = steady_now() + between_probes;
        if (!ring) return;
        self->ring_ = *ring;
        self->is_ring_doubtful_ = !self->ring_->moving.empty();
    });
}

/// A run to a node that hangs would hold up all records behind it for a whole timeout.
void RunMerger::Impl::probe(const std::string& address, Owner& owner) {
    owner.next_probe = Instant::max();
    const auto take = [self = shared_from_this(), &owner](Session::Completion completion) {
        const auto hello = reply_as<wire::HelloReply>(std::move(completion));
        owner.is_ready =
            hello && std::ranges::count(hello->features, wire::MergeRunRequest::op) > 0;
        owner.next_probe = steady_now() + between_probes;
        if (!hello) self->is_ring_doubtful_ = true;
    };
    parts_.submit(wire::HelloRequest{}, take, address);
}

std::vector<std::string> RunMerger::Impl::ready_owners(unsigned partition) {
    const std::vector<unsigned>& listed = ring_->owners[partition];
    if (listed.size() < w_ ||
        std::ranges::count(ring_->moving, partition, &MovingPartition::partition) > 0)
        return {};
    std::vector<std::string> ready;
    for (const unsigned node : listed) {
        const std::string& address = ring_->nodes[node].client_address;
        Owner& owner = owners_[address];
        if (owner.is_ready)
            ready.push_back(address);
        else if (steady_now() >= owner.next_probe)
            probe(address, owner);
    }
    if (ready.size() < listed.size()) return {};
    return ready;
}

// ------------------------------------------------------------------------------------------- runs

void RunMerger::Impl::merge(MergedRecord record) {
    follow_ring();
    if (!ring_ || record.state.octets.size() > max_state_bytes || ring_->is_consistent(record.key))
        return merge_singly(std::move(record));
    const auto partition = static_cast<std::uint16_t>(ring_->partition_of(record.key));
    if (const auto last = open_.find(std::exchange(last_partition_, partition));
        last != open_.end() && last->first != partition &&
        last->second.records.size() >= min_early_records)
        close_run(last->first);
    if (!open_.contains(partition)) {
        auto owners = ready_owners(partition);
        if (owners.empty()) return merge_singly(std::move(record));
        open_[partition] = {ring_->number, partition, std::move(owners)};
    }
    MergedRun& run = open_[partition];
    run.bytes += record.key.size() + record.state.octets.size();
    run.records.push_back(std::move(record));
    if (run.records.size() == max_merged_records || run.bytes >= max_merged_bytes)
        close_run(partition);
}

void RunMerger::Impl::flush() {
    if (window_.empty())
        while (!open_.empty()) close_run(open_.begin()->first);
    send_singles();
}

void RunMerger::Impl::close_run(std::uint16_t partition) {
    closed_.push_back(std::make_shared<MergedRun>(std::move(open_.extract(partition).mapped())));
    send_closed();
}

void RunMerger::Impl::send_closed() {
    const auto is_ready = [this](const std::string& address) { return owners_[address].is_ready; };
    while (!closed_.empty() && !window_.is_full()) {
        const std::shared_ptr<MergedRun> run = std::move(closed_.front());
        closed_.pop_front();
        // An owner may have failed while the run waited.
        if (run->records.size() < min_run_ || !std::ranges::all_of(run->owners, is_ready)) {
            for (MergedRecord& record : run->records) merge_singly(std::move(record));
            continue;
        }
        wire::MergeRunRequest request{run->ring, run->partition};
        for (const MergedRecord& record : run->records) {
            request.keys.push_back(record.key);
            request.states.push_back(record.state.octets);
        }
        run->sent = window_.add(run->bytes, steady_now());
        send(run, 0, std::move(request));
    }
}

void RunMerger::Impl::send(const std::shared_ptr<MergedRun>& run, std::size_t owner,
                           wire::MergeRunRequest request) {
    ++run->awaited;
    const auto take = [self = shared_from_this(), run, owner](Session::Completion completion) {
        self->on_reply(run, owner, reply_as<wire::MergeRunReply>(std::move(completion)));
    };
    parts_.submit(std::move(request), take, run->owners[owner]);
}

void RunMerger::Impl::on_reply(const std::shared_ptr<MergedRun>& run, std::size_t owner,
                               Result<wire::MergeRunReply> reply) {
    --run->awaited;
    std::vector<MergedRecord>& records = run->records;
    const bool is_first = owner == 0;
    if (reply && !fits(*reply, records.size()))
        reply = std::unexpected(Error{Code::internal, {}, {}, Applied::maybe});
    if (!reply) {
        run->has_failed = true;
        // A limited client may merge only single keys.
        const bool is_final = reply.error().code == Code::not_permitted;
        owners_[run->owners[owner]] = {false,
                                       is_final ? Instant::max() : steady_now() + between_probes};
        is_ring_doubtful_ = true;
        for (MergedRecord& record : records) {
            record.is_skipped = true;
            if (reply.error().applied != Applied::no) record.may_be_stored = true;
        }
    } else if (is_first) {
        for (MergedRecord& record : records) record.is_news = record.may_be_stored = true;
        for (const std::uint32_t at : reply->unchanged) records[at].is_news = false;
        for (const std::uint32_t at : reply->skipped) {
            records[at].is_skipped = true;
            records[at].is_news = records[at].may_be_stored = false;
        }
        send_copies(run);
    } else {
        for (const std::uint32_t at : reply->skipped) records[at].is_skipped = true;
    }
    if (run->awaited == 0) finish(*run);
}

/// Sends what the first owner has stored to the others.
void RunMerger::Impl::send_copies(const std::shared_ptr<MergedRun>& run) {
    std::vector<MergedRecord> stored;
    stored.reserve(run->records.size());
    for (MergedRecord& record : run->records) {
        if (record.is_skipped)
            singles_.push_back(std::move(record));
        else
            stored.push_back(std::move(record));
    }
    run->records = std::move(stored);
    wire::MergeRunRequest request{run->ring, run->partition};
    for (const MergedRecord& record : run->records) {
        if (record.is_news) request.news.push_back(static_cast<std::uint32_t>(request.keys.size()));
        request.keys.push_back(record.key);
        request.states.push_back(record.state.octets);
    }
    for (std::size_t owner = 1; owner < run->owners.size() && !request.keys.empty(); ++owner)
        send(run, owner, request);
}

void RunMerger::Impl::finish(MergedRun& run) {
    window_.finish(run.sent, !run.has_failed, steady_now());
    for (MergedRecord& record : run.records) {
        if (record.is_skipped)
            singles_.push_back(std::move(record));
        else
            record.done(Merged{record.is_news, {}});
    }
    send_closed();
    send_singles();
}

// ------------------------------------------------------------------------------------ single keys

void RunMerger::Impl::merge_singly(MergedRecord record) {
    singles_.push_back(std::move(record));
    send_singles();
}

void RunMerger::Impl::send_singles() {
    while (!singles_.empty() && client_.has_capacity()) {
        MergedRecord record = std::move(singles_.front());
        singles_.pop_front();
        std::string key = std::move(record.key);
        KeyState state = std::move(record.state);
        client_.merge_async(
            std::move(key), std::move(state), w_,
            [self = shared_from_this(), record = std::move(record)](Result<Merged> merged) {
                self->on_single(record, std::move(merged));
            });
    }
}

void RunMerger::Impl::on_single(const MergedRecord& record, Result<Merged> merged) {
    if (!merged && !is_of_the_record(merged.error().code)) {
        for (const MergedRecord& waiting : std::exchange(singles_, {})) {
            Error error = merged.error();
            error.applied = waiting.may_be_stored ? Applied::maybe : Applied::no;
            waiting.done(std::unexpected(std::move(error)));
        }
    }
    if (merged && record.is_news) merged->changed = true;
    if (!merged && record.may_be_stored) merged.error().applied = Applied::maybe;
    record.done(std::move(merged));
    send_singles();
}

RunMerger::RunMerger(Client& client, unsigned w, std::size_t min_run)
    : impl_(std::make_shared<Impl>(client, w, min_run)) {}

void RunMerger::merge(std::string key, KeyState state, Done done) {
    impl_->merge({std::move(key), std::move(state), std::move(done)});
}

void RunMerger::flush() { impl_->flush(); }

}  // namespace dynamo
