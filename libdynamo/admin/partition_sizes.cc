// Admin::partition_sizes: the records and bytes that nodes count with their Merkle trees.
#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "libdynamo/client/channel/clock.h"
#include "libdynamo/client/parts.h"

namespace dynamo {
namespace {

constexpr Duration max_wait_for_sizes = std::chrono::seconds(1);
/// A node that has just started builds its trees when it is asked.
constexpr Duration between_size_requests = std::chrono::milliseconds(50);
constexpr std::size_t max_partitions_asked = 4096;

/// Shared with the callbacks, because answers may arrive after the call has returned.
struct SizeSurvey {
    struct Owner {
        std::set<std::uint16_t> partitions;  ///< that it has not answered for
        bool is_asked = false;
        bool has_failed = false;
        Instant next_request;
    };
    std::vector<std::optional<PartitionSize>> sizes;
    std::map<std::string, Owner> owners;  ///< by address
    /// After several changes some old owners have only a part, so the largest of all answers
    /// counts.
    std::set<unsigned> moving;

    /// Returns the partitions whose size the owner still has to tell.
    [[nodiscard]] std::vector<std::uint16_t> missing(const Owner& owner) const {
        std::vector<std::uint16_t> wanted;
        for (const std::uint16_t partition : owner.partitions)
            if ((!sizes[partition] || moving.contains(partition)) &&
                wanted.size() < max_partitions_asked)
                wanted.push_back(partition);
        return wanted;
    }

    /// Returns false if the reply does not have the sizes of these partitions.
    [[nodiscard]] bool take(Owner& owner, std::span<const std::uint16_t> asked,
                            const wire::RootsReply& reply) {
        if (!std::ranges::includes(asked, reply.unknown) ||
            reply.records.size() + reply.unknown.size() != asked.size() ||
            reply.bytes.size() != reply.records.size())
            return false;
        std::size_t at = 0;
        for (const std::uint16_t partition : asked) {
            if (std::ranges::binary_search(reply.unknown, partition)) continue;
            const PartitionSize size{static_cast<double>(reply.records[at]),
                                     static_cast<double>(reply.bytes[at])};
            if (!sizes[partition] || sizes[partition]->bytes < size.bytes) sizes[partition] = size;
            owner.partitions.erase(partition);
            ++at;
        }
        return true;
    }
};

/// The new owner of a moving partition may have only a part of it.
std::map<std::string, SizeSurvey::Owner> owners_with_copies(const RingView& ring) {
    std::vector<const MovingPartition*> moving(ring.owners.size());
    for (const MovingPartition& one : ring.moving) moving[one.partition] = &one;
    std::map<std::string, SizeSurvey::Owner> owners;
    for (std::size_t partition = 0; partition < ring.owners.size(); ++partition) {
        const auto add = [&](const NodeInfo& node) {
            owners[node.client_address].partitions.insert(static_cast<std::uint16_t>(partition));
        };
        if (moving[partition] == nullptr) {
            for (const unsigned owner : ring.owners[partition]) add(ring.nodes[owner]);
            continue;
        }
        for (const auto* nodes : {&ring.nodes, &ring.leaving})
            for (const NodeInfo& node : *nodes)
                if (std::ranges::count(moving[partition]->from, node.name) > 0) add(node);
    }
    return owners;
}

}  // namespace

std::optional<PartitionSize> average_size(const std::vector<std::optional<PartitionSize>>& sizes) {
    PartitionSize total;
    double known = 0;
    for (const auto& size : sizes) {
        if (!size) continue;
        total = {total.records + size->records, total.bytes + size->bytes};
        ++known;
    }
    if (known == 0) return std::nullopt;
    return PartitionSize{total.records / known, total.bytes / known};
}

std::vector<std::optional<PartitionSize>> Admin::partition_sizes(
    const RingView& ring, const std::vector<std::string>& silent) {
    auto& parts = *client_.parts();
    const auto survey = std::make_shared<SizeSurvey>();
    survey->sizes.resize(ring.owners.size());
    survey->owners = owners_with_copies(ring);
    for (const MovingPartition& one : ring.moving) survey->moving.insert(one.partition);
    for (const std::string& address : silent) survey->owners.erase(address);

    const Instant until = steady_now() + max_wait_for_sizes;
    while (steady_now() < until) {
        bool is_open = false;
        for (auto& [address, owner] : survey->owners) {
            const auto wanted = survey->missing(owner);
            if (owner.has_failed || wanted.empty()) continue;
            is_open = true;
            if (owner.is_asked || steady_now() < owner.next_request) continue;
            owner.is_asked = true;
            const auto take = [survey, &asked = owner, wanted](Session::Completion completion) {
                const auto reply = reply_as<wire::RootsReply>(std::move(completion));
                asked.is_asked = false;
                asked.has_failed = !reply || !survey->take(asked, wanted, *reply);
                asked.next_request = steady_now() + between_size_requests;
            };
            parts.submit(wire::RootsRequest{wanted}, take, address);
        }
        if (!is_open) break;
        parts.poll(between_size_requests);
    }
    return survey->sizes;
}

}  // namespace dynamo
