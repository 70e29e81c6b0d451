#include "cli/get/show.h"

#include <fmt/format.h>

#include <filesystem>
#include <nlohmann/json.hpp>
#include <utility>

#include "cli/common/io/files.h"
#include "cli/common/io/filter.h"
#include "cli/common/io/terminal.h"
#include "cli/common/kv/key_io.h"
#include "cli/common/kv/pair_line.h"
#include "cli/common/kv/siblings_advice.h"
#include "cli/common/kv/ttl.h"

namespace dynamo::cli {
namespace {

int print_data(std::string_view bytes) { return write_data(bytes) ? exits::done : exits::server; }

std::string kind_of(const Version& version) {
    return !version.tombstone ? "value" : version.ends_ms != 0 ? "ended" : "deleted";
}

std::string left_of(const Version& version) {
    Values one;
    one.push_back(&version);
    return version.ends_ms == 0 || version.tombstone ? "-" : age_text(time_left(one).count());
}

nlohmann::ordered_json stat_fields(const std::string& key, const Got& got) {
    nlohmann::ordered_json object = {{"schema", "dyn.get/1"}};
    put_bytes(object, "key", key);
    object["siblings"] = got.values().size();
    object["clock_entries"] = got.clock_entries;
    object["answered_by"] = got.node;
    auto list = nlohmann::ordered_json::array();
    for (const Version& version : got.versions) {
        list.push_back(version_fields(version));
    }
    object["versions"] = std::move(list);
    return object;
}

}  // namespace

int Show::key(const std::string& key, const Got& got) const {
    if (settings_.stat) {
        return stat(key, got);
    }
    const auto found = got.values();
    if (common_.json()) {
        return as_json(key, got);
    }
    if (found.empty()) {
        return common_.reporter().no(fmt::format("{}: no such key", printable(key)));
    }
    // Siblings can differ in their expiry; values() reports them.
    if (settings_.ttl && (found.size() == 1 || settings_.all || settings_.resolve)) {
        const auto left = std::chrono::ceil<std::chrono::seconds>(time_left(found)).count();
        return lines(key, {std::to_string(left == 0 ? -1 : left)});
    }
    return values(key, found);
}

int Show::as_json(const std::string& key, const Got& got) const {
    const auto found = got.values();
    nlohmann::ordered_json object = {{"schema", "dyn.get/1"}};
    object.update(got_fields(key, got));
    if (settings_.resolve && found.size() > 1) {
        const auto chosen = resolved(found);
        if (!chosen) {
            return common_.reporter().error(chosen.error(), key);
        }
        object.erase("value");
        put_bytes(object, "value", *chosen);
    }
    if (settings_.sibling_directory && !found.empty()) {
        const auto names = files_of(found);
        if (!names) {
            return common_.reporter().error(names.error(), key);
        }
        auto list = nlohmann::ordered_json::array();
        for (const std::string& name : *names) {
            list.push_back(as_utf8(name));
        }
        object["files"] = std::move(list);
    }
    if (settings_.trace) {
        object["trace"] = trace_json(named_trace(common_, got.trace));
    }
    const bool chosen = settings_.all || settings_.resolve || settings_.sibling_directory;
    const int printed = print_data(dumped(object) + "\n");
    return printed != exits::done        ? printed
           : found.empty()               ? exits::no
           : found.size() > 1 && !chosen ? exits::conflict
                                         : exits::done;
}

int Show::values(const std::string& key, const Values& values) const {
    if (settings_.sibling_directory) {
        const auto names = files_of(values);
        if (!names) {
            return common_.reporter().error(names.error(), key);
        }
        return lines(key, {names->begin(), names->end()});
    }
    if (settings_.all) {
        return lines(key, bytes_of(values));
    }
    if (values.size() > 1 && !settings_.resolve) {
        return common_.reporter().error(
            Error{Code::conflict, fmt::format("{} siblings", values.size())}, key,
            "list them with --all, choose one with --resolve, or merge them with dyn-merge" +
                siblings_advice(common_, key));
    }
    const auto value = values.size() > 1 ? resolved(values) : values.front()->value;
    if (!value) {
        return common_.reporter().error(value.error(), key);
    }
    if (common_.in_cells()) {
        return lines(key, {*value});
    }
    return write_value(common_.nul() ? *value + '\0' : *value) ? exits::done : exits::server;
}

/// Prints each value on its own line.
int Show::lines(const std::string& key, const std::vector<std::string_view>& texts) const {
    std::string out;
    for (const std::string_view text : texts) {
        if (!common_.in_cells()) {
            out += text;
            // The output of a command already ends in a line feed.
            out.append(common_.nul() || !text.ends_with('\n') ? 1 : 0, common_.separator());
            continue;
        }
        const auto line = pair_line(common_, key, text);
        if (!line) {
            return common_.reporter().error(line.error(), key);
        }
        out += *line;
    }
    return print_data(out);
}

Result<std::string> Show::resolved(const Values& values) const {
    if (*settings_.resolve == "newest") {
        return newest(values).value;
    }
    // The result is only printed, so no limit of the store applies.
    constexpr std::size_t most = 1u << 30;
    return run_on_values(settings_.resolve->substr(4), bytes_of(values), CommandInput::ours, most);
}

Result<std::vector<std::string>> Show::files_of(const Values& values) const {
    const std::string& directory = *settings_.sibling_directory;
    std::error_code ignored;
    if (std::filesystem::exists(directory, ignored) &&
        !std::filesystem::is_empty(directory, ignored)) {
        return fail(Code::bad_request, fmt::format("{} exists and is not empty", directory));
    }
    return write_values(directory, bytes_of(values));
}

int Show::stat(const std::string& key, const Got& got) const {
    const bool absent = got.values().empty();
    if (common_.json()) {
        nlohmann::ordered_json object = stat_fields(key, got);
        if (settings_.trace) {
            object["trace"] = trace_json(named_trace(common_, got.trace));
        }
        const int printed = print_data(dumped(object) + "\n");
        return printed == exits::done && absent ? exits::no : printed;
    }
    Table table(
        {{"KEY"}, {"VERSION"}, {"KIND"}, {"BYTES", true}, {"CLOCK", true}, {"WRITTEN"}, {"LEFT"}});
    for (const Version& version : got.versions) {
        table.add({printable(common_.key_text(key)),
                   fmt::format("{}:{}", version.node, version.counter), kind_of(version),
                   std::to_string(version.value.size()), std::to_string(got.clock_entries),
                   time_text(version.wall_ms), left_of(version)});
    }
    const bool tsv = common_.format() == Format::tsv;
    const int printed =
        got.versions.empty() ? exits::done : print_data(tsv ? table.tsv() : table.text());
    return printed == exits::done && absent
               ? common_.reporter().no(fmt::format("{}: no such key", printable(key)))
               : printed;
}

}  // namespace dynamo::cli
