#include "daemon/node/answers/gc.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "daemon/node/gc/tombstone_collector.h"
#include "daemon/node/local/local_stores.h"
#include "daemon/node/local/partition_key.h"
#include "daemon/node/runtime/failure_detector.h"
#include "daemon/node/shards/all_shards.h"

namespace dynamo {
namespace {

constexpr std::size_t most_rows = 4096;  ///< per page

/// Where a page begins: two bytes of the partition, then the row.
struct Place {
    std::uint32_t partition = 0;
    Bytes row;

    [[nodiscard]] static Result<Place> from(BytesView octets) {
        if (octets.empty()) return Place{};
        if (octets.size() < partition_bytes)
            return fail(Code::bad_request, "first is not a value that an earlier page returned");
        return Place{partition_in(octets), Bytes(octets.substr(partition_bytes))};
    }
    [[nodiscard]] static Bytes octets(std::uint16_t partition, BytesView row) {
        return partition_key(partition).append(row);
    }
};

Result<void> count_page(const NodeView& node, Place place, std::uint64_t number,
                        wire::GcReply& reply) {
    const LocalStores& stores = node.stores;
    const WallMs now = node.runtime.time();
    while (reply.next.empty()) {
        const auto partition = stores.next_reducible(place.partition);
        if (!partition) return std::unexpected(partition.error());
        if (!*partition) return {};
        if (**partition != place.partition) place = {**partition, {}};
        const auto visit = [&](BytesView row, const Reducible::Entry& entry) {
            if (entry.due > now) return true;
            if (reply.records == most_rows) {
                reply.next = Place::octets(**partition, row);
                return false;
            }
            ++reply.records;
            const std::uint64_t needed = node.fence_keeper.needed(entry.since);
            if (needed <= number) ++reply.due;
            reply.needed = std::max(reply.needed, needed);
            return true;
        };
        const Reducible& reducible = stores.of(**partition).reducible();
        if (auto scanned = reducible.scan(**partition, place.row, {}, visit); !scanned)
            return scanned;
        place = {place.partition + 1, {}};
    }
    return {};
}

/// Collects the reasons, each with its node and number.
class Reasons {
  public:
    explicit Reasons(const NodeView& node)
        : runtime_(node.runtime),
          stores_(node.stores),
          failure_detector_(node.failure_detector),
          fence_keeper_(node.fence_keeper),
          tombstones_(node.tombstones) {}

    /// Adds reasons of this node itself. Other nodes may wait for it although it keeps no
    /// tombstones.
    [[nodiscard]] Result<void> own() {
        if (runtime_.fence.best_copy() == CopyState::out_of_date)
            add("out_of_date");
        else if (!fence_keeper_.settled())
            add("starting");
        if (!runtime_.rebuilding.empty()) add("rebuilding", {}, runtime_.rebuilding.size());
        if (!stores_.hints_counted()) add("uncounted");
        for (const NodeId& owner : stores_.hint_owners())
            add("hints", owner, stores_.hints_held_for(owner));
        const auto strays = fence_keeper_.strays();
        if (!strays) return std::unexpected(strays.error());
        if (*strays > 0) add("strays", {}, *strays);
        return {};
    }

    /// Adds reasons that concern the records kept here.
    void of_records() {
        if (tombstones_.unreadable() > 0) add("damaged", {}, tombstones_.unreadable());
        for (const Member& member : runtime_.routes.members())
            if (member.id != runtime_.self()) of_member(member.id);
        for (const auto& [owner, objection] : tombstones_.objections()) {
            if (objection.refused) add("refuses", owner);
            if (objection.records > 0) add("differs", owner, objection.records);
        }
    }

    [[nodiscard]] std::vector<wire::GcWait> take() { return std::move(waits_); }

  private:
    void add(std::string_view reason, const NodeId& node = {}, std::uint64_t number = 0) {
        waits_.push_back(
            {std::string(reason), node.is_none() ? Bytes() : Bytes(node.bytes()), number});
    }

    void of_member(const NodeId& node) {
        const auto at = fence_keeper_.said().find(node);
        const FenceKeeper::Said said =
            at == fence_keeper_.said().end() ? FenceKeeper::Said{} : at->second;
        const Duration silence(std::max<std::int64_t>(0, failure_detector_.silence_us(node)));
        if (!failure_detector_.healthy(node) || (owes_an_answer(said) && silence > patience()))
            return add("silent", node, in_milliseconds(silence));
        if (!said.answered) return;
        // Differing rings and starts last only a moment, so an older answer says nothing.
        const bool lately = runtime_.now.instant - said.when <= patience();
        if (!said.same_ring && lately) return add("other_ring", node);
        if (!said.settled && lately) return add("starting", node);
        // An answer to an earlier fence number of this node does not count.
        if (said.fence < said.own && said.own == runtime_.fence.number())
            add("behind", node, said.fence);
    }

    [[nodiscard]] Duration patience() const { return 2 * runtime_.options.replica_timeout; }
    [[nodiscard]] bool owes_an_answer(const FenceKeeper::Said& said) const {
        return said.unanswered && runtime_.now.instant - *said.unanswered > patience();
    }

    const NodeRuntime& runtime_;
    const LocalStores& stores_;
    const FailureDetector& failure_detector_;
    const FenceKeeper& fence_keeper_;
    const TombstoneCollector& tombstones_;
    std::vector<wire::GcWait> waits_;
};

}  // namespace

Result<wire::GcReply> answer(const NodeView& node, const wire::GcRequest& request) {
    const NodeRuntime& runtime = node.runtime;
    TombstoneCollector& tombstones = node.tombstones;
    auto place = Place::from(request.first);
    if (!place) return std::unexpected(place.error());
    if (request.now) tombstones.hurry();
    wire::GcReply reply;
    reply.fence = runtime.fence.number();
    reply.reduced = runtime.counters.of("purge.reduced");
    reply.next_ms =
        in_milliseconds(std::max(Duration(0), tombstones.next_step() - runtime.now.instant));
    const std::uint64_t number = request.number == 0 ? reply.fence : request.number;
    if (auto counted = count_page(node, std::move(*place), number, reply); !counted)
        return std::unexpected(counted.error());
    if (!request.first.empty()) return reply;
    Reasons reasons(node);
    if (const auto told = reasons.own(); !told) return std::unexpected(told.error());
    if (reply.records > 0) reasons.of_records();
    reply.waits = reasons.take();
    if (const std::size_t rows = node.shards.registers_to_remove(); rows > 0)
        reply.waits.push_back({"registers", {}, rows});
    return reply;
}

}  // namespace dynamo
