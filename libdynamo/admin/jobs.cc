// The part of Admin that starts and controls repair jobs.
#include "dynamo/jobs.h"

#include <utility>

#include "libdynamo/admin/upkeep_ask.h"
#include "libdynamo/ring/partition_set.h"

namespace dynamo {
namespace {

JobShare to_share(wire::JobShare&& share) {
    JobShare out{std::move(share.id),
                 std::move(share.scope),
                 share.began_ms,
                 {share.rate, share.pause_us, share.from_minute, share.to_minute},
                 static_cast<JobState>(share.state),
                 static_cast<JobWaits>(share.waits),
                 share.pairs,
                 share.compared,
                 share.different,
                 share.octets,
                 {}};
    for (const Bytes& owner : share.away) out.away.push_back(to_hex(owner));
    return out;
}

/// Returns the partitions as requests contain them.
Result<Bytes> set_of(const std::vector<unsigned>& partitions, unsigned count) {
    Bytes set(set_bytes(static_cast<std::uint16_t>(count)), '\0');
    for (const unsigned partition : partitions) {
        if (partition >= count)
            return fail(Code::bad_request, "there is no partition " + std::to_string(partition));
        put_in(set, static_cast<std::uint16_t>(partition));
    }
    return set;
}

void set_terms(wire::JobTerms& out, const JobTerms& terms) {
    out = {terms.rate, terms.pause_us, static_cast<std::uint16_t>(terms.from_minute),
           static_cast<std::uint16_t>(terms.to_minute)};
}

}  // namespace

std::string_view name_of(JobState state) {
    switch (state) {
        case JobState::running:
            return "running";
        case JobState::paused:
            return "paused";
        case JobState::done:
            return "done";
        case JobState::cancelled:
            break;
    }
    return "cancelled";
}

Result<JobShare> Admin::begin_job_at(const std::string& address, const NewJob& job,
                                     unsigned partitions) {
    auto set = set_of(job.partitions, partitions);
    if (!set) return std::unexpected(set.error());
    wire::JobRequest request;
    set_terms(request, job.terms);
    request.id = job.id;
    request.partitions = std::move(*set);
    request.scope = job.scope;
    request.began_ms = job.began_ms;
    auto reply = Upkeep::ask<wire::JobReply>(*this, address, std::move(request));
    if (!reply) return std::unexpected(reply.error());
    return to_share(std::move(reply->share));
}

Result<JobShare> Admin::steer_job_at(const std::string& address, const std::string& id,
                                     JobStep step) {
    wire::JobRequest request;
    request.id = id;
    request.action = step == JobStep::pause    ? wire::JobAction::pause
                     : step == JobStep::resume ? wire::JobAction::resume
                                               : wire::JobAction::cancel;
    auto reply = Upkeep::ask<wire::JobReply>(*this, address, std::move(request));
    if (!reply) return std::unexpected(reply.error());
    return to_share(std::move(reply->share));
}

Result<KeyJobShare> Admin::key_job_at(const std::string& address, const KeyJob& job,
                                      unsigned partitions, std::uint64_t page) {
    auto set = set_of(job.partitions, partitions);
    if (!set) return std::unexpected(set.error());
    wire::KeyJobRequest request;
    set_terms(request, job.terms);
    request.id = job.id;
    request.partitions = std::move(*set);
    request.prefix = job.prefix;
    request.keys = job.keys;
    request.dry_run = job.dry_run;
    request.page = page;
    auto reply = Upkeep::ask<wire::KeyJobReply>(*this, address, std::move(request));
    if (!reply) return std::unexpected(reply.error());
    return KeyJobShare{to_share(std::move(reply->share)), reply->page, std::move(reply->keys)};
}

Result<std::vector<JobShare>> Admin::jobs_at(const std::string& address) {
    auto reply = Upkeep::ask<wire::JobsReply>(*this, address, wire::JobsRequest{});
    if (!reply) return std::unexpected(reply.error());
    std::vector<JobShare> shares;
    for (wire::JobShare& share : reply->shares) shares.push_back(to_share(std::move(share)));
    return shares;
}

}  // namespace dynamo
