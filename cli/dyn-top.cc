// dyn-top: shows what every node of a cluster does, again and again.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cli/common/cluster/data_nodes.h"
#include "cli/common/cluster/print.h"
#include "cli/common/cluster/sample.h"
#include "cli/common/io/interrupt.h"
#include "cli/common/tool/options.h"
#include "cli/common/tool/spec.h"
#include "cli/top/hot.h"
#include "cli/top/screen.h"
#include "dynamo/health.h"
#include "libdynamo/os/cluster_clock.h"

namespace dynamo::cli {
namespace {

struct Look {
    ClusterHealth health;
    std::vector<MemberReport> nodes;  ///< one for each row
    Sample sample;
    std::vector<RequestSample> requests = {};
};

class TopTool {
  public:
    Spec spec();

  private:
    void build(App& app);
    int run();
    [[nodiscard]] Result<Look> look(Admin& admin) const;
    [[nodiscard]] static std::vector<TopRow> rows_of(const Look& before, const Look& now);
    [[nodiscard]] int show_hot(const Look& now) const;
    [[nodiscard]] bool redraws() const { return !once_ && ::isatty(STDOUT_FILENO) == 1; }
    [[nodiscard]] int draw(const std::string& text) const;
    [[nodiscard]] int show(const Look& before, const Look& now) const;

    CommonOptions common_{"dyn-top"};
    bool once_ = false;
    bool keys_ = false;
    std::chrono::milliseconds interval_{1000};
};

Spec TopTool::spec() {
    return {
        .name = "dyn-top",
        .brief = "show what the nodes of a cluster do",
        .about =
            "One row for each node, zone and the whole cluster: requests a second, failed ones, "
            "latency of the last minute, hints, disk, and work in the background. Below them, what "
            "is wrong with the cluster and what to do about it. A "
            "terminal is redrawn until Ctrl-C.",
        .build = [this](App& app) { build(app); },
        .common = {"--once", "--keys", "--interval", "--format"},
        .examples = {{"dyn-top --once", "Look for a second, and print the table once."},
                     {"dyn-top --keys --once", "Find the keys with the most requests."},
                     {"dyn-top --once --format tsv | awk '$2 != \"up\" { print $1 }'",
                      "Print the names of the nodes that are not up."}},
        .exits = with_failures({{exits::done, "printed"}}),
    };
}

void TopTool::build(App& app) {
    app.flag({.letter = "", .name = "--once", .help = "print once and exit"}, once_);
    app.flag({.letter = "",
              .name = "--keys",
              .help = "show the keys, partitions and clients with the most requests instead; the "
                      "nodes take samples only while this runs"},
             keys_);
    app.option({.letter = "",
                .name = "--interval",
                .help = "time between two looks; default: 1s",
                .value = "TIME"},
               interval_);
    common_.declare(app, {.formats = {"human", "json", "tsv"}});
    app.action([this] { return run(); });
}

/// Returns the members and the leaving nodes.
std::vector<MemberReport> reports_of_data_nodes(const ClusterHealth& health) {
    const std::vector<NodeInfo> named = data_nodes(health.ring);
    std::vector<MemberReport> reports = health.members;
    for (MemberReport former : health.leaving) {
        if (former.is_stranger()) {
            former.status = fail(Code::unreachable, "another daemon answers at its address");
        }
        former.node = named.at(reports.size());
        reports.push_back(std::move(former));
    }
    return reports;
}

Result<Look> TopTool::look(Admin& admin) const {
    auto health = admin.health();
    if (!health) {
        return std::unexpected(health.error());
    }
    std::vector<MemberReport> nodes = reports_of_data_nodes(*health);
    std::vector<std::string> addresses;
    for (const MemberReport& member : nodes) {
        if (member.status) {
            addresses.push_back(health->only_seed.empty() ? member.node.client_address
                                                          : health->only_seed);
        }
    }
    auto stats = admin.all_stats_at(addresses);
    Look seen{std::move(*health), std::move(nodes), {}};
    seen.sample.wall_ms = cluster_now_ms();
    if (keys_) {
        for (auto& sample : admin.samples_at(addresses, 2 * interval_ + std::chrono::seconds(5))) {
            if (!sample && sample.error().code == Code::not_permitted) {
                return std::unexpected(sample.error());
            }
            seen.requests.push_back(std::move(sample).value_or(RequestSample{}));
        }
    }
    auto next = stats.begin();
    for (const MemberReport& member : seen.nodes) {
        if (member.status) {
            seen.sample.nodes.push_back(
                {member.node.name, std::move(*next++), std::chrono::steady_clock::now()});
        }
    }
    return seen;
}

/// What a node does besides answering clients, in a few words.
std::string work_text(const MemberReport& member, const NodeChanges& changes) {
    std::vector<std::string> parts;
    if (member.work.leaving > 0) {
        parts.push_back(fmt::format("hands over {} partitions", member.work.leaving));
    }
    if (member.work.rebuilding > 0) {
        parts.push_back(fmt::format("rebuilds {} partitions", member.work.rebuilding));
    }
    if (member.work.move_rate > 0) {
        parts.push_back(fmt::format("moves {}/s", bytes_text(member.work.move_rate)));
    }
    const auto per_second = [&](const std::string& name) {
        const auto found = changes.changes.find(name);
        return found == changes.changes.end() ? 0 : found->second.per_second;
    };
    if (const double repaired = per_second("exchange.states_taken") - per_second("moves.records");
        repaired >= 1) {
        parts.push_back(fmt::format("repairs {:.0f} records/s", repaired));
    }
    return fmt::format("{}", fmt::join(parts, ", "));
}

std::vector<TopRow> TopTool::rows_of(const Look& before, const Look& now) {
    std::vector<TopRow> rows;
    for (const MemberReport& member : now.nodes) {
        TopRow& row = rows.emplace_back();
        row.node = member.node.name;
        row.zone = member.node.zone;
        row.state = member.state;
        if (!member.status) {
            continue;
        }
        row.answers = true;
        row.hints = member.status->hints_held;
        row.stored = member.status->stored_bytes;
        row.free = member.status->free_bytes;
        const NodeStats* const then = find_node(before.sample, row.node);
        const NodeStats* const stats = find_node(now.sample, row.node);
        if (then == nullptr || stats == nullptr || !stats->stats) {
            continue;
        }
        const auto changes = changes_of(*then, *stats);
        if (!changes || changes->restarted) {
            continue;
        }
        const auto rate = [&](const std::string& name) {
            const auto found = changes->changes.find(name);
            return found == changes->changes.end() ? 0 : found->second.per_second;
        };
        const auto latency = [&](const std::string& name) -> std::optional<double> {
            const auto found = stats->stats->find(name);
            return found == stats->stats->end() ? std::nullopt : std::optional(found->second);
        };
        row.puts = rate("put.count") + rate("del.count") + rate("add.count");
        row.failed = rate("requests.failed");
        row.gets = rate("get.count");
        row.put_p99 = latency("put.latency.p99");
        row.get_p99 = latency("get.latency.p99");
        row.work = work_text(member, *changes);
    }
    return rows;
}

nlohmann::ordered_json json_of(const Look& now, const std::vector<TopRow>& rows,
                               const std::string& schema) {
    nlohmann::ordered_json object = {
        {"schema", schema}, {"wall_ms", now.sample.wall_ms}, {"ring", now.health.newest_ring}};
    put_reasons(object, now.health);
    auto nodes = nlohmann::ordered_json::array();
    for (const TopRow& row : rows) {
        nlohmann::ordered_json node = {{"name", row.node}, {"state", row.state}};
        const auto add = [&node](const char* name, const std::optional<double>& value) {
            node[name] = value ? nlohmann::ordered_json(*value) : nlohmann::ordered_json();
        };
        add("puts_per_s", row.puts);
        add("gets_per_s", row.gets);
        add("put_p99_us", row.put_p99);
        add("get_p99_us", row.get_p99);
        node["hints"] = row.hints;
        node["stored_bytes"] = row.stored;
        node["free_bytes"] = row.free;
        node["work"] = row.work;
        add("failed_per_s", row.failed);
        node["zone"] = as_utf8(row.zone);
        nodes.push_back(std::move(node));
    }
    object["nodes"] = std::move(nodes);
    put_verdict(object, now.health);
    return object;
}

int TopTool::show(const Look& before, const Look& now) const {
    const auto rows = rows_of(before, now);
    if (common_.json()) {
        return print(dumped(json_of(now, rows, common_.reporter().schema())) + "\n");
    }
    if (common_.format() == Format::tsv) {
        return print(top_tsv(rows));
    }
    return draw(top_screen(now.health, now.sample.wall_ms, rows,
                           redraws() ? terminal_size() : TerminalSize{}));
}

int TopTool::show_hot(const Look& now) const {
    // The other lines: a head, three titles, two gaps and the cursor.
    constexpr std::size_t other_lines = 7;
    constexpr std::size_t usual_rows = 10;
    const TerminalSize size = redraws() ? terminal_size() : TerminalSize{};
    const Hot hot =
        hottest(now.health.ring, now.requests,
                size.rows > other_lines + 2 ? (size.rows - other_lines) / 3 : usual_rows);
    if (common_.json()) {
        nlohmann::ordered_json object = {{"schema", common_.reporter().schema()},
                                         {"wall_ms", now.sample.wall_ms}};
        put_hot(object, hot);
        return print(dumped(object) + "\n");
    }
    if (common_.format() == Format::tsv) {
        return print(hot_tsv(hot));
    }
    return draw(fitted(
        fmt::format("{}  {}  {:.0f} requests/s, sampled\n{}", printable(now.health.ring.cluster),
                    time_text(now.sample.wall_ms), hot.per_second, hot_text(now.health.ring, hot)),
        size));
}

/// On a terminal, moves the cursor home and clears what is below.
int TopTool::draw(const std::string& text) const {
    return print((redraws() ? "\x1b[H\x1b[J" : "") + text);
}

int TopTool::run() {
    const Reporter reporter = common_.reporter();
    auto admin = common_.open_prompt_admin();
    if (!admin) {
        return reporter.error(admin.error());
    }
    auto before = look(*admin);
    if (!before) {
        return reporter.error(before.error());
    }
    catch_interrupt(once_ ? Interrupt::breaks_off : Interrupt::is_its_end);
    auto next = std::chrono::steady_clock::now() + interval_;
    while (sleep_until(next)) {
        auto now = look(*admin);
        if (now) {
            const int shown = keys_ ? show_hot(*now) : show(*before, *now);
            const auto sampled = std::ranges::count_if(
                now->requests, [](const RequestSample& one) { return one.seconds > 0; });
            if (keys_ && sampled < std::ssize(now->nodes)) {
                reporter.warn(fmt::format("only {} of {} nodes were sampled; see dyn-ring check",
                                          sampled, now->nodes.size()));
            }
            if (once_ || shown != exits::done) {
                return shown;
            }
            before = std::move(now);
        } else if (once_) {
            return reporter.error(now.error());
        } else {
            // The cluster may be back at the next look.
            reporter.error(now.error());
        }
        next = std::max(next + interval_, std::chrono::steady_clock::now());
    }
    return exits::done;
}

}  // namespace

int top_main(int count, char** words) {
    TopTool tool;
    return run_tool(tool.spec(), count, words);
}

}  // namespace dynamo::cli
