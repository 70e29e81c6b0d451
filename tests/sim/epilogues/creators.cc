// Callers without resends create one key, each through another owner. Their calls have no ids, so a
// coordinator that tries again knows its own value only by its ballot.
#include <memory>
#include <string>
#include <variant>

#include "tests/sim/describe.h"
#include "tests/sim/epilogues/epilogue.h"

namespace dynamo::sim {
namespace {

constexpr unsigned created_keys = 100;
/// Numbers of requests that no other client has.
constexpr std::uint64_t first_creation = std::uint64_t{1} << 44;
// In round trips. With these, about one key in a thousand has a value that is displaced in the view
// of its coordinator, and then completed by another one.
constexpr std::int64_t creators_begin_within = 12;
constexpr std::int64_t max_link_stall = 20;
constexpr std::int64_t links_stall_for = 60;

Duration drawn_below(Random& random, Duration limit) {
    return Duration(
        static_cast<Duration::rep>(random.below(static_cast<std::uint64_t>(limit.count()))));
}

}  // namespace

void Epilogue::create_at_once() {
    const auto answers = std::make_shared<Answers>();
    cluster_.watch([answers](unsigned, const wire::Reply& reply) {
        if (reply.id >= first_creation) answers->emplace(reply.id, reply.body);
    });
    for (unsigned number = 0; number < created_keys && !world_.verdict.failed(); ++number) {
        answers->clear();
        contend_for(consistent_key("created" + std::to_string(number)), *answers);
    }
    world_.marks.hit(Mark::created_at_once);
}

void Epilogue::stall_link(unsigned from, unsigned to, Duration round_trip) {
    for (Duration at = drawn_below(random_, 2 * round_trip); at < links_stall_for * round_trip;) {
        const Duration lasts = drawn_below(random_, max_link_stall * round_trip);
        const Instant until = world_.timeline.now() + at + lasts;
        world_.timeline.after(at, [&network = cluster_.network(), from, to, until] {
            network.clog(from, to, until);
        });
        at += lasts + drawn_below(random_, round_trip);
    }
}

void Epilogue::contend_for(const Bytes& key, const Answers& answers) {
    const std::vector<unsigned> owners = cluster_.owners(key);
    const std::uint64_t first_id = first_creation + (random_.bits() >> 24);
    const unsigned client = first_session + world_.setup.sessions + 1;
    const Duration round_trip = world_.setup.network.most + world_.setup.commit_most;
    for (const unsigned node : owners) {
        const wire::Request request{
            first_id + node,
            std::chrono::seconds(8),
            {},
            wire::PutRequest{.key = key, .value = node_name(node), .if_absent = true}};
        world_.timeline.after(
            drawn_below(random_, creators_begin_within * round_trip),
            [&cluster = cluster_, client, node, request] { cluster.ask(client, node, request); });
        for (const unsigned other : owners)
            if (other != node) stall_link(node, other, round_trip);
    }
    world_.run_for(std::chrono::seconds(12), [&] { return answers.size() >= owners.size(); });
    const Bytes winner = value_at(any_owner(key), key);
    for (const unsigned node : owners) {
        const auto answer = answers.find(first_id + node);
        if (answer == answers.end()) continue;
        const auto* const error = std::get_if<wire::ErrorReply>(&answer->second);
        const bool has_won = winner == node_name(node);
        if (has_won && error != nullptr && error->applied == "no")
            world_.verdict.fail(rule::told, key,
                                "the key has the value of " + winner +
                                    ", whose caller has heard: " + error->message);
        if (!has_won && error == nullptr)
            world_.verdict.fail(rule::winner, key, "a caller has succeeded beside " + winner);
    }
}

}  // namespace dynamo::sim
