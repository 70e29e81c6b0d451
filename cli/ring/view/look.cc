#include "cli/ring/view/look.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <nlohmann/json.hpp>

#include "cli/common/cluster/print.h"
#include "cli/common/io/files.h"
#include "cli/common/io/output.h"
#include "cli/common/io/terminal.h"
#include "cli/common/report/report.h"
#include "cli/common/report/svg.h"
#include "cli/common/tool/connected.h"
#include "cli/common/tool/only_seed.h"
#include "cli/ring/view/difference.h"
#include "cli/ring/view/round_trip.h"
#include "cli/ring/view/show.h"
#include "dynamo/health.h"
#include "libdynamo/text/phrases.h"

namespace dynamo::cli {
namespace {

/// Returns $COLUMNS, else the width of the terminal, else 80.
std::size_t columns_wanted() {
    constexpr std::uint64_t most = 10'000;
    if (const char* columns = std::getenv("COLUMNS")) {
        if (const auto number = number_from_text(columns, most); number && *number > 0) {
            return *number;
        }
    }
    const std::size_t columns = terminal_size().columns;
    return columns > 0 ? columns : 80;
}

}  // namespace

void RingLook::build(App& app) {
    App& show = app.verb("show", "draw which node owns which partitions, and how much they hold");
    show.option({.letter = "",
                 .name = "--partition",
                 .help = "only this partition: its positions, size, owners and fallbacks",
                 .value = "P"},
                partitions_)
        .excludes = {"--node"};
    show.option({.letter = "",
                 .name = "--node",
                 .help = "only the partitions of this node, by rank",
                 .value = "NODE",
                 .complete = CommonOptions::live_nodes},
                nodes_);
    show.flag({.letter = "",
               .name = "--sizes",
               .help = "list the records and bytes of each partition instead"},
              lists_sizes_)
        .excludes = {"--partition", "--node", "--svg"};
    show.option({.letter = "",
                 .name = "--svg",
                 .help = "write a picture of the copies by zone, and of what is at risk or moves, "
                         "to this file instead; - prints it",
                 .value = "FILE"},
                svg_)
        .excludes = {"--partition", "--node"};
    show.modes().not_with({"--svg"}, Elsewhere::warned, {"--format tsv"});
    show.action(connected(common_, this, &RingLook::show));
    app.verb("members",
             "print the members, their addresses, and since which ring they belong to it")
        .action(connected(common_, this, &RingLook::members));
    App& rtt = app.verb("rtt", "print the round-trip time to each node");
    rtt.option({.letter = "",
                .name = "--count",
                .help = "requests to each node; default: 5",
                .value = "N"},
               [this](const std::string& text) -> Result<void> {
                   constexpr std::uint64_t most = 100'000;
                   const auto number = number_from_text(text, most);
                   if (!number || *number == 0) {
                       return fail(Code::bad_request, "write a number from 1 to 100000");
                   }
                   count_ = static_cast<unsigned>(*number);
                   return {};
               });
    rtt.action(connected(common_, this, &RingLook::round_trips));
    app.verb("history", "print the remembered rings and what each of them changed")
        .action(connected(common_, this, &RingLook::history));
    App& diff = app.verb("diff", "compare two rings of the history; exit 1 if they differ");
    diff.operands(
        {.name = "V1 V2", .help = "ring versions from the history: 2 or v2", .least = 2, .most = 2},
        versions_);
    diff.action(connected(common_, this, &RingLook::diff));
    App& report =
        app.verb("report", "write a page with what is wrong, the nodes, the ring and its history");
    report.option({.letter = "",
                   .name = "--html",
                   .help = "the HTML page to write; - prints it",
                   .value = "FILE"},
                  html_);
    report.action([this] { return this->report(); });
}

int RingLook::print_as(const std::string& json, const std::string& tsv,
                       const std::string& text) const {
    return print(common_.json() ? json + "\n" : common_.format() == Format::tsv ? tsv : text);
}

int RingLook::show(Admin& admin) {
    if (svg_) {
        auto prompt = common_.open_prompt_admin();
        const auto seen = prompt ? prompt->health() : std::unexpected(prompt.error());
        const auto written =
            seen ? write_file(*svg_, ring_svg(*seen)) : std::unexpected(seen.error());
        return written ? exits::done : common_.reporter().error(written.error());
    }
    const auto ring = admin.ring();
    if (!ring) {
        return common_.reporter().error(ring.error());
    }
    const bool prints_sizes = lists_sizes_ || (nodes_.empty() && common_.format() != Format::tsv);
    const auto sizes =
        prints_sizes ? admin.partition_sizes(*ring) : PartitionSizes(ring->owners.size());
    return partitions_.empty() && nodes_.empty() ? show_whole(*ring, sizes)
                                                 : show_parts(*ring, sizes);
}

int RingLook::show_whole(const RingView& ring, const PartitionSizes& sizes) {
    nlohmann::ordered_json object = map_json(ring);
    for (const auto& size : sizes) {
        object["sizes"].push_back(size_json(size));
    }
    if (!lists_sizes_) {
        return print_as(dumped(object), map_tsv(ring),
                        map_text(ring, columns_wanted(), colour_wanted()) + totals_text(sizes));
    }
    const int printed = print_as(dumped(object), sizes_table(ring, sizes, true).tsv(),
                                 sizes_table(ring, sizes, false).text());
    const auto unknown = std::ranges::count_if(sizes, [](const auto& size) { return !size; });
    if (printed != exits::done || unknown == 0) {
        return printed;
    }
    return common_.reporter().partial(fmt::format(
        "no owner has told the size of {}: the owners are down, still counting after a start, or "
        "older than release 0.17; see dyn-ring status, and try again",
        count_text(static_cast<std::uint64_t>(unknown), "partition")));
}

int RingLook::show_parts(const RingView& ring, const PartitionSizes& sizes) {
    const Reporter reporter = common_.reporter();
    std::vector<std::string> json;
    std::string tsv;
    std::vector<std::string> texts;
    for (const unsigned partition : partitions_) {
        if (partition >= ring.partitions) {
            return reporter.error(Error{
                Code::bad_request, fmt::format("the ring's partitions are 0 to {}, there is no {}",
                                               ring.partitions - 1, partition)});
        }
        nlohmann::ordered_json object = partition_json(ring, partition);
        object.update(size_json(sizes[partition]));
        json.push_back(dumped(object));
        tsv += partition_tsv(ring, partition);
        texts.push_back(partition_text(ring, partition) + size_line(sizes[partition]));
    }
    for (const std::string& name : nodes_) {
        const auto node = node_by_name(ring, name);
        if (!node) {
            return reporter.error(node.error());
        }
        json.push_back(dumped(node_map_json(ring, *node)));
        tsv += node_tsv(ring, *node);
        texts.push_back(node_text(ring, *node));
    }
    return print_as(join_texts(json, "\n"), tsv, join_texts(texts, "\n"));
}

int RingLook::members(Admin& admin) {
    const Reporter reporter = common_.reporter();
    const auto seen = admin.health();
    if (!seen) {
        return reporter.error(seen.error());
    }
    Table table({{"NODE"},
                 {"ID"},
                 {"ZONE"},
                 {"WEIGHT", true},
                 {"CLIENTS"},
                 {"PEERS"},
                 {"STATE"},
                 {"SINCE"}});
    nlohmann::ordered_json object = {{"schema", reporter.schema()}, {"ring", seen->ring.number}};
    auto list = nlohmann::ordered_json::array();
    for (const MemberReport& member : seen->members) {
        const NodeInfo& node = member.node;
        const Since since = member_since(seen->ring, node.id);
        table.add({printable(node.name), node.id, node.zone.empty() ? "-" : printable(node.zone),
                   std::to_string(node.weight), node.client_address, node.peer_address,
                   member.state, since_text(since)});
        nlohmann::ordered_json one = node_json(node);
        one["state"] = member.state;
        one["since_ring"] = since.ring;
        one["since_exact"] = since.exact;
        list.push_back(std::move(one));
    }
    object["nodes"] = std::move(list);
    return print_as(dumped(object), table.tsv(), table.text());
}

int RingLook::round_trips(CommonOptions::Operator& with) {
    const Reporter reporter = common_.reporter();
    const RingView& ring = with.ring;
    std::vector<RoundTrips> measured;
    for (const NodeInfo& node : ring.nodes) {
        measured.push_back(measure_round_trips(with.admin, node, count_));
    }
    const int printed =
        print_as(dumped(round_trips_json(measured)), round_trips_table(measured).tsv(),
                 round_trips_table(measured).text());
    bool all = true;
    for (const RoundTrips& trips : measured) {
        if (trips.error) {
            all = false;
            reporter.error(*trips.error, trips.node.name);
        }
    }
    if (const auto reached = all ? Result<void>() : check_members_reached(common_); !reached) {
        reporter.warn(reached.error().message);
    }
    return printed == exits::done && !all ? exits::no : printed;
}

int RingLook::diff(Admin& admin) {
    const Reporter reporter = common_.reporter();
    std::vector<RingView> rings;
    for (const Operand& version : versions_) {
        const auto number = number_from_text(
            version.text.substr(version.text.starts_with('v') ? 1 : 0), UINT32_MAX);
        if (!number) {
            return reporter.usage(Error{
                Code::bad_request, "'" + version.text + "' is not a ring version; write 2 or v2"});
        }
        auto ring = admin.ring_version(*number);
        if (!ring) {
            return reporter.error(ring.error());
        }
        rings.push_back(std::move(*ring));
    }
    const RingDifference difference = difference_of(rings.front(), rings.back());
    const int printed = print_as(dumped(difference_json(difference)), difference_tsv(difference),
                                 difference_text(difference));
    return printed == exits::done && !difference.none() ? exits::no : printed;
}

int RingLook::report() {
    const Reporter reporter = common_.reporter();
    if (!html_) {
        return reporter.usage(Error{Code::bad_request, "--html FILE is missing"});
    }
    auto admin = common_.open_prompt_admin();
    if (!admin) {
        return reporter.error(admin.error());
    }
    const auto report = ask_report(*admin);
    if (!report) {
        return reporter.error(report.error());
    }
    const auto written = write_file(*html_, report_html(*report));
    return written ? exits::done : reporter.error(written.error());
}

int RingLook::history(CommonOptions::Operator& with) {
    const RingView& ring = with.ring;
    return print_as(dumped(history_json(ring)), history_table(ring).tsv(),
                    history_table(ring).text());
}

}  // namespace dynamo::cli
