// How evenly the paper's three partitioning strategies and place() spread load (section 6.2).
//
//     load_balance fig6 RINGS     share of nodes out of balance, by requests per node
//     load_balance fig8           mean load / largest load, by tokens or partitions
//
// Prints lines of curve, x and y for tests/bench/paper. The seed is fixed.
//
// Threads: one
#include <algorithm>
#include <array>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <limits>
#include <numeric>
#include <string>
#include <vector>

#include "libdynamo/base/random.h"
#include "libdynamo/ring/placement.h"

namespace dynamo::test {
namespace {

constexpr std::uint16_t copies = 3;
constexpr std::uint64_t seed = 1;

/// The positions after the previous range, up to `end`. The ring is (0, 1].
struct Range {
    double end = 0;
    std::array<std::size_t, copies> owners{};
};
using Ranges = std::vector<Range>;

struct Token {
    double position = 0;
    std::size_t node = 0;
};

double uniform(Random& random) { return static_cast<double>(random.bits() >> 11) * 0x1.0p-53; }

double partition_end(std::size_t partition, std::size_t partitions) {
    return static_cast<double>(partition + 1) / static_cast<double>(partitions);
}

const Range& range_of(const Ranges& ranges, double position) {
    const auto found = std::ranges::lower_bound(ranges, position, {}, &Range::end);
    return found == ranges.end() ? ranges.front() : *found;
}

/// Gives the range before each token to the first N distinct nodes from there on.
Ranges walk(const std::vector<Token>& tokens) {
    Ranges ranges;
    for (std::size_t first = 0; first < tokens.size(); ++first) {
        Range range{.end = tokens[first].position};
        range.owners.fill(std::numeric_limits<std::size_t>::max());
        for (std::size_t at = first, found = 0; found < copies; ++at) {
            const std::size_t node = tokens[at % tokens.size()].node;
            if (std::ranges::count(range.owners, node) == 0) range.owners[found++] = node;
        }
        ranges.push_back(range);
    }
    return ranges;
}

/// Random tokens, which also bound the ranges.
Ranges strategy_1(std::size_t nodes, std::size_t token_count, Random& random) {
    std::vector<Token> tokens;
    for (std::size_t i = 0; i < token_count; ++i) tokens.push_back({uniform(random), i % nodes});
    std::ranges::sort(tokens, {}, &Token::position);
    return walk(tokens);
}

/// Random tokens, and equal partitions.
Ranges strategy_2(std::size_t nodes, std::size_t token_count, Random& random) {
    constexpr std::size_t partitions = 1024;  // the paper names no Q; its curve is that of 1024
    const Ranges by_token = strategy_1(nodes, token_count, random);
    Ranges ranges;
    for (std::size_t i = 0; i < partitions; ++i) {
        const double end = partition_end(i, partitions);
        ranges.push_back({end, range_of(by_token, end).owners});
    }
    return ranges;
}

/// Equal partitions with one token each, dealt at random: Q/S to each node.
Ranges strategy_3(std::size_t nodes, std::size_t partitions, Random& random) {
    std::vector<Token> tokens;
    for (std::size_t i = 0; i < partitions; ++i) {
        tokens.push_back({partition_end(i, partitions), i % nodes});
        std::swap(tokens[i].node, tokens[random.below(i + 1)].node);
    }
    return walk(tokens);
}

Ranges ours(std::size_t nodes, std::size_t partitions, Random& random) {
    std::vector<Member> members(nodes);
    for (Member& member : members) member.id = NodeId::random(random);
    std::ranges::sort(members, {}, &Member::id);
    const auto table = place(members, static_cast<std::uint16_t>(partitions), copies, nullptr);
    Ranges ranges(partitions);
    for (std::size_t i = 0; i < partitions; ++i) {
        ranges[i].end = partition_end(i, partitions);
        std::copy_n(&table[i * copies], copies, ranges[i].owners.begin());
    }
    return ranges;
}

struct Curve {
    const char* name;
    Ranges (*strategy)(std::size_t nodes, std::size_t size, Random& random);
    std::size_t size;  ///< tokens of all nodes, or partitions
};

/// A node's load is its share of the ring, as with infinitely many uniform requests.
double efficiency(const Ranges& ranges, std::size_t nodes) {
    std::vector<double> load(nodes);
    double begin = ranges.back().end - 1;
    for (const Range& range : ranges) {
        for (const std::size_t owner : range.owners) load[owner] += range.end - begin;
        begin = range.end;
    }
    return copies / static_cast<double>(nodes) / std::ranges::max(load);
}

/// Doubles the size of the curve up to `max_size`.
void print_efficiency(const Curve& curve, std::size_t max_size) {
    constexpr std::size_t nodes = 30;
    Random random(seed);
    for (std::size_t size = curve.size; size <= max_size; size *= 2) {
        // Small rings vary most. The balance of place() does not vary.
        const std::size_t rings = curve.strategy == ours ? 1 : 20 + 100'000 / size;
        double sum = 0;
        for (std::size_t ring = 0; ring < rings; ++ring)
            sum += efficiency(curve.strategy(nodes, size, random), nodes);
        std::printf("%s\t%zu\t%.4f\n", curve.name, size, sum / static_cast<double>(rings));
    }
}

/// Requests choose their keys by Zipf's law, and one of the key's owners at random.
void print_imbalance(const Curve& curve, double skew, std::size_t rings) {
    constexpr std::size_t nodes = 9;
    constexpr std::size_t keys = 100'000;
    constexpr double threshold = 0.15;
    constexpr std::array<std::size_t, 5> loads{200, 400, 800, 1600, 3200};
    std::vector<double> popularity;
    for (std::size_t key = 1; key <= keys; ++key) popularity.push_back(std::pow(key, -skew));
    std::partial_sum(popularity.begin(), popularity.end(), popularity.begin());

    Random random(seed);
    std::array<double, loads.size()> unbalanced{};
    for (std::size_t ring = 0; ring < rings; ++ring) {
        const Ranges ranges = curve.strategy(nodes, curve.size, random);
        const std::uint64_t salt = random.bits();
        std::array<double, nodes> served{};
        std::size_t sent = 0;
        for (std::size_t step = 0; step < loads.size(); ++step) {
            for (; sent < loads[step] * nodes; ++sent) {
                const auto key =
                    std::ranges::lower_bound(popularity, uniform(random) * popularity.back());
                Random hash(salt + static_cast<std::uint64_t>(key - popularity.begin()));
                ++served[range_of(ranges, uniform(hash)).owners[random.below(copies)]];
            }
            const auto mean = static_cast<double>(loads[step]);
            for (const double count : served)
                if (std::abs(count - mean) > threshold * mean) ++unbalanced[step];
        }
    }
    for (std::size_t step = 0; step < loads.size(); ++step)
        std::printf("%s\t%zu\t%.4f\n", curve.name, loads[step],
                    unbalanced[step] / static_cast<double>(nodes * rings));
}

int run(const std::vector<std::string>& words) {
    if (words.size() == 1 && words[0] == "fig8") {
        print_efficiency({"strategy 1", strategy_1, 60}, 30'720);
        print_efficiency({"strategy 2", strategy_2, 60}, 30'720);
        print_efficiency({"strategy 3", strategy_3, 60}, 30'720);
        print_efficiency({"ours", ours, 64}, max_partitions);
        return 0;
    }
    const bool is_fig6 = words.size() == 2 && words[0] == "fig6";
    if (const std::size_t rings = is_fig6 ? std::strtoul(words[1].c_str(), nullptr, 10) : 0) {
        print_imbalance({"strategy 1, T=32", strategy_1, 288}, 0.7, rings);
        print_imbalance({"strategy 1, T=128", strategy_1, 1152}, 0.7, rings);
        print_imbalance({"strategy 3, Q=256", strategy_3, 256}, 0.7, rings);
        print_imbalance({"ours, Q=256", ours, 256}, 0.7, rings);
        print_imbalance({"ours, Zipf 0.99", ours, 256}, 0.99, rings);
        return 0;
    }
    std::fputs("usage: load_balance fig6 RINGS | fig8\n", stderr);
    return 2;
}

}  // namespace
}  // namespace dynamo::test

int main(int argc, char** argv) { return dynamo::test::run({argv + 1, argv + argc}); }
