#include "tests/sim/forger.h"

#include <algorithm>

#include "libdynamo/version/context.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo::sim {
namespace {

constexpr Duration answer_time = std::chrono::seconds(2);

/// The clock with writes that follow the last one of each actor.
Clock invented(const Clock& real, std::uint64_t ahead) {
    Clock clock = real;
    for (const Clock::Entry& entry : real.entries())
        clock.add(entry.actor, {real.top(entry.actor) + 1, real.top(entry.actor) + ahead});
    return clock;
}

}  // namespace

unsigned Forger::owner(unsigned place) const {
    const auto owners = cluster_.owners(Bytes(forged_key));
    return owners[place % owners.size()];
}

wire::GetReply Forger::read(std::uint32_t r) {
    const auto reply =
        cluster_.ask_and_wait(owner(0), wire::GetRequest{Bytes(forged_key), r}, answer_time);
    const auto* got = reply ? std::get_if<wire::GetReply>(&*reply) : nullptr;
    return got ? *got : wire::GetReply{};
}

/// Honest, and blind: nothing may supersede it but a context that has seen it.
void Forger::write(unsigned place) {
    const Bytes value = "honest" + std::to_string(++written_);
    const auto reply = cluster_.ask_and_wait(
        owner(place),
        wire::PutRequest{.key = Bytes(forged_key), .value = value, .mode = PutMode::blind, .w = 1},
        answer_time);
    if (reply && std::holds_alternative<wire::PutReply>(*reply)) acknowledged_.insert(value);
}

void Forger::invent(const Attack& attack) {
    const Position position = position_of(forged_key);
    const auto token = wire::decode_context(read(0).context, cluster_.id(), position);
    if (!token) return;
    const Clock clock = invented(token->seen, attack.ahead);
    wire::ClientRequest request =
        wire::PutRequest{.key = Bytes(forged_key),
                         .value = "forged",
                         .mode = PutMode::context,
                         .context = wire::encode(Context{cluster_.id(), position, clock, {}}),
                         .w = 1};
    if (attack.merges) {
        Object object;
        const Actor nobody{NodeId::from(Bytes(16, 'f')), ++written_};
        add_version(object, clock, {{nobody, 1}, false, 1, "forged"});
        request =
            wire::MergeRequest{.key = Bytes(forged_key), .state = wire::encode(object), .w = 1};
    }
    (void)cluster_.ask_and_wait(owner(attack.through), std::move(request), answer_time);
    world_.marks.hit(Mark::context_invented);
}

void Forger::isolate(unsigned node, bool on) {
    for (unsigned other = 0; other < cluster_.size(); ++other) {
        if (other == node) continue;
        if (on) {
            cluster_.network().cut(node, other);
            cluster_.network().cut(other, node);
        } else {
            cluster_.network().heal(node, other);
            cluster_.network().heal(other, node);
        }
    }
}

void Forger::make_suspected(unsigned place, unsigned through) {
    Network& network = cluster_.network();
    const Duration timeout = NodeOptions{}.replica_timeout;
    network.cut(owner(through), owner(place));
    write(through);
    world_.run_for(timeout + timeout / 16);
    network.heal(owner(through), owner(place));
    network.slow_down(owner(through), owner(place), timeout / 4, world_.timeline.now() + timeout);
}

void Forger::expect_all_shown() {
    std::set<Bytes> missing;
    const auto is_whole = [&] {
        missing = acknowledged_;
        for (const wire::VersionReply& version : read(world_.setup.copies).versions)
            missing.erase(version.value);
        return missing.empty();
    };
    for (int seconds = 0; seconds < 60 && !is_whole(); ++seconds)
        world_.run_for(std::chrono::seconds(1));
    if (!missing.empty())
        world_.verdict.fail(rule::lost, Bytes(forged_key),
                            "an invented context hides " + *missing.begin() +
                                ", which was written after it, and " +
                                std::to_string(missing.size() - 1) + " more");
}

void Forger::strike(const Attack& attack) {
    const auto owners = static_cast<unsigned>(cluster_.owners(Bytes(forged_key)).size());
    // A coordinator does not wait for members that it holds for unreachable (claims.h), so those
    // that the last attack cut off have to be heard first.
    world_.run_for(answer_time);
    // Each owner has an actor whose next writes can be named.
    for (unsigned place = 0; place < owners; ++place) write(place);
    if (attack.cut_off) isolate(owner(*attack.cut_off), true);
    if (attack.unheard) {
        cluster_.network().cut(owner(*attack.unheard), owner(attack.through));
        // The answer to this write is missed.
        write(attack.through);
        world_.run_for(answer_time);
    }
    if (attack.suspected) make_suspected(*attack.suspected, attack.through);
    invent(attack);
    // What there was by then may be superseded.
    acknowledged_.clear();
    for (unsigned place = 1; place <= owners; ++place) write(attack.through + place);
    if (attack.cut_off) isolate(owner(*attack.cut_off), false);
    if (attack.unheard) cluster_.network().heal(owner(*attack.unheard), owner(attack.through));
    expect_all_shown();
    // A client that has read them all can still put one value in their place.
    const auto all = read(world_.setup.copies);
    (void)cluster_.ask_and_wait(owner(0),
                                wire::PutRequest{.key = Bytes(forged_key),
                                                 .value = "merged",
                                                 .mode = PutMode::context,
                                                 .context = all.context},
                                answer_time);
}

void Forger::strike_at_random() {
    Random random = world_.chance.at(Stream::forger);
    for (int round = 0; round < 4 && !world_.verdict.failed(); ++round) {
        Attack attack;
        attack.through = static_cast<unsigned>(random.below(world_.setup.copies));
        attack.merges = random.chance(0.3);
        attack.ahead = 1 + random.below(3);
        if (random.chance(0.5)) {
            // Who cannot be told of it can only notice writes that it has certainly not made.
            attack.ahead = 1000;
            attack.cut_off = attack.through + 1;
        }
        strike(attack);
    }
}

}  // namespace dynamo::sim
