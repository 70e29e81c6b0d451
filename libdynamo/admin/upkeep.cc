// The part of Admin for a node's background maintenance.
#include "dynamo/upkeep.h"

#include <algorithm>
#include <utility>

#include "libdynamo/admin/upkeep_ask.h"

namespace dynamo {
namespace {

BackgroundPace to_pace(const wire::Pace& pace) {
    return {pace.rate, pace.fixed, pace.idle, pace.p99_us, pace.target_us};
}

UpkeepStatus to_status(const wire::RepairReply& reply) {
    UpkeepStatus status{reply.pass_bound_ms,   reply.pairs_owed,
                        reply.never,           reply.late,
                        reply.oldest_ms,       reply.passes,
                        reply.taken,           reply.given,
                        reply.damaged,         reply.mended,
                        reply.hints_delivered, reply.mending,
                        reply.rebuilding,      {},
                        to_pace(reply.pace),   {}};
    for (const wire::HintCount& held : reply.hints)
        status.hints.push_back({to_hex(held.node_id), held.hints});
    status.lost = reply.lost;
    status.scrub_age_ms = reply.scrub_age_ms;
    status.scrub_interval_ms = reply.scrub_interval_ms;
    return status;
}

Result<DrainStatus> to_status(const Result<wire::DrainReply>& reply) {
    if (!reply) return std::unexpected(reply.error());
    return DrainStatus{reply->drained, reply->requests, reply->idle_ms, reply->hints};
}

std::vector<PartitionLoss> to_losses(const std::vector<wire::LostPartition>& partitions) {
    std::vector<PartitionLoss> losses;
    for (const wire::LostPartition& lost : partitions)
        losses.push_back({lost.partition, lost.since_ms});
    return losses;
}

}  // namespace

Result<UpkeepStatus> Admin::upkeep_at(const std::string& address, bool pairs) {
    wire::RepairRequest request{pairs, 0};
    std::optional<UpkeepStatus> status;
    for (;;) {
        const auto reply = Upkeep::ask<wire::RepairReply>(*this, address, request);
        if (!reply) return std::unexpected(reply.error());
        if (!status) status = to_status(*reply);
        for (const wire::PairStatus& pair : reply->pairs)
            status->pairs.push_back({pair.partition, to_hex(pair.node_id), pair.compared,
                                     pair.age_ms, pair.differences});
        if (reply->next <= request.partition) return std::move(*status);
        request.partition = static_cast<std::uint16_t>(reply->next);
    }
}

Result<BackgroundPace> Admin::throttle_at(const std::string& address, std::uint64_t rate) {
    const auto reply =
        Upkeep::ask<wire::ThrottleReply>(*this, address, wire::ThrottleRequest{rate});
    if (!reply) return std::unexpected(reply.error());
    return to_pace(reply->pace);
}

Result<void> Admin::limit_moves_at(const std::string& address, std::uint64_t rate) {
    const auto reply =
        Upkeep::ask<wire::LimitMovesReply>(*this, address, wire::LimitMovesRequest{rate});
    if (!reply) return std::unexpected(reply.error());
    return {};
}

Result<void> Admin::limit_all_moves_at(const std::string& address, std::uint64_t rate) {
    const auto reply =
        Upkeep::ask<wire::LimitMovesReply>(*this, address, wire::LimitMovesRequest{rate, true});
    if (!reply) return std::unexpected(reply.error());
    return {};
}

Result<std::uint64_t> Admin::flush_hints_at(const std::string& address) {
    const auto reply = Upkeep::ask<wire::FlushReply>(*this, address, wire::FlushRequest{});
    if (!reply) return std::unexpected(reply.error());
    return reply->hints;
}

Result<DrainStatus> Admin::set_drained_at(const std::string& address, bool drained) {
    const auto step = drained ? wire::DrainStep::begin : wire::DrainStep::end;
    return to_status(Upkeep::ask<wire::DrainReply>(*this, address, wire::DrainRequest{step}));
}

Result<DrainStatus> Admin::drain_status_at(const std::string& address) {
    return to_status(Upkeep::ask<wire::DrainReply>(*this, address, wire::DrainRequest{}));
}

Result<PurgeStatus> Admin::purge_at(const std::string& address, bool now, std::uint64_t number) {
    wire::GcRequest request{now, number, {}};
    PurgeStatus status;
    for (;;) {
        auto page = Upkeep::ask<wire::GcReply>(*this, address, request);
        if (!page) return std::unexpected(page.error());
        status.fence = page->fence;
        status.records += page->records;
        status.due += page->due;
        status.needed = std::max(status.needed, page->needed);
        status.reduced = page->reduced;
        if (request.first.empty()) status.next_ms = page->next_ms;
        for (const wire::GcWait& wait : page->waits)
            status.waits.push_back({wait.reason, to_hex(wait.node_id), wait.number});
        // The fence number may have risen since, and all pages have to use the same one.
        if (request.number == 0) request.number = page->fence;
        request.now = false;
        if (page->next <= request.first) return status;
        request.first = std::move(page->next);
    }
}

Result<ScrubSlice> Admin::scrub_at(const std::string& address, ScrubPlace& place) {
    wire::ScrubRequest request{
        static_cast<std::uint16_t>(place.partition), {}, place.next, place.files};
    if (place.files && place.next.empty()) {
        // An older daemon would ignore the flag and read a partition.
        const auto hello = hello_at(address);
        if (!hello) return std::unexpected(hello.error());
        if (std::ranges::count(hello->features, "lost") == 0)
            return std::unexpected(Error{Code::unknown_op, "it cannot scrub its files", address});
    }
    if (!place.hints_for.empty() && !from_hex(place.hints_for, request.hint_for))
        return fail(Code::bad_request, "'" + place.hints_for + "' is not the id of a node");
    auto reply = Upkeep::ask<wire::ScrubReply>(*this, address, std::move(request));
    if (!reply) return std::unexpected(reply.error());
    place.next = std::move(reply->next);
    return ScrubSlice{reply->records,   reply->octets,  reply->damaged,
                      reply->oldest_ms, reply->rest_ms, place.next.empty()};
}

Result<LossReport> Admin::losses_at(const std::string& address) {
    wire::LostRequest request;
    LossReport report;
    for (;;) {
        auto page = Upkeep::ask<wire::LostReply>(*this, address, request);
        if (!page) return std::unexpected(page.error());
        report.partitions = to_losses(page->partitions);
        report.keys.insert(report.keys.end(), page->keys.begin(), page->keys.end());
        if (page->next <= request.first) return report;
        request.first = std::move(page->next);
    }
}

Result<std::vector<PartitionLoss>> Admin::accept_losses_at(
    const std::string& address, const std::vector<PartitionLoss>& losses) {
    wire::AcceptLossRequest request;
    for (const PartitionLoss& loss : losses) {
        if (!std::in_range<std::uint16_t>(loss.partition))
            return fail(Code::bad_request,
                        "there is no partition " + std::to_string(loss.partition));
        request.partitions.push_back({static_cast<std::uint16_t>(loss.partition), loss.since_ms});
    }
    const auto reply = Upkeep::ask<wire::AcceptLossReply>(*this, address, std::move(request));
    if (!reply) return std::unexpected(reply.error());
    return to_losses(reply->partitions);
}

Result<std::optional<TreeCheck>> Admin::check_tree_at(const std::string& address,
                                                      unsigned partition) {
    const auto reply = Upkeep::ask<wire::CheckReply>(
        *this, address, wire::CheckRequest{static_cast<std::uint16_t>(partition)});
    if (!reply) return std::unexpected(reply.error());
    if (!reply->done) return std::nullopt;
    return TreeCheck{reply->right, reply->records};
}

Result<bool> Admin::build_tree_at(const std::string& address, unsigned partition, bool anew) {
    const auto reply = Upkeep::ask<wire::TreeNodesReply>(
        *this, address, wire::TreeRequest{static_cast<std::uint16_t>(partition), 0, {0}, 0, anew});
    if (!reply) return std::unexpected(reply.error());
    return reply->complete;
}

}  // namespace dynamo
