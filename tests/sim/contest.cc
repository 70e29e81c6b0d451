#include "tests/sim/contest.h"

#include <algorithm>
#include <array>

#include "daemon/node/registers/voter.h"
#include "libdynamo/version/context.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo::sim {
namespace {

/// Numbers of requests that no other client has.
constexpr std::uint64_t first_deed = std::uint64_t{1} << 42;
constexpr std::uint64_t contestants = 3;
constexpr std::uint64_t contested_keys = 2;

std::string why(const std::optional<wire::ClientReply>& answer) {
    const auto* error = answer ? std::get_if<wire::ErrorReply>(&*answer) : nullptr;
    return error ? error->message : "no answer";
}

}  // namespace

void Contest::schedule() {
    const Setup& setup = world_.setup;
    if (setup.contests == 0 || setup.breaks_promises()) return;
    cluster_.watch([this](unsigned, const wire::Reply& reply) { hear(reply); });
    for (std::uint64_t number = 0; number < setup.contests; ++number) {
        Random random = world_.chance.at(Stream::contest, number);
        const auto at = static_cast<std::int64_t>(
            random.below(static_cast<std::uint64_t>(setup.chaos.count())));
        world_.timeline.after(Duration(at), [this, number, random] { act(number, random); });
    }
}

void Contest::act(std::uint64_t number, Random random) {
    Deed& deed = deeds_[first_deed + number];
    deed.number = number;
    deed.key = Bytes(lock_prefix) + std::to_string(random.below(contested_keys));
    deed.began = world_.timeline.now();
    deed.value = "c" + std::to_string(number);
    constexpr std::array<Kind, 8> kinds = {Kind::get,  Kind::get,  Kind::create, Kind::create,
                                           Kind::swap, Kind::swap, Kind::put,    Kind::remove};
    deed.kind = kinds[random.below(kinds.size())];
    const Memory& memory = memories_[{number % contestants, deed.key}];
    // Most contexts are old by then, which must be noticed.
    wire::PutRequest put{.key = deed.key, .value = deed.value};
    wire::ClientRequest request = wire::GetRequest{deed.key};
    if (deed.kind == Kind::swap && memory.token.empty()) deed.kind = Kind::get;
    if (deed.kind == Kind::swap) {
        put.mode = PutMode::context;
        put.context = memory.token;
        deed.seen = memory.round;
        deed.replaces = memory.live;
    }
    put.if_absent = deed.kind == Kind::create;
    if (deed.kind == Kind::remove)
        request = wire::DelRequest{.key = deed.key};
    else if (deed.kind != Kind::get)
        request = std::move(put);
    const auto node = static_cast<unsigned>(random.below(cluster_.size()));
    cluster_.ask(first_session + world_.setup.sessions + 1, node,
                 {first_deed + number, std::chrono::seconds(2), {}, std::move(request)});
}

bool Contest::change(unsigned node, bool deletes) {
    const std::uint64_t number = deeds_.size();
    const Deed& deed = deeds_[first_deed + number] = {.kind = deletes ? Kind::remove : Kind::put,
                                                      .number = number,
                                                      .key = Bytes(lock_prefix) + "0",
                                                      .began = world_.timeline.now(),
                                                      .value = "c" + std::to_string(number)};
    wire::ClientRequest request = wire::PutRequest{.key = deed.key, .value = deed.value};
    if (deletes) request = wire::DelRequest{.key = deed.key};
    const auto answer = cluster_.ask_and_wait(node, request, std::chrono::seconds(10));
    if (answer) hear({first_deed + number, 0, *answer});
    return deed.told == Told::yes;
}

std::uint64_t Contest::round_of(const Bytes& key, const Bytes& token) const {
    const auto context = wire::decode_context(token, cluster_.id(), position_of(key));
    return context ? context->seen.top(register_actor) : 0;
}

void Contest::hear(const wire::Reply& reply) {
    const auto at = deeds_.find(reply.id);
    if (at == deeds_.end() || at->second.told != Told::nothing) return;
    Deed& deed = at->second;
    deed.ended = world_.timeline.now();
    if (const auto* error = std::get_if<wire::ErrorReply>(&reply.body)) {
        if (error->applied == "no") deed.told = Told::no;
        if (error->code == static_cast<std::uint16_t>(Code::conflict) ||
            error->code == static_cast<std::uint16_t>(Code::exists))
            world_.marks.hit(Mark::contest_lost);
        return;
    }
    deed.told = Told::yes;
    Bytes token;
    if (const auto* got = std::get_if<wire::GetReply>(&reply.body)) {
        token = got->context;
        deed.live = !got->versions.empty() && !got->versions.front().tombstone;
        deed.value = deed.live ? got->versions.front().value : Bytes{};
    } else if (const auto* put = std::get_if<wire::PutReply>(&reply.body)) {
        token = put->context;
        deed.live = true;
        world_.marks.hit(Mark::contest_won);
    } else if (const auto* del = std::get_if<wire::DelReply>(&reply.body)) {
        token = del->context;
        if (!del->existed) deed.kind = Kind::get;
    }
    deed.round = round_of(deed.key, token);
    memories_[{deed.number % contestants, deed.key}] = {token, deed.round, deed.live};
}

// ----------------------------------------------------------------------------------- the judgement

void Contest::read_all(const Scene& scene) {
    for (std::uint64_t key = 0; key < contested_keys; ++key) {
        for (const unsigned node : scene.alive) {
            if (!cluster_.routes().is_member(cluster_.process(node).id())) continue;
            Deed& last = deeds_[first_deed + deeds_.size() + world_.setup.contests];
            last.key = Bytes(lock_prefix) + std::to_string(key);
            last.began = world_.timeline.now();
            const auto answer =
                cluster_.ask_and_wait(node, wire::GetRequest{last.key}, std::chrono::seconds(10));
            const auto* got = answer ? std::get_if<wire::GetReply>(&*answer) : nullptr;
            if (!got)
                return world_.verdict.fail(rule::winner, last.key,
                                           "a get fails at the end: " + why(answer));
            last.ended = world_.timeline.now();
            last.told = Told::yes;
            last.live = !got->versions.empty() && !got->versions.front().tombstone;
            last.value = last.live ? got->versions.front().value : Bytes{};
            last.round = round_of(last.key, got->context);
        }
    }
}

void Contest::check(const Scene& scene) {
    if (deeds_.empty()) return;
    read_all(scene);
    // What a lost partition had promised is lost with it.
    std::erase_if(deeds_, [&](const auto& entry) {
        return world_.ever_lost.contains(cluster_.partition_of_key(entry.second.key));
    });
    for (const auto& [number, deed] : deeds_) {
        if (deed.told != Told::yes) continue;
        check_value(deed);
        check_winner(deed);
        for (const auto& [other, before] : deeds_)
            if (before.told == Told::yes && before.key == deed.key && before.ended < deed.began)
                compare(before, deed);
    }
    if (!world_.verdict.failed() && scene.alive.size() == cluster_.size()) check_collected(scene);
}

void Contest::check_collected(const Scene& scene) {
    std::map<Bytes, bool> has_value;
    for (const auto& [number, deed] : deeds_) has_value[deed.key] = deed.live;
    for (const auto& [key, is_live] : has_value)
        if (!is_live) await_removal(scene, key);
    // Tombstone GC then races with the sweeper. Wrong clocks are not healed, and a dispute among
    // them delays an expiry by up to hours.
    if (world_.setup.purge_every < std::chrono::minutes(1) && !world_.setup.has(Fault::clock))
        check_expiry(scene);
}

void Contest::check_expiry(const Scene& scene) {
    const Bytes key = Bytes(lock_prefix) + "expiring";
    // By then no voter checks any more whether the value is published.
    constexpr std::uint64_t ttl_ms = 8000;
    const auto answer = cluster_.ask_and_wait(
        scene.owners(key).front(), wire::TimedPutRequest{{.key = key, .value = "v"}, ttl_ms},
        std::chrono::seconds(10));
    if (!answer || std::holds_alternative<wire::ErrorReply>(*answer))
        return world_.verdict.fail(rule::winner, key, "a put fails at the end: " + why(answer));
    await_removal(scene, key);
}

void Contest::await_removal(const Scene& scene, const Bytes& key) {
    const RecordLocation slot = RecordLocation::of(cluster_.routes(), key);
    const Bytes row = register_key(slot.partition, slot.row);
    const std::vector<unsigned> owners = scene.owners(key);
    const auto is_gone = [&] {
        return std::ranges::none_of(owners, [&](unsigned node) {
            return cluster_.process(node).disk().peek(Table::notes(), row) != nullptr;
        });
    };
    if (is_gone()) return;
    world_.run_for(std::chrono::seconds(90), is_gone);
    if (!is_gone()) world_.verdict.fail(rule::collected, key, "an owner keeps its row");
}

bool Contest::may_be_removed(const Deed& before, const Deed& after) const {
    return std::ranges::any_of(deeds_, [&](const auto& entry) {
        const Deed& deed = entry.second;
        if (deed.key != after.key || !deed.may_remove() || deed.began > after.ended) return false;
        return deed.told == Told::nothing || deed.round > before.round;
    });
}

void Contest::compare(const Deed& before, const Deed& after) const {
    if (after.kind != Kind::get) {
        if (after.round <= before.round) fail(before, after, "the later change has an older round");
    } else if (after.live) {
        if (after.round < before.round) fail(before, after, "the later answer is older");
    } else if (before.live && !may_be_removed(before, after)) {
        fail(before, after, "the value has gone, and nobody has deleted it");
    }
}

/// A change that depended on what its client had seen must have replaced just that.
void Contest::check_winner(const Deed& winner) const {
    if (winner.kind != Kind::swap && winner.kind != Kind::create) return;
    const Deed* last = nullptr;
    for (const auto& [number, deed] : deeds_)
        if (deed.key == winner.key && deed.writes() && deed.round < winner.round &&
            (!last || last->round < deed.round))
            last = &deed;
    if (!last) return;
    // An absent key may have come and gone meanwhile: it is absent again.
    if (winner.replaces && last->round > winner.seen)
        fail(*last, winner, "both changes replaced the same value");
    if (!winner.replaces && last->live && !may_be_removed(*last, winner))
        fail(*last, winner, "the key was created although it had a value");
}

void Contest::check_value(const Deed& shown) const {
    if (shown.kind != Kind::get || !shown.live) return;
    const auto writer = std::ranges::find_if(deeds_, [&](const auto& entry) {
        const Deed& deed = entry.second;
        return deed.kind != Kind::get && deed.key == shown.key && deed.value == shown.value;
    });
    if (writer == deeds_.end()) return fail(shown, shown, "nobody has written this value");
    if (writer->second.told == Told::no)
        fail(writer->second, shown, "the writer was told that it was not written");
}

std::string Contest::show(const Deed& deed) {
    constexpr std::array<std::string_view, 5> names = {"get", "create", "swap", "put", "delete"};
    return std::string(names[static_cast<std::size_t>(deed.kind)]) + " " +
           std::to_string(deed.number) + " (\"" + deed.value + "\", round " +
           std::to_string(deed.round) + ", context " + std::to_string(deed.seen) + ")";
}

void Contest::fail(const Deed& one, const Deed& other, const std::string& what) const {
    world_.verdict.fail(rule::winner, other.key, show(one) + ", then " + show(other) + ": " + what);
}

}  // namespace dynamo::sim
