#include "cli/ring/drain.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <nlohmann/json.hpp>

#include "cli/common/tool/connected.h"
#include "dynamo/stop.h"

namespace dynamo::cli {
namespace {

std::vector<std::string> texts_of(const std::vector<Operand>& operands) {
    std::vector<std::string> texts;
    std::ranges::transform(operands, std::back_inserter(texts), &Operand::text);
    return texts;
}

int report_failure(const Reporter& reporter, const DrainError& error) {
    return reporter.error(error.cause, error.about, error.next);
}

}  // namespace

void RingDrain::build(App& app) {
    const OperandText nodes = {.name = "NODE...",
                               .help = "names of nodes, such as all of one machine",
                               .least = 1,
                               .most = 1000,
                               .complete = CommonOptions::live_nodes};
    App& drain = app.verb("drain", "prepare nodes for a stop: other nodes take over their work");
    drain.operands(nodes, operands_);
    drain.flag({.letter = "",
                .name = "--accept-outage",
                .help = "continue although requests may fail while the nodes are stopped"},
               accept_outage_);
    drain.action(connected(common_, this, &RingDrain::drain, &CommonOptions::open_prompt_admin));
    App& undrain = app.verb("undrain", "end the drain of nodes");
    undrain.operands(nodes, operands_);
    undrain.action(
        connected(common_, this, &RingDrain::undrain, &CommonOptions::open_prompt_admin));
}

int RingDrain::drain(Admin& admin) {
    const Reporter reporter = common_.reporter();
    const auto drained =
        drain_nodes(admin, texts_of(operands_),
                    {.accept_outage = accept_outage_, .idle_timeout = common_.timeout()});
    if (!drained) {
        return report_failure(reporter, drained.error());
    }
    const bool one = drained->names.size() == 1;
    reporter.remark(fmt::format(
        "{} may be stopped; until {} back, {} partitions have {}{} of {} copies",
        fmt::join(drained->names, " and "), one ? "it is" : "they are", drained->partitions,
        one ? "" : "at least ", drained->copies_left, drained->copies));
    return say(drained->names, {{"drained", true},
                                {"partitions", drained->partitions},
                                {"copies_left", drained->copies_left}});
}

int RingDrain::undrain(Admin& admin) {
    const Reporter reporter = common_.reporter();
    const auto names = undrain_nodes(admin, texts_of(operands_));
    if (!names) {
        return report_failure(reporter, names.error());
    }
    reporter.remark(fmt::format("{} {} not drained any more", fmt::join(*names, " and "),
                                names->size() == 1 ? "is" : "are"));
    return say(*names, {{"drained", false}});
}

int RingDrain::say(const std::vector<std::string>& nodes,
                   const nlohmann::ordered_json& fields) const {
    if (!common_.json()) {
        return exits::done;
    }
    nlohmann::ordered_json object = {{"schema", common_.reporter().schema()}};
    if (nodes.size() == 1) {
        object["node"] = nodes.front();
    }
    object.update(fields);
    object["nodes"] = nodes;
    return print(dumped(object) + "\n");
}

}  // namespace dynamo::cli
