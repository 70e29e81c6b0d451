// The saves of a process, as daemon/shell/node_files.cc does them: beside the turns, part by part.
#include <utility>

#include "daemon/node/round.h"
#include "daemon/node/shards/shard_parts.h"
#include "libdynamo/base/numbers.h"
#include "libdynamo/wire/state_codec.h"
#include "tests/sim/process.h"

namespace dynamo::sim {

/// Lists what carry_out() does, in its order, to be done later.
class Process::SaveParts final : public SaveIo {
  public:
    explicit SaveParts(Process& process) : process_(process) {}

    Result<void> sync_shards(bool /*secures_notes*/) override {
        for (unsigned shard = 0; shard < process_.loops_; ++shard) {
            const std::uint64_t commit = process_.disk_.last_commit(shard);
            if (process_.shards_->shards()[shard]->synced() >= commit) continue;
            parts.emplace_back([&process = process_, shard, commit] {
                if (process.disk_.sync(shard, commit) || has_bug(Bug::failed_sync_forgotten))
                    return;
                process.world_.marks.hit(Mark::sync_failed);
                process.die_of("a sync failed");
            });
        }
        return {};
    }

    Result<void> save_ring(const RingState& ring) override {
        parts.emplace_back([&process = process_, ring, commits = process_.last_commits()] {
            if (!process.has_synced(commits, 0))
                process.world_.verdict.fail(
                    rule::durable, {},
                    process.options_.self.name + " saves a ring before the data that it names");
            if (process.world_.trace.wordy())
                process.world_.say(process.options_.self.name + " saves ring " +
                                   std::to_string(ring.head().number));
            process.ring_ = wire::encode(ring);
            process.around_.saved_ring(process.index_, ring);
        });
        return {};
    }

    Result<void> save_vote(const wire::Ballots& vote) override {
        parts.emplace_back([&process = process_, vote] { process.vote_ = vote; });
        return {};
    }

    std::deque<std::function<void()>> parts;

  private:
    Process& process_;
};

std::vector<std::uint64_t> Process::last_commits() const {
    std::vector<std::uint64_t> commits(loops_);
    for (unsigned shard = 0; shard < loops_; ++shard) commits[shard] = disk_.last_commit(shard);
    return commits;
}

bool Process::has_synced(const std::vector<std::uint64_t>& commits, unsigned first_shard) const {
    for (unsigned shard = first_shard; shard < commits.size(); ++shard)
        if (shards_->shards()[shard]->synced() < commits[shard]) return false;
    return true;
}

void Process::check_notes(Seal seal) {
    const Fence& fence = node_->shards().front()->runtime.fence;
    if (fence.highest() == fence.number())
        before_rise_.clear();
    else if (before_rise_.empty())
        before_rise_ = last_commits();
    const Bytes* const noted = disk_.peek(Table::notes(), fence_row);
    const bool has_risen = noted != nullptr && number_at(*noted, 0) == fence.highest();
    // The first shard has the notes in its own log.
    if ((seal == Seal::now && !has_synced(last_commits(), 1)) ||
        (has_risen && !has_synced(before_rise_, 1)))
        world_.verdict.fail(rule::durable, {},
                            options_.self.name + " commits its notes before a shard is synced");
}

void Process::begin_save(const Save& save) {
    constexpr unsigned max_saves_at_once = 1000;
    const Instant began = world_.timeline.now();
    saves_at_once_ = std::exchange(last_save_, began) == began ? saves_at_once_ + 1 : 1;
    if (saves_at_once_ > max_saves_at_once)
        world_.verdict.fail(rule::rests, {}, options_.self.name + " saves again without a pause");
    SaveParts list(*this);
    (void)carry_out(save, list);
    // A daemon that creates a cluster at its start waits for this save before it serves.
    if (ring_.empty() && node_->ring()) {
        for (const auto& part : list.parts) part();
        has_saved_ = true;
        return;
    }
    std::optional<std::size_t> crashes_with;
    if (armed_ == Boundary::in_save && (save.ring || save.vote || save.secures_notes))
        crashes_with = world_.chance.at(Stream::save, index_, turns_).below(list.parts.size() + 1);
    // The round that has begun it is not over yet.
    world_.timeline.after(Duration(0),
                          [this, parts = std::move(list.parts), crashes_with, run = runs_] {
                              if (run == runs_ && node_) go_on_saving(parts, crashes_with);
                          });
}

void Process::go_on_saving(std::deque<std::function<void()>> parts,
                           std::optional<std::size_t> crashes_with) {
    if (crashes_with == parts.size() && armed_ == Boundary::in_save) {
        world_.marks.hit(Mark::crash_in_save);
        return crash(Boundary::in_save);
    }
    if (parts.empty()) {
        has_saved_ = true;
        return wake(world_.timeline.now());
    }
    world_.timeline.after(next_sync_time() + disk_writes_.write_all(world_.timeline.now()),
                          [this, parts = std::move(parts), crashes_with, run = runs_]() mutable {
                              if (run != runs_ || !node_) return;
                              parts.front()();
                              parts.pop_front();
                              if (node_) go_on_saving(std::move(parts), crashes_with);
                          });
}

}  // namespace dynamo::sim
