#include "cli/load/folder_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <set>
#include <vector>

#include "cli/common/dumps/chain_input.h"
#include "cli/common/dumps/falls.h"
#include "cli/common/dumps/folder.h"
#include "cli/common/io/interrupt.h"
#include "cli/common/io/output.h"
#include "libdynamo/os/cluster_clock.h"
#include "libdynamo/text/phrases.h"

namespace dynamo::cli {
namespace {

struct CheckedDump {
    const FoundDump* dump = nullptr;
    std::size_t chain = 0;
    std::uint64_t records = 0;
    std::set<std::string> roots = {};  ///< by which a later dump may name it
    std::string state = "sound";
    DumpEnd end = {};
    [[nodiscard]] bool is_usable() const { return state == "sound" || state == "incomplete"; }
    [[nodiscard]] const char* kind() const {
        if (dump->origin.is_salvage) {
            return "salvage";
        }
        return dump->head.is_incremental() ? "incremental" : "full";
    }
};

/// `older`: the dump that it continues, if that is there.
CheckedDump check_dump(const FoundDump& dump, const CheckedDump* older, const Reporter& reporter) {
    CheckedDump checked{&dump};
    const auto input = ChainInput::verified({dump.path});
    if (!input) {
        reporter.error(input.error(), dump.path);
        checked.state = "damaged";
        return checked;
    }
    checked.records = input->records();
    checked.roots = {input->root(), input->shown_root()};
    checked.end = input->end();
    if (older != nullptr && !older->is_usable()) {
        checked.state = "orphaned";
    } else if (dump.head.is_incremental() &&
               (older == nullptr || !older->roots.contains(dump.head.since->root))) {
        reporter.partial(
            missing_link(dump.path, *dump.head.since, "that is not there").error().message);
        checked.state = "gap";
    } else if (!input->is_complete()) {
        checked.state = "incomplete";
    }
    return checked;
}

std::string folder_text(const std::vector<CheckedDump>& dumps, const Reporter& reporter) {
    Table table({{"CHAIN", true},
                 {"TIME"},
                 {"KIND"},
                 {"RECORDS", true},
                 {"SIZE", true},
                 {"STATE"},
                 {"FILE"},
                 {"KEYS", true}});
    auto rows = nlohmann::ordered_json::array();
    for (const CheckedDump& checked : dumps) {
        const FoundDump& dump = *checked.dump;
        table.add({std::to_string(checked.chain), time_text(dump.head.wall_ms), checked.kind(),
                   std::to_string(checked.records), bytes_text(dump.bytes), checked.state,
                   printable(std::filesystem::path(dump.path).filename().string()),
                   checked.end.live_keys ? std::to_string(*checked.end.live_keys) : "-"});
        rows.push_back({{"chain", checked.chain},
                        {"wall_ms", dump.head.wall_ms},
                        {"kind", checked.kind()},
                        {"records", checked.records},
                        {"bytes", dump.bytes},
                        {"state", checked.state},
                        {"file", as_utf8(dump.path)}});
        put_end(rows.back(), checked.end);
    }
    return reporter.json() ? dumped({{"schema", reporter.schema()}, {"dumps", rows}}) + "\n"
                           : table.text();
}

}  // namespace

int verify_age(std::int64_t began_ms, MaxAge max_age, const Reporter& reporter) {
    const std::chrono::milliseconds age(cluster_now_ms() - began_ms);
    if (!max_age || std::chrono::abs(age) <= *max_age) {
        return exits::done;
    }
    // A dump from the future would never become stale.
    return reporter.partial(fmt::format(
        "the latest dump is of {}, {}", time_text(began_ms),
        age.count() > 0 ? age_text(age.count()) + " ago; see why dyn-dump makes no newer one"
                        : "which is in the future; check the clock of this host"));
}

int verify_folder(const std::string& path, MaxAge max_age, const Reporter& reporter) {
    const auto folder = DumpFolder::read(path);
    if (!folder) {
        return reporter.error(folder.error());
    }
    for (const Error& error : folder->unreadable) {
        reporter.error(error);
    }
    std::vector<CheckedDump> dumps;
    std::size_t chains = 0;
    std::set<std::string> states;
    for (const FoundDump& dump : folder->dumps) {
        const auto older = std::ranges::find_if(
            dumps, [&](const CheckedDump& one) { return continues(dump, *one.dump); });
        CheckedDump checked = check_dump(dump, older == dumps.end() ? nullptr : &*older, reporter);
        if (interrupted()) {
            return exits::partial;
        }
        checked.chain = older == dumps.end() ? ++chains : older->chain;
        // A later backup makes up for an incomplete one.
        if (checked.state == "sound" && dump.is_backup()) {
            states.erase("incomplete");
        }
        states.insert(checked.state);
        dumps.push_back(std::move(checked));
    }
    if (const int exit = dumps.empty() ? 0 : print(folder_text(dumps, reporter)); exit != 0) {
        return exit;
    }
    for (const Fall& fall : find_falls(*folder)) {
        reporter.warn(fall.text(path));
    }
    states.erase("sound");
    if (!folder->unreadable.empty() || states.contains("damaged")) {
        return exits::server;
    }
    if (!states.empty()) {
        return reporter.partial("only the states that are listed as sound can be restored whole");
    }
    const auto latest = folder->state_at({});
    if (!latest) {
        return reporter.error(latest.error());
    }
    reporter.remark(fmt::format("{} in {}; the latest state is of {}",
                                count_text(dumps.size(), "dump"), count_text(chains, "chain"),
                                time_text(latest->back().head.wall_ms)));
    return verify_age(latest->back().head.wall_ms, max_age, reporter);
}

}  // namespace dynamo::cli
