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

#include "cli/common/cluster/cluster_health.h"
#include "cli/common/cluster/sample.h"
#include "cli/common/io/interrupt.h"
#include "cli/common/tool/options.h"
#include "cli/common/tool/spec.h"

namespace dynamo::cli {
namespace {

/// What one node did since the last look; none: it did not answer, or was restarted meanwhile.
struct Row {
    std::string node;
    std::string state;
    bool answers = false;
    std::optional<double> puts;  ///< a second; deletes are puts
    std::optional<double> gets;
    std::optional<double> put_p99;  ///< microseconds
    std::optional<double> get_p99;
    std::uint64_t hints = 0;
    std::uint64_t stored = 0;
    std::uint64_t free = 0;
    std::string work;  ///< in the background
};

struct Look {
    ClusterHealth health;
    Sample sample;
};

class TopTool {
  public:
    Spec spec();

  private:
    void build(App& app);
    int run();
    [[nodiscard]] static Result<Look> look(Admin& admin);
    [[nodiscard]] static std::vector<Row> rows_of(const Look& before, const Look& now);
    [[nodiscard]] std::string text_of(const Look& now, const std::vector<Row>& rows) const;
    [[nodiscard]] int show(const Look& before, const Look& now) const;

    CommonOptions common_{"dyn-top"};
    bool once_ = false;
    std::chrono::milliseconds interval_{1000};
};

Spec TopTool::spec() {
    return {
        .name = "dyn-top",
        .brief = "show what the nodes of a cluster do",
        .about =
            "One row for each node: requests a second, latency, hints, disk, and work in the "
            "background. Below them, what is wrong with the cluster and what to do about it. A "
            "terminal is redrawn until Ctrl-C.",
        .build = [this](App& app) { build(app); },
        .examples = {{"dyn-top --once", "Look for a second, and print the table once."},
                     {"dyn-top --once --format tsv | awk '$2 != \"up\" { print $1 }'",
                      "Print the names of the nodes that are not up."}},
        .exits = with_failures({{exits::done, "printed"}}),
    };
}

void TopTool::build(App& app) {
    app.flag({.letter = "", .name = "--once", .help = "print once and exit"}, once_);
    app.option({.letter = "",
                .name = "--interval",
                .help = "time between two looks; default: 1s",
                .value = "TIME"},
               interval_);
    common_.declare(app, {.formats = {"human", "json", "tsv"}});
    app.action([this] { return run(); });
}

Result<Look> TopTool::look(Admin& admin) {
    auto health = survey(admin);
    if (!health) {
        return std::unexpected(health.error());
    }
    std::vector<std::string> addresses;
    for (const MemberReport& member : health->members) {
        if (member.status) {
            addresses.push_back(member.node.client_address);
        }
    }
    auto stats = admin.all_stats_at(addresses);
    Look seen{std::move(*health), {}};
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    seen.sample.wall_ms = std::chrono::duration_cast<std::chrono::milliseconds>(now).count();
    auto next = stats.begin();
    for (const MemberReport& member : seen.health.members) {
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
    const auto repaired = changes.changes.find("exchange.states_taken");
    if (repaired != changes.changes.end() && repaired->second.per_second >= 1) {
        parts.push_back(fmt::format("repairs {:.0f} records/s", repaired->second.per_second));
    }
    return fmt::format("{}", fmt::join(parts, ", "));
}

std::vector<Row> TopTool::rows_of(const Look& before, const Look& now) {
    std::vector<Row> rows;
    for (const MemberReport& member : now.health.members) {
        Row& row = rows.emplace_back();
        row.node = member.node.name;
        row.state = member.state(now.health.newest_ring);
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
        row.puts = rate("put.count") + rate("del.count");
        row.gets = rate("get.count");
        row.put_p99 = latency("put.latency.p99");
        row.get_p99 = latency("get.latency.p99");
        row.work = work_text(member, *changes);
    }
    return rows;
}

std::string rate_text(const std::optional<double>& rate) {
    return rate ? fmt::format("{:.0f}", *rate) : "-";
}

std::string latency_text(const std::optional<double>& microseconds) {
    return microseconds && *microseconds > 0 ? fmt::format("{:.1f}", *microseconds / 1000) : "-";
}

Table table_of(const std::vector<Row>& rows, bool for_scripts) {
    const auto size = [&](std::uint64_t bytes) {
        return for_scripts ? std::to_string(bytes) : bytes_text(bytes);
    };
    Table table({{"NODE"},
                 {"STATE"},
                 {"PUT/S", true},
                 {"GET/S", true},
                 {"PUT P99 MS", true},
                 {"GET P99 MS", true},
                 {"HINTS", true},
                 {"BYTES", true},
                 {"FREE", true},
                 {"WORK"}});
    for (const Row& row : rows) {
        const auto known = [&row](const std::string& text) { return row.answers ? text : "-"; };
        table.add({row.node, row.state, rate_text(row.puts), rate_text(row.gets),
                   latency_text(row.put_p99), latency_text(row.get_p99),
                   known(std::to_string(row.hints)), known(size(row.stored)), known(size(row.free)),
                   row.work.empty() ? "-" : row.work});
    }
    return table;
}

std::string TopTool::text_of(const Look& now, const std::vector<Row>& rows) const {
    std::string text = fmt::format("{}  ring v{}  {}  {}\n", now.health.ring.cluster,
                                   now.health.newest_ring, time_text(now.sample.wall_ms),
                                   now.health.healthy() ? now.health.verdict() : "degraded");
    text += table_of(rows, false).text();
    for (std::size_t at = 0; at < now.health.reasons.size(); ++at) {
        text += fmt::format("! {}\n  {}\n", now.health.reasons[at], now.health.next[at]);
    }
    return text;
}

nlohmann::ordered_json json_of(const Look& now, const std::vector<Row>& rows,
                               const std::string& schema) {
    nlohmann::ordered_json object = {{"schema", schema},
                                     {"wall_ms", now.sample.wall_ms},
                                     {"ring", now.health.newest_ring},
                                     {"healthy", now.health.healthy()},
                                     {"reasons", now.health.reasons},
                                     {"next", now.health.next}};
    auto nodes = nlohmann::ordered_json::array();
    for (const Row& row : rows) {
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
        nodes.push_back(std::move(node));
    }
    object["nodes"] = std::move(nodes);
    return object;
}

int TopTool::show(const Look& before, const Look& now) const {
    const auto rows = rows_of(before, now);
    if (common_.json()) {
        return print(dumped(json_of(now, rows, common_.reporter().schema())) + "\n");
    }
    if (common_.format() == Format::tsv) {
        return print(table_of(rows, true).tsv());
    }
    // On a terminal, move the cursor home and clear what is below.
    const bool redraws = !once_ && ::isatty(STDOUT_FILENO) == 1;
    return print((redraws ? "\x1b[H\x1b[J" : "") + text_of(now, rows));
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
    catch_interrupt(Interrupt::is_its_end);
    auto next = std::chrono::steady_clock::now() + interval_;
    while (sleep_until(next)) {
        auto now = look(*admin);
        if (now) {
            const int shown = show(*before, *now);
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
