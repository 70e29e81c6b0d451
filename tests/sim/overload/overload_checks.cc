#include "tests/sim/overload/overload_checks.h"

#include <algorithm>
#include <cmath>

namespace dynamo::sim {
namespace {

/// Of the capacity.
constexpr double min_goodput = 0.8;
/// Goodput and latency count from so long after a burst has begun, when the queues have filled.
constexpr Duration burst_onset = std::chrono::seconds(1);
/// Receiving the requests of a burst excuses at most this share of a processor.
constexpr double max_receiving_share = 0.5;
/// Of all failures.
constexpr double max_in_doubt = 0.01;
constexpr Duration max_p99_in_burst = load_timeout / 2;
constexpr Duration max_p99_beside_slow_owner = std::chrono::milliseconds(100);
constexpr Duration max_recovery = std::chrono::seconds(2);
/// Bytes between nodes for each successful write, to those without a limit.
constexpr double max_bytes_factor = 1.5;
constexpr Duration max_queue = load_timeout;
/// Nobody waits for a slow owner, so its queue may be longer.
constexpr Duration max_queue_of_slow_owner = 3 * load_timeout;

class LoadChecks {
  public:
    LoadChecks(World& world, const LoadRecord& record)
        : world_(world),
          record_(record),
          whole_{record.phases.front().from, record.phases.back().to} {}

    void check() {
        using Shape = OverloadSetup::Shape;
        const Shape shape = record_.setup.shape;
        if (shape == Shape::burst) check_burst(record_.phases[1]);
        if (shape == Shape::slow_owner) check_slow_owner();
        if (shape == Shape::slow_syncs || shape == Shape::hints)
            check_no_failure(rule::no_overload, "with slow syncs", whole_);
        if (record_.setup.small_client) {
            const Figures small = figures_of(record_.small_clients, whole_.from.at, whole_.to.at);
            require(small.failed() == 0, rule::fair, "the small client: " + describe(small));
        }
        if (shape == Shape::burst) check_suspicions(whole_);
        // Until the first answers, no node can know that the others are slow.
        if (shape == Shape::slow_syncs) check_suspicions(record_.phases.back());
        const LongestQueue& queue = record_.longest_queue;
        if (queue.wait > Duration{0})
            require(
                queue.wait <= (shape == Shape::slow_owner ? max_queue_of_slow_owner : max_queue),
                rule::bounded,
                queue.name + " was " + std::to_string(in_milliseconds(queue.wait)) + " ms behind");
    }

  private:
    void check_burst(const LoadPhase& burst) {
        check_no_failure(rule::no_overload, "before the burst", calm_before(burst));
        const Figures steady =
            figures_of(record_.clients, burst.from.at + burst_onset, burst.to.at);
        const double needed = min_goodput * record_.setup.capacity * (1 - receiving_share(burst));
        require(steady.goodput >= needed, rule::goodput,
                "a goodput of " + std::to_string(std::lround(needed)) +
                    "/s is needed in the burst: " + describe(steady));
        check_no_failure(rule::recovers, "after the burst",
                         {{burst.to.at + max_recovery}, whole_.to});
        const Figures all = figures(whole_);
        if (all.refused > 0) world_.marks.hit(Mark::burst_refused);
        // A released client tries every node until its deadline, so an attempt is often open then.
        if (record_.setup.released) return;
        require(
            static_cast<double>(all.in_doubt) <= max_in_doubt * static_cast<double>(all.failed()),
            rule::refusals, "all requests: " + describe(all));
        require(steady.p99 <= max_p99_in_burst, rule::prompt, "the burst: " + describe(steady));
        if (record_.setup.requests != OverloadSetup::Requests::get) check_bytes();
    }

    /// A request that is still open when the burst begins belongs to the burst.
    [[nodiscard]] LoadPhase calm_before(const LoadPhase& burst) const {
        return {whole_.from, {burst.from.at - load_timeout / 4}};
    }

    /// Even a refusal takes some of the processor.
    [[nodiscard]] double receiving_share(const LoadPhase& phase) const {
        if (record_.setup.limit != OverloadSetup::Limit::processor) return 0;
        const auto receiving = phase.to.receiving_work - phase.from.receiving_work;
        const auto all = phase.to.processor_work - phase.from.processor_work;
        return std::min(max_receiving_share,
                        static_cast<double>(receiving) / static_cast<double>(all));
    }

    void check_slow_owner() {
        check_no_failure(rule::no_overload, "with a slow owner", whole_);
        const Figures all = figures(whole_);
        require(all.p99 <= max_p99_beside_slow_owner, rule::undelayed,
                "beside a slow owner, p99 is " + std::to_string(in_milliseconds(all.p99)) + " ms");
    }

    void check_bytes() {
        const auto per_success = [this](const LoadPhase& phase) {
            return (phase.to.link_bytes - phase.from.link_bytes) /
                   std::max<std::uint64_t>(figures(phase).succeeded, 1);
        };
        const std::uint64_t sent = per_success(whole_);
        const std::uint64_t needed = per_success(record_.unlimited);
        require(static_cast<double>(sent) <= max_bytes_factor * static_cast<double>(needed),
                rule::thrifty,
                "nodes sent " + std::to_string(sent) + " bytes for each success, and " +
                    std::to_string(needed) + " without a limit");
    }

    void check_suspicions(const LoadPhase& phase) {
        const std::uint64_t count = phase.to.suspicions - phase.from.suspicions;
        require(count == 0, rule::unsuspected, std::to_string(count) + " suspicions");
    }

    void check_no_failure(const char* broken, const std::string& when, const LoadPhase& phase) {
        const Figures seen = figures(phase);
        require(seen.failed() == 0, broken, when + ": " + describe(seen));
    }

    [[nodiscard]] Figures figures(const LoadPhase& phase) const {
        return figures_of(record_.clients, phase.from.at, phase.to.at);
    }

    void require(bool holds, const char* broken, const std::string& text) {
        if (world_.trace.wordy()) world_.say("overload: " + text + (holds ? "" : "  WRONG"));
        if (!holds) world_.verdict.fail(broken, {}, text);
    }

    World& world_;
    const LoadRecord& record_;
    LoadPhase whole_;
};

}  // namespace

void check_load(World& world, const LoadRecord& record) { LoadChecks(world, record).check(); }

void check_consistent_puts(World& world, Cluster& cluster, const LoadRequests& requests) {
    constexpr std::size_t max_reads = 50;
    for (std::size_t at = 0; at < requests.size() && !world.verdict.failed();
         at += 1 + requests.size() / max_reads) {
        const LoadRequest& put = requests[at];
        if (put.state == LoadRequest::State::in_doubt) continue;
        const auto answer = cluster.ask_and_wait(cluster.owners(put.key).front(),
                                                 wire::GetRequest{put.key}, load_timeout);
        const auto* const got = answer ? std::get_if<wire::GetReply>(&*answer) : nullptr;
        if (got == nullptr)
            return world.verdict.fail(rule::recovers, put.key, "a get fails after the load");
        const bool is_shown =
            std::ranges::count(got->versions, put.value(), &wire::VersionReply::value) > 0;
        if (put.state == LoadRequest::State::succeeded && !is_shown)
            world.verdict.fail(rule::lost, put.key, "a put was acknowledged, and is gone");
        if (put.state == LoadRequest::State::refused && is_shown)
            world.verdict.fail(rule::applied, put.key, "a put was refused, and is stored");
    }
}

}  // namespace dynamo::sim
