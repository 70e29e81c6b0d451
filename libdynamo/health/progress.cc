#include "libdynamo/health/progress.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "libdynamo/os/cluster_clock.h"
#include "libdynamo/text/phrases.h"

namespace dynamo {
namespace {

struct HealthFields {
    IncomingByNode incoming;
};
struct ProgressFields {
    std::uint64_t done_bytes = 0;
    std::uint64_t total_bytes = 0;
};

/// The owners of one partition in the newest list, as indexes into RingView::nodes.
struct NewOwners {
    std::vector<unsigned> complete;  ///< they have got their copy in this change
    std::vector<unsigned> filling;
};

/// Returns the owners that are in no list with data, and have not completed their copy.
std::vector<unsigned> filling_owners(const ClusterHealth& survey, unsigned partition) {
    const RingView& ring = survey.ring;
    const auto lists = survey.lists.find(partition);
    const auto moving =
        std::ranges::lower_bound(ring.moving, partition, {}, &MovingPartition::partition);
    std::vector<unsigned> filling;
    if (lists == survey.lists.end() || moving == ring.moving.end()) return filling;
    for (const unsigned owner : ring.owners[partition])
        if (std::ranges::count(moving->waiting, ring.nodes[owner].name) > 0 &&
            std::ranges::count(lists->second.front().owners, ring.nodes[owner].id) == 0)
            filling.push_back(owner);
    return filling;
}

/// `before`: the ring before the last change. An earlier change may still be under way too.
NewOwners new_owners(const ClusterHealth& survey, const RingView& before, unsigned partition) {
    NewOwners owners{.complete = {}, .filling = filling_owners(survey, partition)};
    const std::vector<std::string> oldest = survey.lists_of(partition).front().owners;
    for (const unsigned owner : survey.ring.owners[partition]) {
        const std::string& id = survey.ring.nodes[owner].id;
        const bool had_copy = std::ranges::count(oldest, id) > 0 &&
                              std::ranges::any_of(before.owners.at(partition), [&](unsigned old) {
                                  return before.nodes[old].id == id;
                              });
        if (!had_copy && std::ranges::count(owners.filling, owner) == 0)
            owners.complete.push_back(owner);
    }
    return owners;
}

using CopySizes = std::vector<std::optional<PartitionSize>>;

/// Returns the sizes that these nodes tell. `asked`: by partition, indexes into the members and
/// then the leaving nodes.
CopySizes sizes_at(Admin& admin, const ClusterHealth& survey,
                   std::vector<std::vector<unsigned>> asked) {
    RingView view;
    view.owners = std::move(asked);
    std::vector<bool> can_tell;
    for (const auto* nodes : {&survey.members, &survey.leaving})
        for (const MemberReport& node : *nodes) {
            view.nodes.push_back(node.node);
            can_tell.push_back(node.answers() && node.status->ring >= survey.ring.number);
        }
    for (std::vector<unsigned>& nodes : view.owners)
        std::erase_if(nodes, [&](unsigned node) { return !can_tell[node]; });
    return admin.partition_sizes(view);
}

/// Returns the size of a complete copy, for each partition with a new owner.
CopySizes complete_sizes(Admin& admin, const ClusterHealth& survey,
                         const std::vector<NewOwners>& owners) {
    std::map<std::string, unsigned> index_by_id;
    for (const auto* nodes : {&survey.ring.nodes, &survey.ring.leaving})
        for (const NodeInfo& node : *nodes)
            index_by_id.emplace(node.id, static_cast<unsigned>(index_by_id.size()));
    std::vector<std::vector<unsigned>> asked(owners.size());
    for (unsigned partition = 0; partition < owners.size(); ++partition) {
        if (owners[partition].complete.empty() && owners[partition].filling.empty()) continue;
        const std::vector<QuorumList> lists = survey.lists_of(partition);
        for (const std::string& id : lists.front().owners)
            if (const auto index = index_by_id.find(id); index != index_by_id.end())
                asked[partition].push_back(index->second);
    }
    return sizes_at(admin, survey, std::move(asked));
}

/// Returns what has arrived: first at the first filling owner of each partition, and so on.
std::vector<CopySizes> partial_sizes(Admin& admin, const ClusterHealth& survey,
                                     const std::vector<NewOwners>& owners) {
    std::vector<std::vector<std::vector<unsigned>>> asked;
    for (std::size_t partition = 0; partition < owners.size(); ++partition)
        for (std::size_t rank = 0; rank < owners[partition].filling.size(); ++rank) {
            if (rank == asked.size()) asked.emplace_back(owners.size());
            asked[rank][partition] = {owners[partition].filling[rank]};
        }
    std::vector<CopySizes> sizes;
    sizes.reserve(asked.size());
    for (auto& of_rank : asked) sizes.push_back(sizes_at(admin, survey, std::move(of_rank)));
    return sizes;
}

void add_registers_and_rate(IncomingBytes& incoming, Admin::Stats stats) {
    incoming.done += static_cast<std::uint64_t>(stats["moves.registers.done_bytes"]);
    incoming.left += static_cast<std::uint64_t>(stats["moves.registers.left_bytes"]);
    // A release before 0.18 has only the rate of all that it moves.
    const bool has_meter = stats.contains("moves.incoming.rate");
    const double rate = stats[has_meter ? "moves.incoming.rate" : "moves.rate"];
    // A limit that was just set holds from now on.
    const double limit = stats["moves.limit"];
    incoming.rate = static_cast<std::uint64_t>(limit > 0 ? std::min(rate, limit) : rate);
}

bool may_be_blocked(const ClusterHealth& survey) {
    return std::ranges::any_of(survey.members, [&](const MemberReport& member) {
        constexpr std::uint64_t paused = 1024;
        // A member is taken out so that nothing waits for it.
        if (!member.answers()) return !survey.ring.is_out(member.node.id);
        return member.status->writes_refused ||
               (member.work.fixed_rate > 0 && member.work.fixed_rate <= paused) ||
               member.work.move_limit == paused;
    });
}

/// The nodes receive side by side, so the slowest one decides.
std::optional<std::int64_t> time_left_ms(const IncomingByNode& incoming, std::uint64_t all_left) {
    std::optional<std::int64_t> longest;
    for (const auto& [id, node] : incoming) {
        // The copies of a node that is done differ from the others' by the writes under way.
        constexpr std::uint64_t negligible_part = 100;
        if (node.left == 0 || (node.rate == 0 && node.left < all_left / negligible_part)) continue;
        if (node.rate == 0) return std::nullopt;
        longest =
            std::max(longest.value_or(0), static_cast<std::int64_t>(node.left * 1000 / node.rate));
    }
    return longest;
}

}  // namespace

IncomingByNode ask_incoming_bytes(Admin& admin, const ClusterHealth& survey,
                                  const std::map<std::string, Admin::Stats>& stats) {
    const RingView& ring = survey.ring;
    const RingEpoch* const change = ring.last_change();
    if (ring.moving.empty() || change == nullptr || !survey.only_seed.empty()) return {};
    const auto before = admin.ring_version(change->number - 1);
    if (!before) return {};
    std::vector<NewOwners> owners;
    owners.reserve(ring.owners.size());
    for (unsigned partition = 0; partition < ring.owners.size(); ++partition)
        owners.push_back(new_owners(survey, *before, partition));
    const CopySizes complete = complete_sizes(admin, survey, owners);
    const auto average = average_size(complete);
    if (!average) return {};
    const std::vector<CopySizes> partial = partial_sizes(admin, survey, owners);

    IncomingByNode incoming;
    for (std::size_t partition = 0; partition < owners.size(); ++partition) {
        const auto size = static_cast<std::uint64_t>(complete[partition].value_or(*average).bytes);
        for (const unsigned owner : owners[partition].complete)
            incoming[ring.nodes[owner].id].done += size;
        for (std::size_t rank = 0; rank < owners[partition].filling.size(); ++rank) {
            const double has = partial[rank][partition].value_or(PartitionSize{}).bytes;
            const std::uint64_t arrived = std::min(size, static_cast<std::uint64_t>(has));
            IncomingBytes& node = incoming[ring.nodes[owners[partition].filling[rank]].id];
            node.done += arrived;
            node.left += size - arrived;
        }
    }
    for (auto& [id, node] : incoming)
        if (const auto told = stats.find(id); told != stats.end())
            add_registers_and_rate(node, told->second);
    return incoming;
}

void note_incoming_bytes(ClusterHealth& survey, IncomingByNode incoming) {
    survey.extension.edit<HealthFields>().incoming = std::move(incoming);
}

std::uint64_t ClusterHealth::Progress::done_bytes() const {
    return extension.get<ProgressFields>().done_bytes;
}

std::uint64_t ClusterHealth::Progress::total_bytes() const {
    return extension.get<ProgressFields>().total_bytes;
}

unsigned ClusterHealth::Progress::percent() const {
    constexpr std::uint64_t all = 100;
    if (done >= total) return all;
    if (total_bytes() == 0) return static_cast<unsigned>(all * done / total);
    // A copy with all its bytes is still compared with another owner.
    return static_cast<unsigned>(std::min(all - 1, all * done_bytes() / total_bytes()));
}

std::optional<ClusterHealth::Progress> ClusterHealth::progress(std::int64_t now_ms) const {
    const RingEpoch* const change = ring.last_change();
    if (ring.moving.empty() || change == nullptr) return std::nullopt;
    unsigned left = 0;
    for (const MovingPartition& one : ring.moving)
        left += static_cast<unsigned>(filling_owners(*this, one.partition).size());
    const unsigned total = std::max(left, change->moves);
    if (total == 0) return std::nullopt;
    Progress made{.done = total - left, .total = total, .left_ms = {}};

    const IncomingByNode& incoming = extension.get<HealthFields>().incoming;
    auto& bytes = made.extension.edit<ProgressFields>();
    for (const auto& [id, node] : incoming) {
        bytes.done_bytes += node.done;
        bytes.total_bytes += node.done + node.left;
    }
    if (left == 0 || may_be_blocked(*this)) return made;
    const std::int64_t elapsed_ms = now_ms - change->wall_ms;
    if (bytes.total_bytes > 0)
        made.left_ms = time_left_ms(incoming, bytes.total_bytes - bytes.done_bytes);
    else if (made.done > 0 && elapsed_ms > 0)
        made.left_ms = elapsed_ms * left / made.done;
    return made;
}

std::string ClusterHealth::progress_text() const {
    const auto made = progress(cluster_now_ms());
    if (!made) return "";
    std::string text = concat(made->done, " of ", made->total, " copies have moved");
    if (made->total_bytes() > 0)
        text += concat(", and ", bytes_text(made->done_bytes()), " of ",
                       bytes_text(made->total_bytes()));
    text += concat(" (", made->percent(), "%)");
    if (const std::optional<std::int64_t> left_ms = made->left_ms)
        text += concat(", about ", age_text(std::max<std::int64_t>(*left_ms, 1000)), " left");
    return text;
}

}  // namespace dynamo
