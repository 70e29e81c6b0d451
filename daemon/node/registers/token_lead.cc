#include "daemon/node/registers/token_lead.h"

#include <chrono>
#include <string_view>

#include "libdynamo/base/numbers.h"

namespace dynamo {
namespace {

constexpr std::string_view token_lead_row = "token-lead";
constexpr Duration token_lead_retry = std::chrono::seconds(1);

}  // namespace

TokenLead::TokenLead(NodeRuntime& runtime) : runtime_(runtime) { runtime_.report(read()); }

Result<void> TokenLead::read() {
    const auto stored = runtime_.storage.get(Table::notes(), token_lead_row);
    if (!stored) return std::unexpected(stored.error());
    const Bytes note = stored->value_or(Bytes{});
    const std::uint64_t lead_ms = note.size() == sizeof(std::uint64_t) ? number_at(note, 0) : 0;
    runtime_.raise_token_lead(lead_ms);
    stored_ms_ = lead_ms;
    return {};
}

Result<void> TokenLead::store() {
    Bytes note;
    append_number(note, runtime_.token_lead_ms);
    auto stored = runtime_.node_notes().put(Table::notes(), token_lead_row, note);
    if (stored) stored_ms_ = runtime_.token_lead_ms;
    return stored;
}

void TokenLead::tick() {
    if (runtime_.now.instant < wake_at()) return;
    const Result<void> done = stored_ms_ ? store() : read();
    runtime_.report(done);
    if (!done) next_try_ = runtime_.now.instant + token_lead_retry;
}

Instant TokenLead::wake_at() const {
    return stored_ms_ && *stored_ms_ >= runtime_.token_lead_ms ? Instant::max() : next_try_;
}

void TokenLead::rolled_back() {
    if (stored_ms_) stored_ms_ = 0;
    next_try_ = runtime_.now.instant + token_lead_retry;
}

}  // namespace dynamo
