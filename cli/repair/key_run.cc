#include "cli/repair/key_run.h"

#include <algorithm>
#include <chrono>

#include "cli/common/io/interrupt.h"
#include "cli/repair/jobs.h"
#include "cli/repair/key_by_key.h"

namespace dynamo::cli {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr auto shortest_wait = milliseconds(1);
constexpr auto longest_wait = milliseconds(200);

bool is_silence(const Error& error) {
    return error.code == Code::unreachable || error.code == Code::timed_out;
}

/// Only the nodes can keep to these terms.
bool has_pauses(const JobTerms& terms) {
    return terms.pause_us > 0 || terms.from_minute != terms.to_minute;
}

}  // namespace

std::vector<KeyRun::Part> KeyRun::parts_of(const KeyJob& job) const {
    std::set<unsigned> owners;
    for (const unsigned partition : job.partitions) {
        owners.insert(ring_.owners.at(partition).begin(), ring_.owners.at(partition).end());
    }
    std::vector<Part> parts;
    for (const unsigned owner : owners) {
        parts.push_back({&ring_.nodes[owner], {}, false});
    }
    return parts;
}

const NodeInfo* KeyRun::too_old(std::vector<Part>& parts, std::set<std::string>& absent) {
    KeyJob nothing;
    nothing.id = new_job_id();
    nothing.dry_run = true;
    const NodeInfo* found = nullptr;
    for (Part& part : parts) {
        if (able_.contains(part.node->id)) {
            continue;
        }
        const auto reply =
            admin_.key_job_at(part.node->client_address, nothing, ring_.partitions, 0);
        if (reply) {
            able_.insert(part.node->id);
        } else if (reply.error().code == Code::unknown_op) {
            found = found == nullptr ? part.node : found;
        } else if (is_silence(reply.error())) {
            absent.insert(part.node->id);
            part.done = true;
        }
    }
    return found;
}

std::set<std::string> KeyRun::full_owners(const std::vector<Part>& parts,
                                          const std::set<std::string>& absent) {
    std::vector<std::string> addresses;
    for (const Part& part : parts) {
        if (!absent.contains(part.node->id)) {
            addresses.push_back(part.node->client_address);
        }
    }
    std::set<std::string> full;
    for (const Result<NodeStatus>& status : admin_.statuses_at(addresses)) {
        if (status && status->writes_refused) {
            full.insert(status->node.id);
        }
    }
    return full;
}

std::set<std::string> KeyRun::filling_owners(const KeyJob& job) const {
    const std::set<unsigned> partitions(job.partitions.begin(), job.partitions.end());
    std::set<std::string> filling;
    for (const MovingPartition& moving : ring_.moving) {
        if (!partitions.contains(moving.partition)) {
            continue;
        }
        for (const unsigned owner : ring_.owners.at(moving.partition)) {
            const NodeInfo& node = ring_.nodes[owner];
            if (std::ranges::count(moving.waiting, node.name) > 0) {
                filling.insert(node.id);
            }
        }
    }
    return filling;
}

Result<std::set<std::string>> KeyRun::run_from_here(const KeyJob& job,
                                                    std::set<std::string> absent) {
    KeyByKey keys(client_, admin_, ring_, absent);
    const auto done =
        keys.run(job, [this](const std::string& key, const Result<std::uint64_t>& bytes) {
            if (!bytes) {
                failed_(key, bytes.error());
                return;
            }
            bytes_ += *bytes;
            take(key);
        });
    if (!done) {
        return std::unexpected(done.error());
    }
    return absent;
}

/// Such a node compares nothing until it has room.
void KeyRun::leave_out_if_full(const KeyJob& job, Part& part, std::set<std::string>& absent) {
    if (const auto status = admin_.status_at(part.node->client_address);
        status && status->writes_refused) {
        static_cast<void>(admin_.steer_job_at(part.node->client_address, job.id, JobStep::cancel));
        full_.insert(part.node->id);
        absent.insert(part.node->id);
        part.done = true;
    }
}

Error KeyRun::why_absent(const std::string& id) const {
    if (filling_.contains(id)) {
        return {Code::busy, "data still moves to it; its copies were not compared",
                ring_.name_by_id(id)};
    }
    return full_.contains(id)
               ? Error{Code::storage_full, "its disk is full; its copies were not compared",
                       ring_.name_by_id(id)}
               : Error{Code::unreachable, "it does not answer; its copies were not compared",
                       ring_.name_by_id(id)};
}

void KeyRun::take(const std::string& key) {
    if (seen_.insert(key).second) {
        told_(key);
    }
}

Result<void> KeyRun::ask(const KeyJob& job, Part& part, std::set<std::string>& absent) {
    auto reply =
        admin_.key_job_at(part.node->client_address, job, ring_.partitions, part.last.page);
    if (!reply && is_silence(reply.error())) {
        absent.insert(part.node->id);
        part.done = true;
        return {};
    }
    if (!reply) {
        reply.error().node = part.node->name;
        return std::unexpected(std::move(reply.error()));
    }
    // Daemons between commits 07e4f11 and b11dfa1 do not understand that a page has arrived, and
    // send it for ever.
    const bool is_repeated =
        reply->page == part.last.page &&
        std::ranges::all_of(reply->keys, [this](const auto& key) { return seen_.contains(key); });
    if (is_repeated) {
        reply->keys.clear();
    }
    part.last = std::move(*reply);
    for (const std::string& key : part.last.keys) {
        take(key);
    }
    const JobShare& share = part.last.share;
    const bool waits = share.state == JobState::running && share.waits == JobWaits::for_owners;
    part.done = part.last.keys.empty() && (share.state != JobState::running || waits);
    if (part.done && waits) {
        absent.insert(share.away.begin(), share.away.end());
        static_cast<void>(admin_.steer_job_at(part.node->client_address, job.id, JobStep::cancel));
    }
    return {};
}

Result<std::set<std::string>> KeyRun::run(KeyJob job, Progress& progress) {
    job.id = new_job_id();
    std::set<std::string> absent;
    std::vector<Part> parts = parts_of(job);
    if (const NodeInfo* node = too_old(parts, absent)) {
        if (job.terms.rate > 0 || has_pauses(job.terms)) {
            return std::unexpected(Error{Code::unknown_op,
                                         "this daemon is too old for limits of such a repair; "
                                         "upgrade it, or repair without limits",
                                         node->name});
        }
        return run_from_here(job, std::move(absent));
    }
    if (!job.dry_run) {
        return run_on_nodes(job, parts, std::move(absent), progress);
    }
    const std::set<std::string> filling = filling_owners(job);
    if (!has_pauses(job.terms) && (!filling.empty() || !full_owners(parts, absent).empty())) {
        return run_from_here(job, std::move(absent));
    }
    auto left_out = run_on_nodes(job, parts, std::move(absent), progress);
    if (!left_out) {
        return left_out;
    }
    // Asked again, because a disk may have become full meanwhile.
    for (const std::string& id : full_owners(parts, *left_out)) {
        full_.insert(id);
        left_out->insert(id);
    }
    for (const std::string& id : filling) {
        if (left_out->insert(id).second) {
            filling_.insert(id);
        }
    }
    return left_out;
}

Result<std::set<std::string>> KeyRun::run_on_nodes(const KeyJob& job, std::vector<Part>& parts,
                                                   std::set<std::string> absent,
                                                   Progress& progress) {
    auto pause = shortest_wait;
    for (;;) {
        std::uint64_t pairs = 0;
        std::uint64_t compared = 0;
        for (Part& part : parts) {
            if (!part.done) {
                if (const auto asked = ask(job, part, absent); !asked) {
                    return std::unexpected(asked.error());
                }
            }
            if (!part.done && pause == longest_wait) {
                leave_out_if_full(job, part, absent);
            }
            pairs += part.last.share.pairs;
            compared += part.last.share.compared;
        }
        progress.show(seen_.size(), 0,
                      pairs == 0 ? 0 : static_cast<double>(compared) / static_cast<double>(pairs));
        const bool more = std::ranges::any_of(
            parts, [](const Part& part) { return !part.last.keys.empty() && !part.done; });
        if (std::ranges::all_of(parts, &Part::done) ||
            (!more && !sleep_until(steady_clock::now() + pause))) {
            break;
        }
        pause = std::min(2 * pause, longest_wait);
    }
    for (const Part& part : parts) {
        bytes_ += part.last.share.octets;
    }
    return absent;
}

}  // namespace dynamo::cli
