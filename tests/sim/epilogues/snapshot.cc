// An owner returns to an image of its disk that is too young for the fence number to expose it.
#include <algorithm>
#include <utility>
#include <variant>

#include "daemon/node/local/local_store.h"
#include "daemon/node/local/lost_registers.h"
#include "tests/sim/describe.h"
#include "tests/sim/epilogues/epilogue.h"

namespace dynamo::sim {

void Epilogue::restore_snapshot() {
    const Bytes key = consistent_key("deleted");
    const unsigned restored = any_owner(key);
    insist(any_owner(key), wire::PutRequest{.key = key, .value = "old"});
    world_.run_for(std::chrono::seconds(1));
    Disk::Image image = cluster_.process(restored).disk().committed_image();
    insist(any_owner(key), wire::DelRequest{.key = key});
    // An owner that forgets one of just enough votes is outside the guarantee, so all have voted.
    const RecordLocation slot = RecordLocation::of(cluster_.routes(), key);
    const Bytes row = register_key(slot.partition, slot.row);
    const auto is_removed = [&] {
        return std::ranges::none_of(cluster_.owners(key), [&](unsigned node) {
            return cluster_.process(node).disk().peek(Table::notes(), row) != nullptr;
        });
    };
    world_.run_for(std::chrono::seconds(90), is_removed);
    if (!is_removed()) return world_.verdict.fail(rule::collected, key, "an owner keeps its row");
    put_back(restored, std::move(image));
    if (world_.setup.purge_every < std::chrono::minutes(1) && random_.chance(0.7))
        restore_during_gc(restored, key);
    world_.run_for(std::chrono::milliseconds(random_.below(5000)));
    world_.marks.hit(Mark::register_restored);
    check_stays_deleted(restored, key);
}

void Epilogue::put_back(unsigned node, Disk::Image image) {
    Process& process = cluster_.process(node);
    process.kill();
    process.disk().restore(std::move(image));
    process.put_back();
    process.start();
}

/// Waits until tombstone GC has removed the key's record, and may go back to just before that.
void Epilogue::restore_during_gc(unsigned node, const Bytes& key) {
    const Instant until = world_.timeline.now() + std::chrono::seconds(60);
    std::optional<Disk::Image> last;
    while (cluster_.stored(node, key) && world_.timeline.now() < until &&
           !world_.verdict.failed()) {
        last = cluster_.process(node).disk().committed_image();
        world_.run_for(world_.setup.purge_every / 2);
    }
    if (last && random_.chance(0.5)) put_back(node, std::move(*last));
}

/// With a bare majority, the restored node is in every quorum.
void Epilogue::check_stays_deleted(unsigned restored, const Bytes& key) {
    std::vector<unsigned> others = cluster_.owners(key);
    std::erase(others, restored);
    // An image that is noticed is dropped, and the node needs all others to vote again.
    Process& process = cluster_.process(restored);
    world_.run_for(std::chrono::seconds(90), [&] {
        return !process.is_doubtful() && !cluster_.has_lost_registers(restored);
    });
    others.resize(random_.chance(0.7) ? others.size() / 2 : 0);
    for (const unsigned node : others) cluster_.process(node).kill();
    const auto got = ask(restored, wire::GetRequest{key});
    for (const unsigned node : others) cluster_.process(node).start();
    const auto is_value = [](const wire::VersionReply& version) { return !version.tombstone; };
    if ((got && std::ranges::any_of(std::get<wire::GetReply>(*got).versions, is_value)) ||
        !value_at(restored, key).empty())
        world_.verdict.fail(rule::returned, key,
                            "the deleted value is back after a restore of " + node_name(restored));
}

}  // namespace dynamo::sim
