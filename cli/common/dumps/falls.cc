#include "cli/common/dumps/falls.h"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "cli/common/dumps/chain_files.h"
#include "cli/common/io/output.h"
#include "libdynamo/text/rule_commands.h"

namespace dynamo::cli {
namespace {

/// A handful of keys halves often.
constexpr std::uint64_t min_fall_keys = 100;
constexpr std::size_t max_compared_dumps = 2;

bool is_sharp_fall(std::uint64_t before, std::uint64_t after) {
    return 2 * after < before && (after == 0 || before - after >= min_fall_keys);
}

}  // namespace

std::string Fall::text(const std::string& folder) const {
    const CountedDump most =
        std::ranges::max(before | std::views::reverse, {}, &CountedDump::live_keys);
    return fmt::format(
        "the keys have fallen from {0} in the dump of {1} to {2} in that of {3}, so --keep holds "
        "back the dumps before; to bring them back: dyn-load --restore deleted --at {1} {4}; after "
        "that, or if the fall was meant, run dyn-dump --into once with --accept-fall",
        most.live_keys, time_text(most.dump->head.wall_ms), after.live_keys,
        time_text(after.dump->head.wall_ms), shell_word(folder, "DIR"));
}

std::vector<Fall> find_falls(const DumpFolder& folder) {
    std::vector<Fall> falls;
    std::vector<CountedDump> recent;
    for (const FoundDump& dump : folder.dumps | std::views::filter(&FoundDump::is_backup)) {
        const DumpEnd end = read_end(dump.path).value_or(DumpEnd{});
        if (end.accepts_falls) {
            falls.clear();
            recent.clear();
        }
        if (!end.live_keys) {
            continue;
        }
        Fall fall{recent, {&dump, *end.live_keys}};
        std::erase_if(fall.before, [&](const CountedDump& older) {
            return !has_same_keys(*older.dump, dump) ||
                   !is_sharp_fall(older.live_keys, fall.after.live_keys);
        });
        if (!fall.before.empty()) {
            falls.push_back(fall);
            recent.clear();
        } else if (recent.size() == max_compared_dumps) {
            recent.erase(recent.begin());
        }
        recent.push_back(fall.after);
    }
    return falls;
}

}  // namespace dynamo::cli
