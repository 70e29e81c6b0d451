#include "cli/keys/sizes.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <nlohmann/json.hpp>
#include <ranges>

#include "cli/common/kv/key_list.h"
#include "cli/common/lists/csv.h"

namespace dynamo::cli {

void KeySizes::add(const KeyInfo& info) {
    if (!wanted_.by_prefix) {
        largest_.insert({info.bytes, info.key, 1});
        if (largest_.size() > wanted_.largest) {
            largest_.erase(std::prev(largest_.end()));
        }
        return;
    }
    const std::size_t skipped = wanted_.scope.prefix_of(info.key)->size();
    const auto end = info.key.find_first_of(wanted_.delimiters, skipped);
    Row& row = prefixes_[info.key.substr(0, end == std::string::npos ? skipped : end + 1)];
    row.bytes += info.bytes;
    ++row.keys;
}

std::string KeySizes::text(const CommonOptions& common) const {
    std::set<Row> rows = largest_;
    for (const auto& [prefix, row] : prefixes_) {
        rows.insert({row.bytes, prefix, row.keys});
    }
    const bool counts = wanted_.by_prefix;
    const std::string title = counts ? "prefix" : "key";
    Table table({{"BYTES", true}, {"KEY"}});
    if (counts) {
        table = Table({{"BYTES", true}, {"KEYS", true}, {"PREFIX"}});
    }
    std::string out = common.format() != Format::csv ? ""
                      : counts                       ? common.csv_titles({"bytes", "keys", title})
                                                     : common.csv_titles({"bytes", title});
    for (const Row& row :
         rows | std::views::take(wanted_.largest == 0 ? rows.size() : wanted_.largest)) {
        const std::string bytes = std::to_string(row.bytes);
        const std::string keys = std::to_string(row.keys);
        const std::string name = common.key_text(row.name);
        if (common.json()) {
            nlohmann::ordered_json object;
            put_bytes(object, title, row.name);
            object.update({{"bytes", row.bytes}, {"keys", row.keys}});
            out += dumped(object) + "\n";
        } else if (common.format() == Format::csv) {
            out += counts ? csv_line({bytes, keys, name}) : csv_line({bytes, name});
        } else if (common.format() == Format::tsv) {
            out += fmt::format("{}\t{}{}{}", bytes, counts ? keys + "\t" : "",
                               name.empty() ? "" : key_cell(common, row.name), common.separator());
        } else if (counts) {
            table.add({bytes_text(row.bytes), keys,
                       printable(name) + (std::ranges::count(wanted_.scope.prefixes(), row.name) > 0
                                              ? "(others)"
                                              : "")});
        } else {
            table.add({bytes_text(row.bytes), printable(name)});
        }
    }
    return common.format() == Format::human ? table.text() : out;
}

}  // namespace dynamo::cli
