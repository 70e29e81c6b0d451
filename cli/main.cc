// dyn: all tools in one program. The name by which it is run chooses the tool.
#include <sys/auxv.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <span>
#include <string>
#include <string_view>

#include "cli/common/io/exit.h"
#include "cli/common/io/output.h"

namespace dynamo::cli {

using Main = int(int argc, char** argv);
Main cluster_main, del_main, dump_main, get_main, incr_main, keygen_main, keys_main, load_main,
    lock_main, merge_main, merkle_diff_main, put_main, repair_main, ring_main, stats_main, top_main,
    update_main, watch_main;

namespace {

struct Tool {
    std::string_view name;
    Main* main;
};

constexpr std::array tools = {
    Tool{"dyn-cluster", cluster_main},
    Tool{"dyn-del", del_main},
    Tool{"dyn-dump", dump_main},
    Tool{"dyn-get", get_main},
    Tool{"dyn-incr", incr_main},
    Tool{"dyn-keygen", keygen_main},
    Tool{"dyn-keys", keys_main},
    Tool{"dyn-load", load_main},
    Tool{"dyn-lock", lock_main},
    Tool{"dyn-merge", merge_main},
    Tool{"dyn-merkle-diff", merkle_diff_main},
    Tool{"dyn-put", put_main},
    Tool{"dyn-repair", repair_main},
    Tool{"dyn-ring", ring_main},
    Tool{"dyn-stats", stats_main},
    Tool{"dyn-top", top_main},
    Tool{"dyn-update", update_main},
    Tool{"dyn-watch", watch_main},
};

/// Follows symbolic links, so that a link of any name to a tool runs that tool.
const Tool* tool_at(std::filesystem::path path) {
    std::error_code no_link;
    while (!no_link) {
        const auto* const tool = std::ranges::find(tools, path.filename().native(), &Tool::name);
        if (tool != tools.end()) return tool;
        path = path.parent_path() / std::filesystem::read_symlink(path, no_link);
    }
    return nullptr;
}

int run_named_tool(int argc, char** argv) {
    // The path that was executed: unlike argv[0], it leads to the file.
    // NOLINTNEXTLINE(performance-no-int-to-ptr)
    const auto* const executed = reinterpret_cast<const char*>(::getauxval(AT_EXECFN));
    const Tool* tool = executed == nullptr ? nullptr : tool_at(executed);
    if (tool == nullptr && argc > 0) tool = tool_at(*argv);
    if (tool != nullptr) return tool->main(argc, argv);
    std::string names;
    for (const Tool& one : tools) names += " " + std::string(one.name);
    write_error("dyn: run this program by the name of a tool, as dyn(1) describes:" + names + "\n");
    return exits::usage;
}

}  // namespace
}  // namespace dynamo::cli

int main(int argc, char** argv) { return dynamo::cli::run_named_tool(argc, argv); }
