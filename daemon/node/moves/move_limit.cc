#include "daemon/node/moves/move_limit.h"

#include <string>
#include <string_view>

#include "libdynamo/base/numbers.h"

namespace dynamo {
namespace {

constexpr std::string_view move_limit_row = "move-limit";

void apply_move_limit(NodeRuntime& runtime, std::uint64_t rate) {
    runtime.throttle.limit_moves(rate, runtime.now.instant);
    runtime.log(Severity::info,
                rate == 0 ? "moves have no limit of their own"
                          : "moves are limited to " + std::to_string(rate) + " bytes per second");
}

}  // namespace

Result<void> restore_move_limit(NodeRuntime& runtime) {
    const auto stored = runtime.storage.get(Table::notes(), move_limit_row);
    if (!stored) return std::unexpected(stored.error());
    const Bytes note = stored->value_or(Bytes{});
    if (note.size() == sizeof(std::uint64_t)) apply_move_limit(runtime, number_at(note, 0));
    return {};
}

Result<void> set_move_limit(NodeRuntime& runtime, std::uint64_t rate) {
    Bytes note;
    append_number(note, rate);
    Storage& notes = runtime.node_notes();
    auto stored = rate == 0 ? notes.erase(Table::notes(), move_limit_row)
                            : notes.put(Table::notes(), move_limit_row, note);
    if (!stored) return stored;
    runtime.outbox.sync = true;
    apply_move_limit(runtime, rate);
    return {};
}

}  // namespace dynamo
