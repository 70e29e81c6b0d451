// What a process does with several shards, as daemon/shell/loop.cc and shard_loop.cc do.
#include <utility>

#include "daemon/node/round.h"
#include "daemon/node/shards/shard_parts.h"
#include "tests/sim/process.h"

namespace dynamo::sim {

/// No crash may leave shards that seem not to belong together.
bool Process::open_shards() {
    const auto partitions = static_cast<std::uint16_t>(world_.setup.partitions);
    shards_.emplace(disk_.divide(loops_, partitions));
    if (loops_ == 1) return true;
    const auto opened = disk_.unharmed([&] {
        auto fit = shards_->open(partitions);
        if (!fit || shards_->is_divided_into(loops_)) return fit;
        return shards_->divide_into(loops_, partitions);
    });
    if (!opened)
        world_.verdict.fail(rule::lost, {}, options_.self.name + ": " + opened.error().message);
    return opened.has_value();
}

void Process::route(Part part, std::function<void()> handle) {
    if (loops_ == 1) return handle();
    routed_[part].push_back(std::move(handle));
}

bool Process::step_shards() {
    auto routed = std::exchange(routed_, {});
    const auto rest = routed.extract(Part{});
    const std::uint64_t run = runs_;
    const auto is_over = [&] { return !node_ || run != runs_ || world_.verdict.failed(); };
    for (const auto& [part, messages] : routed) {
        world_.marks.hit(Mark::shard_stepped);
        for (const auto& handle : messages) handle();
        if (!is_over()) begin_waiting(*part);
        settle(part);
        if (is_over()) return false;
    }
    if (const auto failure = std::exchange(shard_failure_, std::nullopt)) {
        node_->commit_failed(*failure);
        settle();
        if (is_over()) return false;
    }
    if (rest)
        for (const auto& handle : rest.mapped()) handle();
    if (is_over()) return false;
    return rest || routed.empty() || has_due_messages(*node_) || node_->wake_at() <= now().instant;
}

Outbox& Process::outbox_of(Part part) {
    return part ? node_->shard(*part).runtime.outbox : node_->outbox();
}

/// The seals are written by the commit itself, which takes time even if nothing else was stored.
bool Process::has_changes(Part part) {
    return part ? shards_->shards()[*part]->has_changes() : disk_.has_changes() || seals();
}

bool Process::seals() { return loops_ > 1 && node_->outbox().has_node_notes; }

Boundary Process::crash_in(Part part) {
    if (armed_ == Boundary::between_shards) return !part && seals() ? armed_ : Boundary::none;
    if (armed_ == Boundary::in_save) return Boundary::none;
    const Outbox& said = outbox_of(part);
    const bool speaks = !crash_must_store_ && (!said.clients.empty() || !said.peers.empty());
    return has_changes(part) || (speaks && armed_ > Boundary::before_ring) ? armed_
                                                                           : Boundary::none;
}

}  // namespace dynamo::sim
