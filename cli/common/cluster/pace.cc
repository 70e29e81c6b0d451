#include "cli/common/cluster/pace.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <string_view>
#include <utility>

#include "cli/common/cluster/pairs.h"
#include "cli/common/io/output.h"
#include "libdynamo/text/phrases.h"
#include "libdynamo/text/units.h"

namespace dynamo::cli {
namespace {

/// The lowest rate that a daemon accepts. `pause` sets it.
constexpr std::uint64_t standstill = 1024;
constexpr std::uint64_t by_latency = 0;

Result<std::uint64_t> pace_from_text(const std::string& text) {
    if (text == "auto" || text == "resume") {
        return by_latency;
    }
    if (text == "pause") {
        return standstill;
    }
    return rate_from_text(text);
}

}  // namespace

nlohmann::ordered_json pace_json(const BackgroundPace& pace) {
    return {{"rate", pace.rate},
            {"fixed", pace.fixed},
            {"idle", pace.idle},
            {"p99_us", pace.p99_us},
            {"target_us", pace.target_us}};
}

Result<std::uint64_t> rate_from_text(const std::string& text) {
    std::string_view left = text;
    if (left.ends_with("/s")) {
        left.remove_suffix(2);
    }
    const std::uint64_t rate = size_in(left).value_or(0);
    constexpr std::uint64_t most = std::uint64_t{1} << 40;
    if (rate < 1024 || rate > most) {
        return fail(
            Code::bad_request,
            fmt::format(
                "'{}' is not a rate from 1KiB to 1024GiB per second; write for example 4MiB",
                text));
    }
    return rate;
}

void warn_of_pause(const CommonOptions& common, const RingView& ring) {
    auto admin = common.open_prompt_admin();
    if (!admin) {
        return;
    }
    const auto stats = admin->all_stats_at(addresses_of(ring));
    const auto warn = [&](const std::string& stat, std::string_view what,
                          std::string_view command) {
        std::vector<std::string> names;
        for (std::size_t at = 0; at < stats.size(); ++at) {
            if (stats[at] && stats[at]->contains(stat) && stats[at]->at(stat) == standstill) {
                names.push_back(ring.nodes[at].name);
            }
        }
        if (!names.empty()) {
            common.reporter().warn(fmt::format("{} paused on {}, so this may wait until {}", what,
                                               names_text(names), command));
        }
    };
    warn("background.fixed", "background work is", "dyn-ring throttle auto");
    if (!ring.moving.empty()) {
        warn("moves.limit", "moves are", "dyn-ring throttle --moves auto");
    }
}

void Throttle::build(App& app) {
    App& verb = app.verb("throttle", "set the rate limit of background work");
    verb.operands(
        {.name = "RATE|auto|pause|resume",
         .help = "bytes of records per second at each node, such as 4MiB, until the node restarts; "
                 "pause: 1KiB per second; auto and resume: adapt to the latency of requests",
         .least = 1,
         .most = 1},
        rate_);
    verb.option({.letter = "",
                 .name = "--node",
                 .help = "only this node; may be repeated",
                 .value = "NODE",
                 .complete = CommonOptions::live_nodes,
                 .repeated = true},
                [this](const std::string& name) -> Result<void> {
                    names_.insert(name);
                    return {};
                });
    verb.flag({.letter = "",
               .name = "--moves",
               .help = "limit only the data that moves for a change of the ring; this survives "
                       "restarts, and auto removes it. Without --node it also holds for nodes that "
                       "join later"},
              is_of_moves_);
    verb.action([this] { return set(); });
}

Result<void> Throttle::set_at(Admin& admin, const NodeInfo& node, std::uint64_t rate, Table& table,
                              nlohmann::ordered_json& rows) const {
    if (is_of_moves_) {
        auto done = names_.empty() ? admin.limit_all_moves_at(node.client_address, rate)
                                   : admin.limit_moves_at(node.client_address, rate);
        if (done) {
            table.add({node.name, rate == 0 ? "auto" : bytes_text(rate) + "/s"});
            rows.push_back({{"node", node.name}, {"move_limit", rate}});
        } else if (done.error().code == Code::unknown_op) {
            done.error().message =
                "a release before 0.16 has no limit of moves; upgrade it, or leave out --moves";
        }
        return done;
    }
    const auto pace = admin.throttle_at(node.client_address, rate);
    if (!pace) {
        return std::unexpected(pace.error());
    }
    table.add({node.name, pace_text(*pace)});
    rows.push_back({{"node", node.name}, {"pace", pace_json(*pace)}});
    return {};
}

int Throttle::set() {
    const Reporter reporter = common_.reporter();
    const auto rate = pace_from_text(rate_.front().text);
    if (!rate) {
        return reporter.usage(rate.error(), "or auto, pause or resume");
    }
    auto with = common_.open_with_ring();
    if (!with) {
        return reporter.error(with.error());
    }
    bool all = true;
    Table table({{"NODE"}, {is_of_moves_ ? "MOVES" : "PACE", true}});
    nlohmann::ordered_json rows = nlohmann::ordered_json::array();
    // Leaving nodes also have background work, and joining nodes will have.
    std::vector<NodeInfo> nodes = with->ring.nodes;
    nodes.insert(nodes.end(), with->ring.leaving.begin(), with->ring.leaving.end());
    for (const StagedChange& change : with->ring.staged) {
        if (change.kind == "add") {
            nodes.push_back(change.node);
        }
    }
    for (const std::string& name : names_) {
        if (std::ranges::find(nodes, name, &NodeInfo::name) == nodes.end()) {
            return reporter.usage(Error{Code::bad_request, "no member is named " + name});
        }
    }
    for (const NodeInfo& node : nodes) {
        if (!names_.empty() && !names_.contains(node.name)) {
            continue;
        }
        if (const auto done = set_at(with->admin, node, *rate, table, rows); !done) {
            static_cast<void>(reporter.error(
                done.error(), node.name,
                "this node keeps its old setting; repeat the command when it answers"));
            all = false;
        }
    }
    static_cast<void>(
        write_out(common_.json() ? dumped({{"schema", reporter.schema()}, {"nodes", rows}}) + "\n"
                  : common_.format() == Format::tsv ? table.tsv()
                                                    : table.text()));
    return all ? exits::done : exits::partial;
}

}  // namespace dynamo::cli
