// Calls begin an hour in the future, because their client or all nodes have a fast clock. Once the
// clocks are right, resends of new calls succeed, and none of those calls is applied again. That
// also holds if a single fast node freezes right after its clock was corrected.
#include <string>

#include "tests/sim/epilogues/epilogue.h"

namespace dynamo::sim {
namespace {

using std::chrono::seconds;

constexpr WallMs fast_by_ms = 3'600'000;
/// One round of gossip, and the way of its messages.
constexpr std::chrono::milliseconds correction_spreads_in{1200};

wire::PutRequest put(const Bytes& key) { return {.key = key, .value = "v", .overwrite = true}; }

}  // namespace

void Epilogue::set_clocks_right() {
    const Bytes removed = consistent_key("removed");
    const Bytes sum = consistent_key("sum");
    const Bytes ordinary = Bytes(unledgered_prefix) + name_;
    std::uint64_t calls = random_.bits() >> 16;
    const auto begin = [&](WallMs ahead_ms) {
        calls += 1 + (random_.bits() >> 24);
        return wire::Attempt{.call = calls, .began_ms = time_at(any_owner(sum)) + ahead_ms};
    };
    // Both begin() and any_owner() draw random numbers, so they are not arguments of one call.
    const auto send = [&](const Bytes& key, const wire::ClientRequest& request,
                          const wire::Attempt& attempt) {
        return send_attempt(any_owner(key), request, attempt);
    };
    // Fast nodes would end the values that other parts of the run still follow.
    const bool may_move_clocks = world_.setup.ttl_percent == 0 && world_.setup.callers == 0;
    const bool are_nodes_fast = may_move_clocks && random_.chance(0.5);
    const auto move_clocks = [&](WallMs by_ms) {
        for (unsigned node = 0; node < cluster_.size() && are_nodes_fast; ++node)
            cluster_.process(node).jump_clock(by_ms);
        // Gossip has to bring each node the clock of every other one.
        world_.run_for(seconds(10 + 10 * cluster_.size()));
    };

    move_clocks(fast_by_ms);
    const WallMs ahead_ms = are_nodes_fast ? 0 : fast_by_ms;
    const Instant first_sent = world_.timeline.now();
    wire::Attempt early = begin(ahead_ms);
    const bool is_added = send(sum, wire::AddRequest{sum}, early);
    for (const Bytes& key : {removed, ordinary, ordinary}) send(key, put(key), begin(ahead_ms));
    send(removed, wire::DelRequest{removed}, begin(ahead_ms));
    move_clocks(-fast_by_ms);

    // These writes make the keys forget the calls from the future.
    for (int writes = 0; writes < 2; ++writes) {
        send(sum, wire::AddRequest{sum, 0}, begin(0));
        send(ordinary, put(ordinary), begin(0));
        world_.run_for(seconds(16));
    }
    early.age_ms = in_milliseconds(world_.timeline.now() - first_sent);
    send(sum, wire::AddRequest{sum}, early);
    if (is_added && value_at(any_owner(sum), sum) != "1")
        return world_.verdict.fail(rule::counted, sum, "a call from the future is applied twice");
    for (const Bytes& key : {removed, sum, ordinary}) {
        wire::Attempt resend = begin(0);
        resend.age_ms = 1;
        if (!send(key, put(key), resend) && last_error_.contains("to tell whether"))
            return world_.verdict.fail(rule::served, key,
                                       "a resend fails with right clocks: " + last_error_);
    }
    world_.marks.hit(Mark::resent_after_fast_clock);
    if (may_move_clocks) freeze_after_correction();
}

void Epilogue::freeze_after_correction() {
    const Bytes key = consistent_key("frozen");
    const std::vector<unsigned> owners = cluster_.owners(key);
    if (owners.size() < 3) return;
    Process& fast = cluster_.process(owners[0]);
    const unsigned asked = owners[1 + random_.below(owners.size() - 1)];
    const auto begin = [&](WallMs ahead_ms) {
        const std::uint64_t call = 1 + (random_.bits() >> 16);
        return wire::Attempt{.call = call, .began_ms = time_at(asked) + ahead_ms};
    };

    fast.jump_clock(fast_by_ms);
    world_.run_for(seconds(10 + 10 * cluster_.size()));
    send_attempt(asked, put(key), begin(fast_by_ms));
    send_attempt(asked, wire::DelRequest{key}, begin(fast_by_ms));
    world_.run_for(seconds(20));
    fast.jump_clock(-fast_by_ms);
    // This is too short for regular gossip to be sure to reach each member.
    world_.run_for(correction_spreads_in);
    fast.pause(true);
    wire::Attempt resend = begin(0);
    resend.age_ms = 1;
    if (!send_attempt(asked, put(key), resend) && last_error_.contains("to tell whether"))
        world_.verdict.fail(rule::served, key,
                            "a resend fails while a corrected node is frozen: " + last_error_);
    fast.pause(false);
}

}  // namespace dynamo::sim
