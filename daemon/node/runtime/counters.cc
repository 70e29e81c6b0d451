#include "daemon/node/runtime/counters.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <span>
#include <utility>

namespace dynamo {
namespace {

constexpr std::array<std::uint64_t, 12> latency_bounds = {
    250, 500, 1000, 2500, 5000, 10'000, 25'000, 50'000, 100'000, 250'000, 500'000, 1'000'000};
constexpr std::array<std::uint64_t, 5> sibling_bounds = {1, 2, 3, 4, 8};

/// `ones`: further records with the value 1.
void list_buckets(std::vector<wire::Stat>& stats, const std::string& name, const Histogram& of,
                  std::span<const std::uint64_t> bounds, std::uint64_t ones = 0) {
    const auto buckets = of.buckets();
    for (const std::uint64_t bound : bounds) {
        std::uint64_t count = ones;
        for (const Histogram::Bucket& bucket : buckets)
            count += bucket.value <= bound ? bucket.count : 0;
        stats.push_back({name + ".le_" + std::to_string(bound), static_cast<double>(count)});
    }
    stats.push_back({name + ".count", static_cast<double>(of.count() + ones)});
    stats.push_back({name + ".sum", std::round(of.mean() * static_cast<double>(of.count())) +
                                        static_cast<double>(ones)});
}

void list_latency(std::vector<wire::Stat>& stats, const std::string& name,
                  const RecentTimes& times) {
    list_buckets(stats, name, times.all(), latency_bounds);
    const Histogram of = times.recent();
    stats.push_back({name + ".max", static_cast<double>(of.max())});
    stats.push_back({name + ".p50", static_cast<double>(of.at(0.5))});
    stats.push_back({name + ".p99", static_cast<double>(of.at(0.99))});
    stats.push_back({name + ".p99_9", static_cast<double>(of.at(0.999))});
}

}  // namespace

void RecentTimes::record(Duration time) {
    present_.record(time.count() < 0 ? 0 : static_cast<std::uint64_t>(time.count()));
}

void RecentTimes::turn() {
    earlier_.add(present_);
    before_ = std::exchange(present_, {});
}

Histogram RecentTimes::recent() const {
    Histogram both = before_;
    both.add(present_);
    return both;
}

Histogram RecentTimes::all() const {
    Histogram both = earlier_;
    both.add(present_);
    return both;
}

void Counters::saw_values(std::size_t values) {
    if (values < 2) return;
    add("get.siblings");
    siblings_.record(values);
}

void Counters::begin_period(Instant now) {
    // After a long pause nothing is recent.
    for (int turns = now >= next_turn_ + turn_interval ? 2 : 1; turns > 0; --turns) {
        get_latency.turn();
        put_latency.turn();
        before_recent_ = std::exchange(at_last_turn_, outcomes());
    }
    next_turn_ = now + turn_interval;
}

/// Conflicts and bad requests are no failures of the cluster.
Counters::Outcomes Counters::outcomes() const {
    Outcomes found{of("get.count") + of("put.count") + of("del.count") + of("add.count"), 0};
    for (const Code code :
         {Code::quorum_not_met, Code::timed_out, Code::too_few_nodes, Code::busy, Code::storage,
          Code::storage_full, Code::corrupt, Code::internal, Code::lost})
        found.failed += of("errors." + std::string(name_of(code)));
    return found;
}

void Counters::add(std::string_view name, std::uint64_t by) {
    const auto at = counts_.find(name);
    if (at == counts_.end())
        counts_.emplace(name, by);
    else
        at->second += by;
}

void Counters::take(Counters& other) {
    for (auto& [name, count] : other.counts_) add(name, std::exchange(count, 0));
    get_latency.take(other.get_latency);
    put_latency.take(other.put_latency);
    siblings_.add(std::exchange(other.siblings_, {}));
}

std::uint64_t Counters::of(std::string_view name) const {
    const auto at = counts_.find(name);
    return at == counts_.end() ? 0 : at->second;
}

std::vector<wire::Stat> Counters::list() const {
    std::vector<wire::Stat> stats;
    for (const auto& [name, count] : counts_) stats.push_back({name, static_cast<double>(count)});
    list_latency(stats, "get.latency", get_latency);
    list_latency(stats, "put.latency", put_latency);
    list_buckets(stats, "get.values", siblings_, sibling_bounds,
                 of("get.count") - siblings_.count());
    const auto [succeeded, failed] = outcomes();
    const auto good = static_cast<double>(succeeded - before_recent_.succeeded);
    const auto bad = static_cast<double>(failed - before_recent_.failed);
    stats.push_back({"requests.succeeded", static_cast<double>(succeeded)});
    stats.push_back({"requests.failed", static_cast<double>(failed)});
    stats.push_back({"requests.success_ratio", bad == 0 ? 1 : good / (good + bad)});
    std::ranges::sort(stats, {}, &wire::Stat::name);
    return stats;
}

}  // namespace dynamo
