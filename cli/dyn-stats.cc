// dyn-stats: prints the counters and latencies of nodes.
#include <fmt/format.h>
#include <fnmatch.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cli/common/cluster/data_nodes.h"
#include "cli/common/cluster/prometheus.h"
#include "cli/common/io/interrupt.h"
#include "cli/common/tool/only_seed.h"
#include "cli/common/tool/options.h"
#include "cli/common/tool/spec.h"
#include "cli/stats/print.h"
#include "libdynamo/os/cluster_clock.h"

namespace dynamo::cli {
namespace {

struct Seed {
    std::string name;
    std::string address;  ///< as given, because the node's own may be out of reach
};

Result<Seed> first_live_seed(Admin& admin) {
    const auto fastest = admin.hello();
    if (!fastest) {
        return std::unexpected(fastest.error());
    }
    // The order decides, not the speed: two calls of a script must show the same node.
    for (const std::string& address : admin.options().seeds) {
        if (const auto hello = admin.hello_at(address)) {
            return Seed{hello->node.name, address};
        }
    }
    return Seed{fastest->node.name, fastest->node.client_address};
}

NodeStats stats_of(Admin& admin, const std::string& name, const std::string& address) {
    auto stats = admin.stats_at(address);
    return {name, std::move(stats), std::chrono::steady_clock::now()};
}

class StatsTool {
  public:
    Spec spec();

  private:
    void build(App& app);
    int run();
    int watch(Admin& admin);
    [[nodiscard]] Result<Sample> gather(Admin& admin);
    [[nodiscard]] Result<std::vector<NodeStats>> ask(Admin& admin);
    [[nodiscard]] Result<NodeStats> ask_seed(Admin& admin);
    [[nodiscard]] int show(const Sample& now, const Sample* before);
    [[nodiscard]] bool wanted(const std::string& name) const;
    [[nodiscard]] bool finds_any(const Sample& sample) const;
    [[nodiscard]] bool redraws() const;
    void report_silent(const Sample& sample);

    CommonOptions common_{"dyn-stats"};
    std::vector<Operand> operands_;
    std::vector<std::string> nodes_;
    bool all_ = false;
    bool watch_ = false;
    bool delta_ = false;
    bool printed_ = false;
    std::chrono::milliseconds interval_{1000};
    std::set<std::string> silent_;  ///< nodes that did not answer last time
    std::optional<Seed> seed_;
};

Spec StatsTool::spec() {
    return {
        .name = "dyn-stats",
        .brief = "print the counters and latency percentiles of nodes",
        .about =
            "Without --node or --all the first seed that answers is asked. GLOBs such as 'hints.*' "
            "select statistics by name. Latencies are in microseconds, and in seconds with "
            "--format prom. dyn-stats(1) lists all statistics.",
        .build = [this](App& app) { build(app); },
        .common = {"--node", "--all", "--watch", "--delta", "--format"},
        .examples = {{"dyn-stats --all 'put.*'", "Print the put statistics of every node."},
                     {"dyn-stats --node n1 hints.held --format tsv",
                      "Print one number for a script."},
                     {"dyn-stats --all --format prom", "Print everything for Prometheus."},
                     {"dyn-stats --all --delta 2s '*.count'",
                      "Print what every node did in two seconds, and the rates."},
                     {"timeout --preserve-status -s INT 3 dyn-stats --watch 'hints.*'",
                      "Watch some statistics for three seconds."}},
        .exits = with_failures({{exits::done, "printed"},
                                {exits::no, "no statistic has such a name"},
                                {exits::partial, "some nodes did not answer"}}),
    };
}

void StatsTool::build(App& app) {
    app.operands({.name = "GLOB...", .help = "names of statistics", .least = 0, .most = 1000},
                 operands_);
    app.option({.letter = "",
                .name = "--node",
                .help = "the node to ask: name or HOST:PORT",
                .value = "NODE",
                .complete = CommonOptions::live_nodes},
               nodes_);
    app.flag({.letter = "", .name = "--all", .help = "ask every node of the ring"}, all_)
        .excludes = {"--node"};
    const auto is_duration = [](const std::string& word) {
        return duration_from_text(word).has_value();
    };
    const auto every = [this](bool& chosen) {
        return [this, &chosen](const std::string& text) -> Result<void> {
            const auto interval = duration_from_text(text);
            if (!interval) {
                return std::unexpected(interval.error());
            }
            constexpr std::chrono::seconds usual{1};
            if (watch_ && interval_ != usual && *interval != usual && *interval != interval_) {
                return fail(Code::bad_request, "--watch has another time; give only one");
            }
            interval_ = watch_ && *interval == usual ? interval_ : *interval;
            chosen = true;
            return {};
        };
    };
    app.option({.letter = "",
                .name = "--watch",
                .help = "print repeatedly until Ctrl-C; default: every second. A terminal is "
                        "redrawn; otherwise rows with a timestamp are appended",
                .value = "[TIME]",
                .implied = "1s",
                .fits = is_duration},
               every(watch_));
    app.option({.letter = "",
                .name = "--delta",
                .help = "print the change within this time, default 1s, and the rate per second; "
                        "with --watch, the change since the previous print",
                .value = "[TIME]",
                .implied = "1s",
                .fits = is_duration},
               every(delta_));
    common_.declare(app, {.formats = {"human", "json", "tsv", "prom"}});
    app.modes().not_with({"--watch", "--delta"}, Elsewhere::refused, {"--format prom"});
    explain_only_seed(app, common_);
    app.action([this] { return run(); });
}

/// A watch stays with its seed as long as that answers.
Result<NodeStats> StatsTool::ask_seed(Admin& admin) {
    if (seed_) {
        NodeStats node = stats_of(admin, seed_->name, seed_->address);
        if (node.stats) {
            return node;
        }
    }
    const auto seed = first_live_seed(admin);
    if (!seed) {
        return std::unexpected(seed.error());
    }
    seed_ = *seed;
    return stats_of(admin, seed->name, seed->address);
}

Result<std::vector<NodeStats>> StatsTool::ask(Admin& admin) {
    std::vector<NodeStats> nodes;
    if (!all_ && nodes_.empty()) {
        auto node = ask_seed(admin);
        if (!node) {
            return std::unexpected(node.error());
        }
        nodes.push_back(std::move(*node));
        return nodes;
    }
    const auto is_address = [](const std::string& node) { return node.contains(':'); };
    const bool needs_ring = all_ || !std::ranges::all_of(nodes_, is_address);
    const auto ring = needs_ring ? admin.ring() : Result<RingView>();
    if (!ring) {
        return std::unexpected(ring.error());
    }
    const std::vector<NodeInfo> known = data_nodes(*ring);
    // One at a time, because the rates of --delta need the time of each answer.
    const auto add = [&](const NodeInfo& node) {
        nodes.push_back(std::move(stats_of_nodes(admin, *ring, {node}).front()));
    };
    if (all_) {
        std::ranges::for_each(known, add);
    }
    for (const std::string& name : nodes_) {
        if (is_address(name)) {
            nodes.push_back(stats_of(admin, name, name));
        } else if (const auto node = std::ranges::find(known, name, &NodeInfo::name);
                   node != known.end()) {
            add(*node);
        } else {
            return fail(Code::bad_request, fmt::format("the ring has no node '{}'", name));
        }
    }
    return nodes;
}

bool StatsTool::wanted(const std::string& name) const {
    // The buckets of histograms are for programs.
    if (operands_.empty() && common_.format() == Format::human && name.contains(".le_")) {
        return false;
    }
    return operands_.empty() || std::ranges::any_of(operands_, [&name](const Operand& glob) {
               return ::fnmatch(glob.text.c_str(), name.c_str(), 0) == 0;
           });
}

bool StatsTool::finds_any(const Sample& sample) const {
    return std::ranges::any_of(sample.nodes, [this](const NodeStats& node) {
        return node.stats && std::ranges::any_of(*node.stats, [this](const auto& stat) {
                   return wanted(stat.first);
               });
    });
}

Result<Sample> StatsTool::gather(Admin& admin) {
    auto nodes = ask(admin);
    if (!nodes) {
        return std::unexpected(nodes.error());
    }
    return Sample{cluster_now_ms(), std::move(*nodes)};
}

bool StatsTool::redraws() const {
    return watch_ && common_.format() == Format::human && ::isatty(STDOUT_FILENO) == 1;
}

int StatsTool::show(const Sample& now, const Sample* before) {
    const Shown shown{&now, before, [this](const std::string& name) { return wanted(name); },
                      watch_ && !redraws()};
    std::string text;
    if (common_.json()) {
        text = dumped(stats_json(shown)) + "\n";
    } else if (common_.format() == Format::prom) {
        text = prometheus_of(now, shown.wanted);
    } else if (common_.format() == Format::tsv) {
        text = stats_table(shown).tsv();
    } else if (redraws()) {
        // Move the cursor home and clear below, so that the table does not scroll.
        text = fmt::format("\x1b[H\x1b[J{}  every {} ms, Ctrl-C ends\n", time_text(now.wall_ms),
                           interval_.count()) +
               stats_table(shown).text();
    } else {
        text = stats_table(shown).text();
        // Repeated output has titles only once.
        text.erase(0, watch_ && printed_ ? text.find('\n') + 1 : 0);
    }
    printed_ = true;
    return print(text);
}

/// Reports each node that does not answer, once until it answers again.
void StatsTool::report_silent(const Sample& sample) {
    for (const NodeStats& node : sample.nodes) {
        if (node.stats) {
            silent_.erase(node.name);
        } else if (silent_.insert(node.name).second) {
            common_.reporter().error(node.stats.error(), node.name);
        }
    }
}

int StatsTool::watch(Admin& admin) {
    catch_interrupt(watch_ ? Interrupt::is_its_end : Interrupt::breaks_off);
    std::optional<Sample> before;
    auto next = std::chrono::steady_clock::now();
    do {
        auto sample = gather(admin);
        if (!sample) {
            common_.reporter().error(sample.error());
        } else {
            report_silent(*sample);
            if (before || !delta_) {
                const int shown = show(*sample, delta_ ? &*before : nullptr);
                if (shown != exits::done || !watch_) {
                    return shown != exits::done || silent_.empty() ? shown : exits::partial;
                }
            }
            before = std::move(*sample);
        }
        // Keep a steady rhythm, but do not make up for samples missed by a slow answer.
        next = std::max(next + interval_, std::chrono::steady_clock::now());
    } while (sleep_until(next));
    return exits::done;
}

int StatsTool::run() {
    const Reporter reporter = common_.reporter();
    auto admin = common_.open_admin();
    if (!admin) {
        return reporter.error(admin.error());
    }
    const auto sample = gather(*admin);
    const bool is_scraped = common_.format() == Format::prom;
    if (!sample) {
        if (is_scraped && sample.error().code != Code::bad_request) {
            // Without a ring, only the addresses are known.
            Sample silent;
            for (const std::string& seed : nodes_.empty() ? common_.seeds() : nodes_) {
                silent.nodes.push_back({seed, std::unexpected(sample.error()), {}});
            }
            static_cast<void>(show(silent, nullptr));
        }
        return reporter.error(sample.error());
    }
    const auto answers = [](const NodeStats& node) { return node.stats.has_value(); };
    const bool any = std::ranges::any_of(sample->nodes, answers);
    if (any && !finds_any(*sample)) {
        return reporter.no("no statistic has such a name; dyn-stats --all prints all");
    }
    if (any && (watch_ || delta_)) {
        return watch(*admin);
    }
    int exit = exits::done;
    for (const NodeStats& node : sample->nodes) {
        if (!node.stats) {
            exit = reporter.error(node.stats.error(), node.name);
        }
    }
    if (!any) {
        static_cast<void>(is_scraped ? show(*sample, nullptr) : 0);
        return exit;
    }
    const int shown = show(*sample, nullptr);
    return shown == exits::done && exit != exits::done ? exits::partial : shown;
}

}  // namespace

int stats_main(int count, char** words) {
    StatsTool tool;
    return run_tool(tool.spec(), count, words);
}

}  // namespace dynamo::cli
