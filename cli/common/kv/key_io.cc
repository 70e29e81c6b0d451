#include "cli/common/kv/key_io.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <tuple>

#include "cli/common/kv/ttl.h"

namespace dynamo::cli {

nlohmann::ordered_json got_fields(std::string_view key, const Got& got) {
    nlohmann::ordered_json object;
    put_bytes(object, "key", key);
    const auto values = got.values();
    if (values.size() == 1) {
        put_bytes(object, "value", values.front()->value);
    } else {
        object["value"] = nullptr;
    }
    object["siblings"] = values.size();
    if (values.size() > 1) {
        auto list = nlohmann::ordered_json::array();
        for (const Version* version : values) {
            nlohmann::ordered_json one;
            put_bytes(one, "value", version->value);
            one["wall_ms"] = version->wall_ms;
            one["node"] = as_utf8(version->node);
            list.push_back(std::move(one));
        }
        object["values"] = std::move(list);
    }
    if (const auto left = time_left(values); left.count() > 0) {
        object["ttl"] = static_cast<double>(left.count()) / 1000;
    }
    if (got.is_counter) {
        object["is_counter"] = true;
    }
    object["context"] = to_text(got.context);
    return object;
}

nlohmann::ordered_json version_fields(const Version& version) {
    return {{"node", as_utf8(version.node)},
            {"birth", std::to_string(version.birth)},
            {"counter", std::to_string(version.counter)},
            {"wall_ms", version.wall_ms},
            {"bytes", version.value.size()},
            {"tombstone", version.tombstone},
            {"ends_ms", version.ends_ms}};
}

std::vector<TraceStep> named_trace(const CommonOptions& common, std::vector<TraceStep> trace) {
    auto admin = common.open_admin();
    const auto ring = admin ? admin->ring() : std::unexpected(admin.error());
    if (!ring) {
        return trace;
    }
    std::vector<NodeInfo> nodes = ring->nodes;
    nodes.insert(nodes.end(), ring->leaving.begin(), ring->leaving.end());
    for (TraceStep& step : trace) {
        const auto node = std::ranges::find_if(nodes, [&step](const NodeInfo& info) {
            return step.node.size() == 8 && info.id.starts_with(step.node);
        });
        step.node = node == nodes.end() ? step.node : node->name;
    }
    return trace;
}

void declare_trace(App& app, bool& trace) {
    app.flag({.letter = "",
              .name = "--trace",
              .help = "print on standard error which node coordinated, which nodes were asked, and "
                      "when each answered"},
             trace);
}

std::string trace_text(const std::vector<TraceStep>& trace) {
    std::string out;
    for (const TraceStep& step : trace) {
        out += fmt::format("{:>9.3f} ms  {}  {}\n", static_cast<double>(step.at.count()) / 1000,
                           printable(step.node), printable(step.what));
    }
    return out;
}

nlohmann::ordered_json trace_json(const std::vector<TraceStep>& trace) {
    auto list = nlohmann::ordered_json::array();
    for (const TraceStep& step : trace) {
        list.push_back({{"at_us", step.at.count()},
                        {"node", as_utf8(step.node)},
                        {"what", as_utf8(step.what)}});
    }
    return list;
}

const Version& newest(const std::vector<const Version*>& values) {
    const auto order = [](const Version* version) {
        return std::tie(version->wall_ms, version->node, version->birth, version->counter);
    };
    return **std::ranges::max_element(values, {}, order);
}

std::vector<std::string_view> bytes_of(const std::vector<const Version*>& values) {
    std::vector<std::string_view> octets;
    octets.reserve(values.size());
    for (const Version* version : values) {
        octets.emplace_back(version->value);
    }
    return octets;
}

}  // namespace dynamo::cli
