#include "daemon/node/moves/move_limit.h"

#include <string>
#include <string_view>

#include "libdynamo/base/numbers.h"

namespace dynamo {
namespace {

constexpr std::string_view move_limit_row = "move-limit";
constexpr std::string_view limit_for_all_row = "move-limit-for-all";

void apply_move_limit(NodeRuntime& runtime, std::uint64_t rate) {
    runtime.throttle.limit_moves(rate, runtime.now.instant);
    runtime.log(Severity::info,
                rate == 0 ? "moves have no limit of their own"
                          : "moves are limited to " + std::to_string(rate) + " bytes per second");
}

Result<std::uint64_t> read_rate(NodeRuntime& runtime, std::string_view row) {
    const auto stored = runtime.storage.get(Table::notes(), row);
    if (!stored) return std::unexpected(stored.error());
    const Bytes note = stored->value_or(Bytes{});
    return note.size() == sizeof(std::uint64_t) ? number_at(note, 0) : 0;
}

Result<void> write_rate(NodeRuntime& runtime, std::string_view row, std::uint64_t rate) {
    Bytes note;
    append_number(note, rate);
    Storage& notes = runtime.node_notes();
    return rate == 0 ? notes.erase(Table::notes(), row) : notes.put(Table::notes(), row, note);
}

}  // namespace

Result<void> restore_move_limit(NodeRuntime& runtime) {
    const auto own = read_rate(runtime, move_limit_row);
    if (!own) return std::unexpected(own.error());
    if (*own != 0) apply_move_limit(runtime, *own);
    const auto for_all = read_rate(runtime, limit_for_all_row);
    if (!for_all) return std::unexpected(for_all.error());
    runtime.move_limit_for_all = *for_all;
    return {};
}

Result<void> set_move_limit(NodeRuntime& runtime, const wire::LimitMovesRequest& request) {
    auto stored = write_rate(runtime, move_limit_row, request.rate);
    if (stored && request.for_all) stored = write_rate(runtime, limit_for_all_row, request.rate);
    if (!stored) return stored;
    runtime.outbox.sync = true;
    apply_move_limit(runtime, request.rate);
    if (request.for_all) runtime.move_limit_for_all = request.rate;
    return {};
}

}  // namespace dynamo
