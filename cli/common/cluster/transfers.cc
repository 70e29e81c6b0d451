#include "cli/common/cluster/transfers.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "cli/common/cluster/pace.h"
#include "cli/common/io/progress.h"
#include "libdynamo/os/cluster_clock.h"

namespace dynamo::cli {
namespace {

std::string known_count_text(const std::optional<unsigned>& count) {
    return count ? std::to_string(*count) : "-";
}

std::string state_text(const NodeTransfer& row) {
    if (!row.blocker.empty()) {
        return row.blocker;
    }
    // Hints are delivered last.
    const std::string does = !row.gains && row.left == 0u && row.work.hints > 0
                                 ? fmt::format("delivers {} hints", row.work.hints)
                                 : "moves";
    std::string text = row.pace && row.pace->fixed ? does + " at " + pace_text(*row.pace) : does;
    if (row.work.move_limit > 0) {
        text += ", limited to " + bytes_text(row.work.move_limit) + "/s";
    }
    if (row.work.move_rate > 0) {
        text += ", measured " + bytes_text(row.work.move_rate) + "/s";
    }
    return text;
}

std::string bytes_and_time_text(const ClusterHealth::Progress& made) {
    const std::string left = made.left_ms ? "  " + age_text(*made.left_ms) + " left" : "";
    return bytes_text(made.done_bytes()) + " of " + bytes_text(made.total_bytes()) + left;
}

}  // namespace

Table transfers_table(const std::vector<NodeTransfer>& rows) {
    Table table({{"NODE"}, {"DOES"}, {"LEFT", true}, {"DONE", true}, {"FROM"}, {"STATE"}});
    for (const NodeTransfer& row : rows) {
        table.add({row.node, row.gains ? "takes over" : "hands over", known_count_text(row.left),
                   known_count_text(row.done),
                   row.partners.empty() ? "-" : fmt::format("{}", fmt::join(row.partners, ",")),
                   state_text(row)});
    }
    return table;
}

nlohmann::ordered_json transfers_json(const RingView& ring, const std::vector<NodeTransfer>& rows) {
    auto list = nlohmann::ordered_json::array();
    for (const NodeTransfer& row : rows) {
        nlohmann::ordered_json one = {{"node", as_utf8(row.node)},
                                      {"does", row.gains ? "takes_over" : "hands_over"}};
        if (row.left) {
            one["left"] = *row.left;
        }
        if (row.done) {
            one["done"] = *row.done;
        }
        if (row.gains) {
            one["from"] = row.partners;
        }
        one["blocker"] = nullptr;
        if (!row.blocker.empty()) {
            one["blocker"] = as_utf8(row.blocker);
        }
        if (row.pace) {
            one["pace"] = pace_json(*row.pace);
        }
        if (row.work.move_steps) {
            one["rate"] = row.work.move_rate;
            one["limit"] = row.work.move_limit;
        }
        list.push_back(std::move(one));
    }
    auto partitions = nlohmann::ordered_json::array();
    for (const MovingPartition& moving : ring.moving) {
        partitions.push_back({{"partition", moving.partition},
                              {"from", moving.from},
                              {"waiting", moving.waiting},
                              {"complete", moving.complete}});
    }
    return {{"schema", "dyn.ring/1"},
            {"ring", ring.number},
            {"transfers", std::move(list)},
            {"partitions", std::move(partitions)}};
}

Result<std::uint64_t> wait_with_progress(Admin& admin, std::uint64_t ring,
                                         std::chrono::milliseconds idle_timeout) {
    Progress progress("partition copies");
    std::optional<ClusterHealth::Progress> made;
    const auto show = [&](unsigned done, unsigned total) {
        if (made && made->total_bytes() > 0) {
            progress.show(made->percent() / 100.0, bytes_and_time_text(*made));
        } else {
            progress.show(done, 0, static_cast<double>(done) / total);
        }
    };
    WaitOptions options{.idle_timeout = idle_timeout, .on_progress = show};
    options.set_on_survey(
        [&made](const ClusterHealth& survey) { made = survey.progress(cluster_now_ms()); });
    auto at_rest = wait_until_at_rest(admin, ring, options);
    progress.clear();
    return at_rest;
}

}  // namespace dynamo::cli
