// Estimates how many keys and bytes partitions hold, without reading all of them.
//
// Positions are digests, so keys are spread evenly over a partition. The distance that the first
// page of a listing covers therefore gives the total number. A page that reaches the end of the
// partition has the exact number.
#include <algorithm>
#include <bit>
#include <cmath>
#include <map>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "libdynamo/base/hash.h"
#include "libdynamo/base/numbers.h"
#include "libdynamo/client/parts.h"

namespace dynamo {
namespace {

/// Number of partitions that are counted at a time: their pages are in memory together.
constexpr std::size_t at_once = 64;
/// The largest page of a daemon.
constexpr std::uint32_t rows_asked = 1000;

/// So many partitions give the average size within a few percent, unless a few values dominate it.
constexpr unsigned partitions_sampled = 32;
/// What a version adds to a row and its value: its dot, clock, time and call.
constexpr std::size_t version_bytes = 56;

struct Counted {
    double keys = 0;
    bool exact = true;
};

/// Returns the part of the partition before the row, from 0 to 1.
double part_before(BytesView row, unsigned partitions) {
    const std::uint64_t position = big_endian_at(row, 0);
    return std::ldexp(static_cast<double>(position << std::countr_zero(partitions)), -64);
}

Counted count_of(const wire::KeysReply& page, unsigned partitions) {
    const auto keys = static_cast<double>(
        std::ranges::count_if(page.rows, [](const wire::KeyRow& row) { return row.values > 0; }));
    if (page.next.size() < position_bytes) return {keys, true};
    const double part = part_before(page.next, partitions);
    return {part > 0 ? keys / part : keys, false};
}

PartitionSize size_of(const wire::KeysReply& page, unsigned partitions) {
    PartitionSize size;
    for (const wire::KeyRow& row : page.rows) {
        size.records += 1;
        size.bytes += static_cast<double>(row.row.size() + row.bytes +
                                          std::max(row.values, 1U) * version_bytes);
    }
    const double part = page.next.size() < position_bytes ? 1 : part_before(page.next, partitions);
    return part > 0 ? PartitionSize{size.records / part, size.bytes / part} : size;
}

using Asked = std::pair<std::string, wire::ClientRequest>;

/// Returns requests to all owners of these partitions, except those that did not answer before:
/// each of them would cost a timeout.
std::vector<Asked> requests_for(std::span<const unsigned> partitions, const Routes& routes,
                                const std::set<std::string>& silent) {
    std::vector<Asked> requests;
    for (const unsigned number : partitions) {
        const auto partition = static_cast<std::uint16_t>(number);
        for (const NodeId& owner : routes.serving(partition)) {
            // A node that was removed as lost stays in this list until the change has ended.
            const Member* const member = routes.find(owner);
            if (!member || routes.is_lost(owner) || silent.contains(member->client_address))
                continue;
            requests.emplace_back(
                member->client_address,
                wire::KeysRequest{.partition = partition, .limit = rows_asked, .allow_lost = true});
        }
    }
    return requests;
}

/// The new owner of a moving partition may have only a part of it.
bool has_copy(const Routes& routes, std::uint16_t partition, const std::string& address) {
    return routes.stable(partition) ||
           std::ranges::any_of(routes.lists(partition).front().owners, [&](const NodeId& owner) {
               const Member* const member = routes.find(owner);
               return member && member->client_address == address;
           });
}

}  // namespace

Result<KeyCount> Admin::count_keys(const std::vector<unsigned>& partitions) {
    auto& parts = *client_.parts();
    if (const auto learned = parts.learn_ring(); !learned) return std::unexpected(learned.error());
    const Routes& routes = parts.ring_routes;
    if (std::ranges::any_of(partitions, [&](unsigned p) { return p >= routes.partitions(); }))
        return fail(Code::bad_request, "the ring has no such partition");
    std::set<std::string> silent;
    KeyCount count;
    double keys = 0;
    for (std::size_t first = 0; first < partitions.size(); first += at_once) {
        const auto some = std::span(partitions)
                              .subspan(first)
                              .first(std::min(at_once, partitions.size() - first));
        const auto requests = requests_for(some, routes, silent);
        auto answers = parts.ask_all(requests);
        std::map<std::uint16_t, Counted> most;
        for (std::size_t i = 0; i < answers.size(); ++i) {
            const auto page = reply_as<wire::KeysReply>(std::move(answers[i]));
            if (page) {
                Counted& known = most[std::get<wire::KeysRequest>(requests[i].second).partition];
                const Counted counted = count_of(*page, routes.partitions());
                if (known.keys <= counted.keys) known = counted;
            } else if (page.error().code == Code::unreachable ||
                       page.error().code == Code::timed_out) {
                silent.insert(requests[i].first);
            }
        }
        for (const auto& [partition, counted] : most) {
            keys += counted.keys;
            count.exact = count.exact && counted.exact;
        }
        count.unheld += static_cast<unsigned>(some.size() - most.size());
    }
    count.keys = static_cast<std::uint64_t>(std::llround(keys));
    return count;
}

Result<PartitionSize> Admin::partition_size(const std::vector<std::string>& silent) {
    auto& parts = *client_.parts();
    if (const auto learned = parts.learn_ring(); !learned) return std::unexpected(learned.error());
    const unsigned partitions = parts.ring_routes.partitions();
    std::set<std::string> skipped(silent.begin(), silent.end());
    PartitionSize sum;
    unsigned sampled = 0;
    // One page at a time, so that no node reads for long while requests wait.
    for (unsigned partition = 0; partition < std::min(partitions, partitions_sampled);
         ++partition) {
        for (const auto& [address, request] :
             requests_for({&partition, 1}, parts.ring_routes, skipped)) {
            if (!has_copy(parts.ring_routes, static_cast<std::uint16_t>(partition), address))
                continue;
            const auto page = reply_as<wire::KeysReply>(parts.ask(request, address));
            if (!page) {
                if (page.error().code != Code::busy) skipped.insert(address);
                continue;
            }
            const PartitionSize size = size_of(*page, partitions);
            sum = {sum.records + size.records, sum.bytes + size.bytes};
            ++sampled;
            break;
        }
    }
    if (sampled == 0) return fail(Code::unreachable, "no owner lists its keys; see dyn-ring check");
    return PartitionSize{sum.records / sampled, sum.bytes / sampled};
}

}  // namespace dynamo
