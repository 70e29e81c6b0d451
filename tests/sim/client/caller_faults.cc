#include "tests/sim/client/caller_faults.h"

#include <utility>

namespace dynamo::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::int64_t hour_ms = 3'600'000;
/// So long may calls fail after a node has become mute.
constexpr Duration until_noticed = seconds(2);

Duration up_to(Duration bound, Random& random) {
    return Duration(
        static_cast<Duration::rep>(random.below(static_cast<std::uint64_t>(bound.count()))));
}

}  // namespace

void plan_caller_strikes(const Setup& setup, std::vector<Strike>& plan) {
    std::vector<Fault> on;
    for (auto at = static_cast<std::size_t>(Fault::hold); at < fault_count; ++at)
        if (setup.faults[at]) on.push_back(static_cast<Fault>(at));
    for (unsigned count = 0; count < setup.caller_strikes && !on.empty(); ++count) {
        Random random = Chance(setup.seed).at(Stream::callers, count);
        Strike strike{.number = static_cast<unsigned>(plan.size()),
                      .fault = on[random.below(on.size())],
                      .at = up_to(setup.chaos, random),
                      .lasts = milliseconds(50) + up_to(seconds(6), random),
                      .node = static_cast<unsigned>(random.below(setup.nodes)),
                      .detail = random.bits()};
        if (setup.one_fault || strike.fault >= Fault::skew) {
            const Duration share = setup.chaos / setup.caller_strikes;
            strike.at =
                share * count +
                (strike.fault == Fault::new_machines ? Duration{0} : up_to(share / 8, random));
            strike.lasts =
                strike.fault == Fault::mute ? share : milliseconds(50) + up_to(share / 2, random);
        }
        plan.push_back(strike);
    }
}

void CallerFaults::later(Duration wait, std::function<void()> event) {
    world_.timeline.after(wait, [this, event = std::move(event)] {
        if (!is_over_) event();
    });
}

void CallerFaults::strike(const Strike& strike) {
    Process& process = cluster_.process(strike.node);
    switch (strike.fault) {
        case Fault::hold:
            return hold(strike);
        case Fault::mute:
            return mute(strike);
        case Fault::slow_link: {
            const auto other = static_cast<unsigned>(strike.detail % (cluster_.size() + 2));
            return cluster_.network().slow_down(
                other < cluster_.size() ? other : first_host + other % 2, strike.node,
                milliseconds((strike.detail >> 16) % 1500), world_.timeline.now() + strike.lasts);
        }
        case Fault::reset:
            return reset(strike);
        case Fault::crash:
            // Between a commit and its messages, or right after them.
            process.arm(static_cast<Boundary>(3 + strike.detail % 3), strike.lasts, true);
            return later(milliseconds(500), [&process] { process.arm(Boundary::none, {}); });
        case Fault::freeze:
            process.pause(true);
            return later(strike.lasts, [&process] { process.pause(false); });
        case Fault::skew:
            return skew(strike);
        case Fault::new_machines:
            return renew_machines();
        default:
            return;
    }
}

void CallerFaults::hold(const Strike& strike) {
    std::vector<unsigned> ends;
    for (unsigned node = 0; node < cluster_.size(); ++node) ends.push_back(node);
    for (unsigned host = 0; host < cluster_.hosts().size(); ++host)
        ends.push_back(first_host + host);
    const auto side = [&](std::size_t at) {
        return ends[at] == strike.node || (strike.detail >> at % 64 & 1) != 0;
    };
    // The links heal one after the other. Those between nodes may have been reset.
    Random random(strike.detail);
    const bool loses = random.chance(0.5);
    for (std::size_t from = 0; from < ends.size(); ++from)
        for (std::size_t to = 0; to < ends.size(); ++to) {
            if (side(from) == side(to)) continue;
            const Duration lasts = strike.lasts + up_to(seconds(1), random);
            if (loses && std::max(from, to) < cluster_.size())
                cut(ends[from], ends[to], lasts);
            else
                cluster_.network().clog(ends[from], ends[to], world_.timeline.now() + lasts);
        }
}

void CallerFaults::cut(unsigned from, unsigned to, Duration lasts) {
    cluster_.network().cut(from, to);
    later(lasts, [this, from, to] { cluster_.network().heal(from, to); });
}

void CallerFaults::mute(const Strike& strike) {
    const Instant now = world_.timeline.now();
    world_.may_fail.emplace_back(now, now + until_noticed);
    for (unsigned other = 0; other < cluster_.size(); ++other)
        if (other != strike.node) cut(strike.node, other, strike.lasts);
}

/// Requests or their answers are on their way for a moment, so that the reset meets some.
void CallerFaults::reset(const Strike& strike) {
    constexpr Duration moment = milliseconds(150);
    const bool holds_requests = (strike.detail & 1) != 0;
    const Instant until = world_.timeline.now() + moment + milliseconds((strike.detail >> 8) % 500);
    for (unsigned host = first_host; host < first_host + cluster_.hosts().size(); ++host)
        cluster_.network().clog(holds_requests ? host : strike.node,
                                holds_requests ? strike.node : host, until);
    later(moment, [this, node = strike.node] {
        for (const Cluster::HostEnd& host : cluster_.hosts()) host.reset(node);
    });
}

void CallerFaults::skew(const Strike& strike) {
    Process& wrong = cluster_.process(strike.node);
    cluster_.process((strike.node + 1) % world_.setup.nodes).kill();
    wrong.kill();
    wrong.jump_clock((strike.detail & 1) != 0 ? hour_ms : -hour_ms);
    wrong.start();
}

void CallerFaults::renew_machines() {
    const auto jump = [this](std::int64_t ms) {
        for (unsigned node = 0; node < cluster_.size(); ++node)
            cluster_.process(node).jump_clock(ms);
    };
    jump(hour_ms);
    later(seconds(8), [jump] { jump(-hour_ms); });
    later(seconds(12), [this] { changes_.replace(0, {0, 1, 2}, Random(0)); });
}

}  // namespace dynamo::sim
