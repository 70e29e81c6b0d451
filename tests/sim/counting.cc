#include "tests/sim/counting.h"

#include <algorithm>
#include <charconv>

#include "libdynamo/version/counter.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo::sim {
namespace {

/// Numbers of requests that no other client has.
constexpr std::uint64_t first_number = std::uint64_t{1} << 41;

constexpr std::uint64_t delete_id = first_number + 10'000;
constexpr std::uint64_t dumps_and_loads = 12;

bool loses_copies(const Setup& setup) {
    constexpr Fault faults[] = {Fault::lose_shard,    Fault::roll_back, Fault::damage,
                                Fault::dead_for_good, Fault::stranger,  Fault::bad_page,
                                Fault::short_log,     Fault::corner};
    return std::ranges::any_of(faults, [&](Fault fault) { return setup.has(fault); }) ||
           ((setup.has(Fault::power) || setup.has(Fault::ambush)) &&
            setup.durability != Durability::sync);
}

}  // namespace

void Counting::schedule() {
    const Setup& setup = world_.setup;
    if (setup.additions == 0 || setup.last_write_wins || loses_copies(setup)) return;
    cluster_.watch([this](unsigned, const wire::Reply& reply) { hear(reply); });
    const auto at_some_time = [&](std::uint64_t number, auto act) {
        Random random = world_.chance.at(Stream::counting, number);
        const auto at = static_cast<std::int64_t>(
            random.below(static_cast<std::uint64_t>(setup.chaos.count())));
        world_.timeline.after(Duration(at), [act, random] { act(random); });
    };
    for (std::uint64_t number = 0; number < setup.additions; ++number)
        at_some_time(number, [this, number](Random random) { add(number, random); });
    if (setup.counter_resets)
        at_some_time(delete_id, [this](Random random) {
            is_deleting_ = true;
            counting_.clear();
            acknowledged_ = 0;
            ask(delete_id, random, wire::DelRequest{.key = Bytes(counter_key)});
        });
    for (std::uint64_t id = delete_id + 1; setup.counter_loads && id <= delete_id + dumps_and_loads;
         ++id)
        at_some_time(id, [this, id](Random random) { dump_or_load(id, random); });
}

void Counting::ask(std::uint64_t id, Random& random, wire::ClientRequest request) {
    const auto node = static_cast<unsigned>(random.below(cluster_.size()));
    cluster_.ask(first_session + world_.setup.sessions, node,
                 {id, std::chrono::seconds(2), {}, std::move(request)});
}

void Counting::add(std::uint64_t number, Random random) {
    ++sent_;
    if (!is_deleting_) counting_.insert(first_number + number);
    ask(first_number + number, random, wire::AddRequest{.key = Bytes(counter_key)});
}

void Counting::dump_or_load(std::uint64_t id, Random random) {
    const Bytes key(counter_key);
    if (dumps_.empty() || random.chance(0.3)) return ask(id, random, wire::StateRequest{key});
    const Bytes& dump = dumps_[random.below(dumps_.size())];
    ask(id, random, wire::MergeRequest{key, dump});
}

void Counting::hear(const wire::Reply& reply) {
    if (std::holds_alternative<wire::AddReply>(reply.body))
        acknowledged_ += counting_.erase(reply.id);
    const auto* state = std::get_if<wire::StateReply>(&reply.body);
    if (state && reply.id > delete_id && reply.id <= delete_id + dumps_and_loads &&
        !state->state.empty())
        dumps_.push_back(state->state);
    const auto* deleted = std::get_if<wire::DelReply>(&reply.body);
    if (!deleted || reply.id != delete_id) return;
    is_deleting_ = false;
    const auto context =
        wire::decode_context(deleted->context, cluster_.id(), position_of(counter_key));
    if (!context || !deleted->existed) return;
    // Each addition has one dot, and so has the delete.
    std::uint64_t dots = 0;
    for (const Clock::Entry& entry : context->seen.entries())
        if (entry.actor != base_actor(entry.actor.node))
            dots += entry.interval.last - entry.interval.first + 1;
    deleted_ = dots - 1;
}

void Counting::check(const Scene& scene) {
    if (sent_ == 0) return;
    // A dump from long before all subtotals were compacted.
    if (!dumps_.empty())
        (void)cluster_.ask_and_wait(scene.owners(Bytes(counter_key)).front(),
                                    wire::MergeRequest{Bytes(counter_key), dumps_.front()},
                                    std::chrono::seconds(5));
    const std::vector<unsigned> owners = scene.owners(Bytes(counter_key));
    const auto answer = cluster_.ask_and_wait(
        owners.front(),
        wire::GetRequest{Bytes(counter_key), static_cast<std::uint32_t>(owners.size())},
        std::chrono::seconds(5));
    const auto* got = answer ? std::get_if<wire::GetReply>(&*answer) : nullptr;
    std::uint64_t total = 0;
    if (got)
        for (const wire::VersionReply& version : got->versions)
            std::from_chars(version.value.data(), version.value.data() + version.value.size(),
                            total);
    const std::string counted = std::to_string(total) + " is counted of " +
                                std::to_string(acknowledged_) + " acknowledged and " +
                                std::to_string(sent_) + " sent additions, " +
                                std::to_string(deleted_) + " of them deleted";
    if (!got) return world_.verdict.fail(rule::counted, Bytes(counter_key), "the get fails");
    const auto values = std::ranges::count(got->versions, false, &wire::VersionReply::tombstone);
    if (values > 1 || total < acknowledged_ || total + deleted_ > sent_)
        return world_.verdict.fail(rule::counted, Bytes(counter_key), counted);
    if (acknowledged_ > 0) world_.marks.hit(Mark::additions_counted, acknowledged_);
}

}  // namespace dynamo::sim
