#include "daemon/node/comparison/jobs.h"

#include <algorithm>
#include <set>
#include <utility>
#include <vector>

#include "libdynamo/ring/partition_set.h"
#include "libdynamo/wire/struct_codec.h"

namespace dynamo {
namespace {

using wire::JobAction;
using wire::JobShare;
using wire::JobState;
using wire::JobWaits;

constexpr std::size_t most_open = 16;
constexpr std::size_t most_ended = 32;
constexpr std::size_t longest_id = 32;
constexpr std::size_t longest_scope = 256;
constexpr std::uint64_t most_records_a_second = 1'000'000'000;
constexpr std::uint16_t minutes_of_a_day = 24 * 60;
constexpr std::string_view first_row = "job/";
constexpr std::string_view row_past_last = "job0";
/// Time between two checks of what a job waits for.
constexpr Duration between_looks = std::chrono::seconds(1);
constexpr Duration after_failure = std::chrono::milliseconds(100);
/// A job about keys ends when nobody has asked for it for this time.
constexpr Duration unasked_for = std::chrono::seconds(30);

/// A job as storage holds it.
struct Note {
    JobShare share;
    Bytes left;  ///< the partitions, encoded as in a request
    static constexpr auto fields(auto&& use) {
        return use(wire::field("share", &Note::share), wire::bin("left", &Note::left));
    }
};

Bytes row_of(const std::string& id) { return Bytes(first_row) + id; }

bool is_open(const JobShare& share) {
    return share.state == JobState::running || share.state == JobState::paused;
}

bool is_id(const std::string& id) {
    return !id.empty() && id.size() <= longest_id && std::ranges::all_of(id, [](char c) {
        return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9');
    });
}

std::string wrong_id() {
    return "a job's id has 1 to " + std::to_string(longest_id) + " lower-case letters and digits";
}

bool is_printable(const std::string& text) {
    return std::ranges::none_of(text, [](unsigned char c) { return c < 0x20 || c == 0x7f; });
}

bool are_sound(const wire::JobTerms& terms) {
    return terms.rate <= most_records_a_second && terms.from_minute < minutes_of_a_day &&
           terms.to_minute < minutes_of_a_day;
}

bool contain(const wire::JobTerms& hours, std::int64_t wall_ms) {
    const std::int64_t minute = wall_ms / 60'000 % minutes_of_a_day;
    const bool after = minute >= hours.from_minute;
    const bool before = minute < hours.to_minute;
    if (hours.from_minute == hours.to_minute) return true;
    return hours.from_minute < hours.to_minute ? after && before : after || before;
}

}  // namespace

// --------------------------------------------------------------------------------- jobs in storage

Result<void> Jobs::start() {
    auto read = read_notes();
    unread_ = !read;
    next_try_ = runtime_.now.instant + between_looks;
    return read;
}

Result<void> Jobs::read_notes() {
    std::vector<Note> notes;
    const auto scanned = runtime_.storage.scan(
        Table::notes(), first_row, row_past_last, [&](BytesView row, BytesView value) {
            auto note = wire::decode_message<Note>(value, wire::Style::array);
            if (note && row == row_of(note->share.id) &&
                note->left.size() == set_bytes(runtime_.routes.partitions()))
                notes.push_back(std::move(*note));
            else
                runtime_.log(Severity::error, "a stored job cannot be read, and does not continue");
            return true;
        });
    if (!scanned) return scanned;
    jobs_.clear();
    for (Note& note : notes) {
        Job& job = jobs_[note.share.id];
        job.share = std::move(note.share);
        job.mark = progress_.mark();
        job.rests_until = runtime_.now.instant;
        job.noted = true;
        for (std::uint16_t at = 0; at < runtime_.routes.partitions(); ++at)
            if (is_in(note.left, at)) job.left[at] = 0;
        settle(job);
    }
    return {};
}

Result<void> Jobs::note(Job& job) {
    Note note{job.share, set_of_keys(job.left, runtime_.routes.partitions())};
    note.share.waits = JobWaits::no;
    auto put = runtime_.node_notes().put(Table::notes(), row_of(job.share.id),
                                         wire::encode_message(note, wire::Style::array));
    job.noted = put.has_value();
    return put;
}

void Jobs::note_or_log(Job& job) {
    if (job.keys) return;
    if (const auto noted = note(job); !noted)
        runtime_.log(Severity::error,
                     "job " + job.share.id + " cannot be stored: " + noted.error().message);
}

void Jobs::rolled_back() {
    // Comparisons that ended in this step do not count, and the others are not all noted.
    unread_ = true;
    // To read and note them may make the next commit fail too.
    next_try_ = runtime_.now.instant + after_failure;
}

void Jobs::on_new_ring() {
    if (unread_) return;  // reading the notes follows the ring
    for (auto& [id, job] : jobs_) {
        if (!is_open(job.share)) continue;
        settle(job);
        note_or_log(job);
    }
}

bool Jobs::lacks(const Job& job, std::uint16_t partition, const NodeId& owner) const {
    if (owner == runtime_.self()) return false;
    return job.keys ? !job.keys->has_compared(partition, owner)
                    : !progress_.has_compared(partition, owner, job.mark);
}

std::size_t Jobs::open_of(const Job& job, std::uint16_t partition) const {
    if (!runtime_.routes.is_owner(runtime_.self(), partition)) return 0;
    if (job.keys && !job.keys->concerns(partition)) return 0;
    // What differs from the first owner's copy is all that would be repaired.
    if (job.keys && job.keys->dry_run() &&
        runtime_.routes.owners(partition).front() != runtime_.self())
        return 0;
    std::size_t open = 0;
    for (const NodeId& owner : runtime_.routes.owners(partition))
        if (lacks(job, partition, owner)) ++open;
    return open;
}

void Jobs::settle(Job& job) const {
    if (!is_open(job.share)) return;
    std::uint64_t open = 0;
    for (auto& [partition, owners] : job.left) open += owners = open_of(job, partition);
    std::erase_if(job.left, [](const auto& entry) { return entry.second == 0; });
    job.share.compared = job.share.pairs - std::min(open, job.share.pairs);
    if (job.left.empty()) job.share.state = JobState::done;
}

void Jobs::tick() {
    if (runtime_.now.instant < next_try_) return;
    next_try_ = runtime_.now.instant + between_looks;
    if (unread_) {
        if (const auto read = read_notes(); !read) {
            runtime_.log(Severity::error, "jobs cannot be read: " + read.error().message);
            return;
        }
        unread_ = false;
    }
    std::erase_if(jobs_, [&](const auto& entry) {
        return entry.second.keys && runtime_.now.instant > entry.second.asked + unasked_for;
    });
    for (auto& [id, job] : jobs_)
        if (!job.noted) note_or_log(job);
}

Instant Jobs::wake_at() const {
    const bool due = unread_ || std::ranges::any_of(jobs_, [](const auto& entry) {
                         return !entry.second.noted || entry.second.keys;
                     });
    return due ? next_try_ : Instant::max();
}

// --------------------------------------------------------------------------- requests of operators

Result<wire::JobReply> Jobs::on(const wire::JobRequest& request) {
    if (!is_id(request.id)) return fail(Code::bad_request, wrong_id());
    if (unread_) return fail(Code::busy, "the stored jobs cannot be read at present");
    auto known = jobs_.find(request.id);
    if (known == jobs_.end() && request.action == JobAction::begin) {
        if (auto begun = begin(request); !begun) return std::unexpected(begun.error());
        known = jobs_.find(request.id);
    } else if (known == jobs_.end()) {
        return fail(Code::bad_request, "this node has no job " + request.id);
    } else if (auto steered = steer(known->second, request.action); !steered) {
        return std::unexpected(steered.error());
    }
    return wire::JobReply{told(known->second)};
}

Result<void> Jobs::admits(const wire::JobTerms& terms, BytesView partitions) const {
    const std::size_t size = set_bytes(runtime_.routes.partitions());
    if (partitions.size() != size)
        return fail(Code::bad_request,
                    "the partitions of a job are " + std::to_string(size) + " bytes here");
    if (!are_sound(terms))
        return fail(Code::bad_request, "the hours or the rate of the job are out of range");
    const auto open =
        std::ranges::count_if(jobs_, [](const auto& entry) { return is_open(entry.second.share); });
    if (static_cast<std::size_t>(open) >= most_open)
        return fail(Code::busy, std::to_string(most_open) + " jobs are open here; cancel one");
    return {};
}

void Jobs::add(Job job, BytesView partitions) {
    job.mark = progress_.mark();
    job.rests_until = runtime_.now.instant;
    for (const std::uint16_t partition : runtime_.routes.owned_by(runtime_.self()))
        if (is_in(partitions, partition))
            job.share.pairs += job.left[partition] = open_of(job, partition);
    settle(job);
    jobs_.insert_or_assign(job.share.id, std::move(job));
}

Result<void> Jobs::begin(const wire::JobRequest& request) {
    if (request.scope.size() > longest_scope || !is_printable(request.scope))
        return fail(Code::bad_request, "the scope of a job is a line of at most " +
                                           std::to_string(longest_scope) + " bytes");
    if (auto admitted = admits(request, request.partitions); !admitted) return admitted;
    Job job;
    job.share.id = request.id;
    job.share.scope = request.scope;
    job.share.began_ms = request.began_ms;
    static_cast<wire::JobTerms&>(job.share) = static_cast<const wire::JobTerms&>(request);
    add(std::move(job), request.partitions);
    Job& added = jobs_.at(request.id);
    if (auto noted = note(added); !noted) {
        jobs_.erase(request.id);
        return noted;
    }
    runtime_.outbox.sync = true;
    runtime_.log(Severity::info, "job " + request.id + " compares " +
                                     std::to_string(added.share.pairs) + " pairs of copies");
    forget_oldest();
    return {};
}

Result<void> Jobs::begin(const wire::KeyJobRequest& request) {
    if (auto admitted = admits(request, request.partitions); !admitted) return admitted;
    auto keys = KeyScope::from(runtime_, request);
    if (!keys) return std::unexpected(keys.error());
    Job job;
    job.share.id = request.id;
    job.share.began_ms = runtime_.time();
    static_cast<wire::JobTerms&>(job.share) = static_cast<const wire::JobTerms&>(request);
    job.keys = std::move(*keys);
    job.noted = true;
    add(std::move(job), request.partitions);
    return {};
}

Result<wire::KeyJobReply> Jobs::on(const wire::KeyJobRequest& request) {
    if (!is_id(request.id)) return fail(Code::bad_request, wrong_id());
    if (unread_) return fail(Code::busy, "the stored jobs cannot be read at present");
    auto known = jobs_.find(request.id);
    if (known == jobs_.end()) {
        if (auto begun = begin(request); !begun) return std::unexpected(begun.error());
        known = jobs_.find(request.id);
    }
    Job& job = known->second;
    if (!job.keys) return fail(Code::bad_request, "job " + request.id + " is not about keys");
    job.asked = runtime_.now.instant;
    if (job.keys->is_full()) job.rests_until = job.next_look = job.asked;
    // A larger number would reach the tool as another one.
    const std::uint64_t page = runtime_.next_id() % wire::max_client_number;
    wire::KeyJobReply reply = job.keys->page_after(request.page, page);
    reply.share = told(job);
    return reply;
}

Result<void> Jobs::steer(Job& job, JobAction action) {
    if (!is_open(job.share)) return {};
    const JobState before = job.share.state;
    if (action == JobAction::pause) job.share.state = JobState::paused;
    if (action == JobAction::resume) job.share.state = JobState::running;
    if (action == JobAction::cancel) job.share.state = JobState::cancelled;
    if (job.share.state == before) return {};
    runtime_.outbox.sync = true;
    auto noted = job.keys ? Result<void>{} : note(job);
    if (!noted) job.share.state = before;
    return noted;
}

wire::JobsReply Jobs::list() const {
    wire::JobsReply reply;
    for (const auto& [id, job] : jobs_)
        if (!job.keys) reply.shares.push_back(told(job));
    std::ranges::stable_sort(reply.shares, std::ranges::greater{}, &JobShare::began_ms);
    return reply;
}

JobShare Jobs::told(const Job& job) const {
    JobShare share = job.share;
    if (share.state != JobState::running) return share;
    share.waits = held_by(job);
    if (share.waits != JobWaits::no) return share;
    std::set<NodeId> away;
    for (const auto& [partition, open] : job.left)
        for (const NodeId& owner : runtime_.routes.owners(partition)) {
            if (!lacks(job, partition, owner)) continue;
            if (failure_detector_.healthy(owner)) return share;
            away.insert(owner);
        }
    share.waits = JobWaits::for_owners;
    for (const NodeId& owner : away) share.away.emplace_back(owner.bytes());
    return share;
}

/// Forgets the oldest of the jobs that have ended.
void Jobs::forget_oldest() {
    std::vector<std::pair<std::int64_t, std::string>> ended;
    for (const auto& [id, job] : jobs_)
        if (!is_open(job.share) && !job.keys) ended.emplace_back(job.share.began_ms, id);
    std::ranges::sort(ended);
    for (std::size_t at = 0; at + most_ended < ended.size(); ++at) {
        if (!runtime_.node_notes().erase(Table::notes(), row_of(ended[at].second))) return;
        jobs_.erase(ended[at].second);
    }
}

// ------------------------------------------------------------------------ the comparisons of a job

JobWaits Jobs::held_by(const Job& job) const {
    const wire::JobTerms& terms = job.share;
    if (!contain(terms, runtime_.time())) return JobWaits::for_hours;
    if (terms.pause_us > 0 && runtime_.throttle.pace(runtime_.now.instant).p99_us > terms.pause_us)
        return JobWaits::for_latency;
    return JobWaits::no;
}

Instant Jobs::ready_at() const {
    Instant first = Instant::max();
    if (unread_) return first;
    for (const auto& [id, job] : jobs_)
        if (job.share.state == JobState::running)
            first = std::min(first, std::max(job.rests_until, job.next_look));
    return first;
}

void Jobs::rest_until(Instant then) {
    for (auto& [id, job] : jobs_) job.rests_until = std::max(job.rests_until, then);
}

void Jobs::look_again(const std::string& its_job) {
    // Not all at once: one that waits for an owner looks through all of its partitions.
    for (auto& [id, job] : jobs_)
        job.next_look = std::min(
            job.next_look, runtime_.now.instant + (id == its_job ? Duration{0} : after_failure));
}

std::optional<Turn> Jobs::next(std::size_t width) {
    if (unread_) return std::nullopt;
    const Instant now = runtime_.now.instant;
    for (auto& [id, job] : jobs_) {
        if (job.share.state != JobState::running || std::max(job.rests_until, job.next_look) > now)
            continue;
        const auto running = std::ranges::count(progress_.running(), id, &Turn::job);
        // A rate is kept by a pause after each reply.
        if (std::cmp_less(running, job.share.rate == 0 ? width : 1) && may_go_on(id))
            if (auto turn = next_of(job)) return turn;
        job.next_look = now + between_looks;
    }
    return std::nullopt;
}

bool Jobs::is_busy(const Job& job, std::uint16_t partition) const {
    if (!job.keys) return progress_.is_busy(partition);
    return std::ranges::any_of(progress_.running(), [&](const Turn& turn) {
        return turn.partition == partition && turn.job == job.share.id;
    });
}

std::optional<Turn> Jobs::next_of(Job& job) const {
    auto at = job.left.lower_bound(job.at);
    for (std::size_t looked = 0; looked < job.left.size(); ++looked, ++at) {
        if (at == job.left.end()) at = job.left.begin();
        if (is_busy(job, at->first)) continue;
        const auto owners = runtime_.routes.owners(at->first);
        for (std::size_t i = 0; i < owners.size(); ++i) {
            const NodeId& owner = owners[(job.failures + i) % owners.size()];
            if (!lacks(job, at->first, owner) || !failure_detector_.healthy(owner)) continue;
            job.at = at->first;
            return Turn{at->first, owner, Purpose::job, job.share.id, job.keys.has_value()};
        }
    }
    return std::nullopt;
}

void Jobs::compared(std::uint16_t partition) {
    if (unread_) return;  // the jobs here may count comparisons that were undone
    for (auto& [id, job] : jobs_) {
        const auto at = job.left.find(partition);
        if (!is_open(job.share) || at == job.left.end()) continue;
        const std::size_t open = open_of(job, partition);
        job.share.compared += std::exchange(at->second, open) - open;
        if (open > 0) {
            // Only partitions that are done survive a restart.
            job.at = std::min(job.at, partition);
            continue;
        }
        job.left.erase(at);
        if (job.left.empty()) job.share.state = JobState::done;
        note_or_log(job);
        if (job.share.state == JobState::done && !job.keys)
            runtime_.log(Severity::info, "job " + id + " is done: of " +
                                             std::to_string(job.share.pairs) + " pairs of copies " +
                                             std::to_string(job.share.different) +
                                             " records differed");
    }
}

void Jobs::moved(const std::string& id, std::size_t records, std::size_t bytes) {
    const auto at = jobs_.find(id);
    if (at == jobs_.end()) return;
    Job& job = at->second;
    job.share.different += records;
    job.share.octets += bytes;
    if (job.share.rate == 0 || records == 0 || (job.keys && job.keys->dry_run())) return;
    job.rests_until =
        runtime_.now.instant + std::chrono::microseconds(records * 1'000'000 / job.share.rate);
}

void Jobs::failed(const std::string& id, std::uint16_t partition) {
    const auto at = jobs_.find(id);
    if (at == jobs_.end()) return;
    ++at->second.failures;
    at->second.at = static_cast<std::uint16_t>(partition + 1);
    at->second.rests_until = std::max(at->second.rests_until, runtime_.now.instant + after_failure);
}

bool Jobs::may_go_on(const std::string& id) {
    const auto at = jobs_.find(id);
    return at != jobs_.end() && at->second.share.state == JobState::running &&
           held_by(at->second) == JobWaits::no && !(at->second.keys && at->second.keys->is_full());
}

KeyScope* Jobs::keys_of(const std::string& id) {
    const auto at = jobs_.find(id);
    return at == jobs_.end() || !at->second.keys ? nullptr : &*at->second.keys;
}

Instant Jobs::rests_until(const std::string& id) const {
    const auto at = jobs_.find(id);
    return at == jobs_.end() ? runtime_.now.instant : at->second.rests_until;
}

}  // namespace dynamo
