#include "cli/diff/report.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/common/cluster/print.h"
#include "cli/common/io/terminal.h"
#include "cli/common/kv/key_list.h"

namespace dynamo::cli {
namespace {

using Kind = KeyDifference::Kind;
constexpr std::string_view signs = "<>+-!T?";
constexpr std::array<std::string_view, 7> kind_names = {
    "only_first", "only_second", "first_newer",       "second_newer",
    "concurrent", "tombstone",   "under_changed_leaf"};

std::string values_of(const std::string& side, const HeldCopy& copy) {
    if (copy.damaged) {
        return fmt::format("    {}: damaged\n", side);
    }
    if (copy.versions.empty()) {
        return fmt::format("    {}: nothing\n", side);
    }
    std::string text;
    for (const Version& version : copy.versions) {
        text += fmt::format(
            "    {}: {}  {}:{}  {}{}\n", side,
            version.tombstone ? "deleted" : "'" + shortened(printable(version.value)) + "'",
            version.node, version.counter, time_text(version.wall_ms),
            version.ends_ms == 0 ? "" : "  expires " + time_text(version.ends_ms));
    }
    return text;
}

/// Last-write-wins for a whole cluster is the same as in all its rules.
std::vector<PrefixRule> effective_rules(const DumpSettings& settings) {
    std::vector<PrefixRule> rules = settings.rules;
    if (settings.last_write_wins && (rules.empty() || !rules.front().prefix.empty())) {
        rules.insert(rules.begin(), PrefixRule{});
    }
    for (PrefixRule& rule : rules) {
        rule.last_write_wins |=
            settings.last_write_wins && rule.consistency == PrefixRule::Consistency::ordinary;
    }
    return rules;
}

}  // namespace

void DiffReport::tell_rules(const std::array<std::string, 2>& names,
                            const std::array<DumpSettings, 2>& sides, const KeyScope& keys) {
    for (const std::size_t side : {0U, 1U}) {
        const auto others = effective_rules(sides[1 - side]);
        for (const PrefixRule& rule : effective_rules(sides[side])) {
            if (std::ranges::count(others, rule) > 0 || !keys.overlaps(rule.prefix)) {
                continue;
            }
            ++rules_;
            // Standard output has one key in each line.
            common_.reporter().warn(
                fmt::format("only {} has the rule {}", names[side], rule_text(rule)));
        }
    }
}

Result<void> DiffReport::tell(const std::string& first, const std::string& second,
                              const KeyDifference& difference) {
    ++by_partition_[difference.partition][static_cast<std::size_t>(difference.kind)];
    const bool is_new = keys_found_.insert(difference.key).second;
    std::string out;
    if (style_.keys) {
        out = is_new ? key_line(common_, difference.key) : "";
    } else if (!style_.summary) {
        const Sides sides{first, second};
        out = common_.json() ? json_of(sides, difference) : line_of(sides, difference);
    }
    if (!out.empty() && !write_data(out)) {
        return fail(Code::storage, "");
    }
    return {};
}

std::string DiffReport::text_of(const Sides& sides, Kind kind) const {
    const auto& [first, second] = sides;
    std::string text;
    switch (kind) {
        case Kind::only_first:
            text = fmt::format("only {}", first);
            break;
        case Kind::only_second:
            text = fmt::format("only {}", second);
            break;
        case Kind::first_newer:
            text = fmt::format("newer in {}", first);
            break;
        case Kind::second_newer:
            text = fmt::format("newer in {}", second);
            break;
        case Kind::concurrent:
            text = "concurrent";
            break;
        case Kind::tombstone:
            text = "deletes differ";
            break;
        case Kind::under_changed_leaf:
            text = "under a leaf that differs";
            break;
    }
    if (style_.name_first) {
        return fmt::format("{}, {} against {}", text, first, second);
    }
    return style_.name_second ? fmt::format("{}, against {}", text, second) : text;
}

std::string DiffReport::line_of(const Sides& sides, const KeyDifference& difference) const {
    const char sign = signs[static_cast<std::size_t>(difference.kind)];
    const std::string key = key_cell(common_, difference.key);
    if (common_.format() == Format::tsv) {
        return fmt::format("{}\t{}\t{}\t{}\t{}{}", sign, key, sides.first, sides.second,
                           difference.partition, common_.separator());
    }
    std::string text = fmt::format("{} {}  {}{}", sign, padded(key, 12),
                                   text_of(sides, difference.kind), common_.separator());
    if (style_.values) {
        text +=
            values_of(sides.first, difference.first) + values_of(sides.second, difference.second);
    }
    return text;
}

std::string DiffReport::json_of(const Sides& sides, const KeyDifference& difference) const {
    nlohmann::ordered_json object;
    put_bytes(object, "key", difference.key);
    object["partition"] = difference.partition;
    object["kind"] = kind_names[static_cast<std::size_t>(difference.kind)];
    object["first"] = sides.first;
    object["second"] = sides.second;
    if (style_.values) {
        for (const auto& [name, copy] : {std::pair{"held_by_first", &difference.first},
                                         {"held_by_second", &difference.second}}) {
            auto& versions = object[name] = nlohmann::ordered_json::array();
            for (const Version& version : copy->versions) {
                nlohmann::ordered_json one;
                if (version.tombstone) {
                    one["value"] = nullptr;
                } else {
                    put_bytes(one, "value", version.value);
                }
                one["tombstone"] = version.tombstone;
                one["dot"] = fmt::format("{}:{}", version.node, version.counter);
                if (version.ends_ms != 0) {
                    one["ends_ms"] = version.ends_ms;
                }
                versions.push_back(std::move(one));
            }
        }
    }
    return dumped(object) + "\n";
}

void DiffReport::print_summary() const {
    if (!style_.summary) {
        return;
    }
    Table table({{"PARTITION", true},
                 {"KEYS", true},
                 {"<", true},
                 {">", true},
                 {"+", true},
                 {"-", true},
                 {"!", true},
                 {"T", true},
                 {"?", true}});
    std::string lines;
    for (const auto& [partition, counts] : by_partition_) {
        std::uint64_t keys = 0;
        nlohmann::ordered_json object = {{"partition", partition}};
        std::vector<std::string> row = {std::to_string(partition), ""};
        for (std::size_t kind = 0; kind < counts.size(); ++kind) {
            keys += counts[kind];
            row.push_back(std::to_string(counts[kind]));
            object[std::string(kind_names[kind])] = counts[kind];
        }
        row[1] = std::to_string(keys);
        table.add(std::move(row));
        lines += dumped(object) + "\n";
    }
    if (!by_partition_.empty()) {
        static_cast<void>(write_out(common_.json()                    ? lines
                                    : common_.format() == Format::tsv ? table.tsv()
                                                                      : table.text()));
    }
}

}  // namespace dynamo::cli
