#include "cli/common/cluster/prometheus.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <set>
#include <utility>

#include "cli/common/io/output.h"

namespace dynamo::cli {
namespace {

constexpr double microseconds = 1e-6;

/// The place of one statistic in the output: a metric family, and a line in it.
struct Metric {
    std::string family;
    std::string type;
    std::string help;
    std::string suffix;  ///< appended to the name of the family: "_count"
    std::string label;   ///< in addition to the node: `quantile="0.99"`
    double scale = 1;
};

struct Family {
    std::string type;
    std::string help;
    std::string lines;
};

std::string metric_name(std::string dotted) {
    std::ranges::replace_if(dotted, [](unsigned char c) { return std::isalnum(c) == 0; }, '_');
    return "dynamo_" + dotted;
}

std::string help_escaped(std::string_view text) {
    std::string out;
    for (const char c : text) {
        out += c == '\\' ? "\\\\" : c == '\n' ? "\\n" : std::string(1, c);
    }
    return out;
}

std::string label_escaped(std::string_view text) {
    std::string out;
    for (const char c : help_escaped(as_utf8(text))) {
        out += c == '"' ? "\\\"" : std::string(1, c);
    }
    return out;
}

/// "p99_9" is the quantile 0.999.
std::string quantile_of(const std::string& last) {
    std::string digits = last.substr(1);
    std::erase(digits, '_');
    return digits == "50" ? "0.5" : "0." + digits;
}

/// Moves the unit to the end, before _total: bytes_in becomes in_bytes.
std::string unit_last(std::string name) {
    for (const auto& [from, to] :
         {std::pair{"bytes_in", "in_bytes"}, std::pair{"bytes_out", "out_bytes"}}) {
        if (name.ends_with(from)) {
            name.replace(name.size() - std::string(from).size(), std::string::npos, to);
        }
    }
    return name;
}

Metric metric_of(const std::string& name, const std::map<std::string, double>& all) {
    const auto dot = name.rfind('.');
    const std::string base = name.substr(0, dot);
    const std::string last = dot == std::string::npos ? "" : name.substr(dot + 1);
    const std::string summary = metric_name(base) + "_seconds";
    const std::string summary_help = base + " in seconds";
    switch (kind_of(name)) {
        case StatKind::quantile:
            return {summary,
                    "summary",
                    summary_help,
                    "",
                    fmt::format(",quantile=\"{}\"", quantile_of(last)),
                    microseconds};
        case StatKind::peak:
            return {metric_name(base) + "_max_seconds",
                    "gauge",
                    base + " in seconds, the longest",
                    "",
                    "",
                    microseconds};
        case StatKind::gauge:

            if (name.ends_with("_ms")) {
                const std::string stem = name.substr(0, name.rfind('_'));
                return {
                    metric_name(stem) + "_seconds", "gauge", stem + " in seconds", "", "", 1e-3};
            }
            return {metric_name(name), "gauge", name + " as it is now", "", "", 1};
        case StatKind::counter:
            break;
    }
    if (last == "sum" && all.contains(base + ".p50")) {
        return {summary, "summary", summary_help, "_sum", "", microseconds};
    }
    if (last == "count" && all.contains(base + ".p50")) {
        return {summary, "summary", summary_help, "_count", "", 1};
    }
    const std::string counted = last == "count" ? base : unit_last(name);
    return {
        metric_name(counted) + "_total", "counter", name + " since the daemon's start", "", "", 1};
}

/// These were released as counters, so their names end like one; only an untyped metric may.
bool has_counter_name(const std::string& name) {
    return name == "background.fixed" || name == "storage.shards" || name == "storage.set_aside";
}

/// Returns "put.latency" for "put.latency.le_500"; empty for a statistic that is no bucket.
std::string histogram_of(const std::string& name) {
    const auto at = name.rfind(".le_");
    return at == std::string::npos ? "" : name.substr(0, at);
}

/// A latency has a summary of that name, so its histogram is called duration.
void add_histogram(std::map<std::string, Family>& families, const std::string& base,
                   const std::map<std::string, double>& all, const std::string& label) {
    const bool is_time = base.ends_with(".latency");
    const double per_unit = is_time ? 1e6 : 1;
    const std::string name =
        is_time ? metric_name(base.substr(0, base.rfind('.'))) + "_duration_seconds"
                : metric_name(base);
    std::map<double, double> buckets;
    for (const auto& [stat, value] : all) {
        if (histogram_of(stat) == base) {
            buckets[std::strtod(stat.c_str() + stat.rfind('_') + 1, nullptr) / per_unit] = value;
        }
    }
    const auto total = [&](const char* part) {
        return all.contains(base + part) ? all.at(base + part) : 0;
    };
    Family& family = families[name];
    family.type = "histogram";
    family.help = base + (is_time ? " in seconds" : "") + " since the daemon's start";
    for (const auto& [bound, count] : buckets) {
        family.lines += fmt::format("{}_bucket{{{},le=\"{}\"}} {}\n", name, label, bound, count);
    }
    family.lines +=
        fmt::format("{0}_bucket{{{1},le=\"+Inf\"}} {2}\n{0}_sum{{{1}}} {3}\n{0}_count{{{1}}} {2}\n",
                    name, label, total(".count"), total(".sum") / per_unit);
}

}  // namespace

std::string prometheus_of(const Sample& sample,
                          const std::function<bool(const std::string&)>& wanted) {
    std::map<std::string, Family> families;
    Family& up = families["dynamo_up"];
    up.type = "gauge";
    up.help = "whether the node answered dyn-stats";
    for (const NodeStats& node : sample.nodes) {
        const std::string label = fmt::format("node=\"{}\"", label_escaped(node.name));
        up.lines += fmt::format("dynamo_up{{{}}} {}\n", label, node.stats ? 1 : 0);
        if (!node.stats) {
            continue;
        }
        const auto add = [&](const Metric& metric, double value) {
            Family& family = families[metric.family];
            family.type = metric.type;
            family.help = metric.help;
            family.lines += fmt::format("{}{}{{{}{}}} {}\n", metric.family, metric.suffix, label,
                                        metric.label, value * metric.scale);
        };
        std::set<std::string> histograms;
        for (const auto& [name, value] : *node.stats) {
            if (!wanted(name) || name == "get.values.count" || name == "get.values.sum") {
                continue;
            }
            // Released scripts run promtool, which objects to the word counter in this name.
            if (name == "set_counter.count" && value == 0) {
                continue;
            }
            if (const std::string base = histogram_of(name); !base.empty()) {
                histograms.insert(base);
                continue;
            }
            add(metric_of(name, *node.stats), value);
            if (has_counter_name(name)) {
                add({metric_name(name) + "_total", "untyped", name + " under its older name", "",
                     "", 1},
                    value);
            }
        }
        for (const std::string& base : histograms) {
            add_histogram(families, base, *node.stats, label);
        }
    }
    std::string out;
    for (const auto& [name, family] : families) {
        out += fmt::format("# HELP {0} {1}\n# TYPE {0} {2}\n{3}", name, help_escaped(family.help),
                           family.type, family.lines);
    }
    return out;
}

}  // namespace dynamo::cli
