#include "daemon/node/recovery/scrubber.h"

#include <algorithm>

#include "libdynamo/base/numbers.h"

namespace dynamo {
namespace {

constexpr std::string_view scrub_row = "scrub";
/// A node that has just started has other work first.
constexpr Duration first_scrub_after = std::chrono::minutes(10);
constexpr Duration between_steps = std::chrono::milliseconds(2);
constexpr Duration after_error = std::chrono::seconds(10);
/// A restart repeats at most so much.
constexpr std::uint64_t save_every_bytes = 256u << 20;

}  // namespace

Scrubber::Scrubber(NodeRuntime& runtime, LocalStores& stores) : runtime_(runtime), stores_(stores) {
    const auto noted = runtime_.storage.get(Table::notes(), scrub_row);
    if (noted && *noted && (*noted)->size() >= sizeof completed_ms_) {
        completed_ms_ = std::min(static_cast<WallMs>(number_at(**noted, 0)), runtime_.now.wall_ms);
        cursor_ = (*noted)->substr(sizeof completed_ms_);
    }
    const Duration interval = runtime_.options.scrub_interval;
    if (interval == Duration(0)) return;
    const auto age = age_ms();
    const Duration left =
        age && cursor_.empty() ? interval - std::chrono::milliseconds(*age) : Duration(0);
    due_ = runtime_.now.instant + std::max(left, std::min(interval, first_scrub_after));
}

std::optional<WallMs> Scrubber::age_ms() const {
    if (completed_ms_ <= 0) return std::nullopt;
    return std::max<WallMs>(runtime_.now.wall_ms - completed_ms_, 0);
}

Result<Scrubbed> Scrubber::step(BytesView cursor) {
    const std::size_t shard = cursor.empty() ? 0 : static_cast<unsigned char>(cursor.front());
    const std::size_t shards = stores_.all().size();
    // The node had more shards when the scrub began.
    if (shard >= shards) return Scrubbed{.next = Bytes(1, '\0')};
    auto read = stores_.all()[shard]->storage().scrub(cursor.substr(cursor.empty() ? 0 : 1));
    if (!read) return read;
    runtime_.throttle.spend(BackgroundThrottle::Kind::scrub, 0, read->bytes, runtime_.now.instant);
    runtime_.counters.add("scrub.bytes", read->bytes);
    runtime_.counters.add("scrub.damaged_files", read->damaged_files);
    const std::size_t next = read->next.empty() ? shard + 1 : shard;
    if (next < shards) read->next.insert(0, 1, static_cast<char>(next));
    return read;
}

void Scrubber::tick() {
    const Instant now = runtime_.now.instant;
    if (now < due_) return;
    due_ = runtime_.throttle.ready(BackgroundThrottle::Kind::scrub, now);
    if (due_ > now) return;
    auto read = step(cursor_);
    due_ = now + (read ? between_steps : after_error);
    if (!read)
        return runtime_.log_rarely("scrub", Severity::error,
                                   "the scrub cannot go on: " + read.error().message);
    cursor_ = std::move(read->next);
    unsaved_bytes_ += read->bytes;
    if (cursor_.empty()) return complete();
    if (unsaved_bytes_ >= save_every_bytes) save();
}

Result<Scrubbed> Scrubber::step_by_hand(BytesView cursor) {
    auto read = step(cursor);
    if (!read || (!cursor.empty() && cursor != cursor_by_hand_)) return read;
    cursor_by_hand_ = read->next;
    if (cursor_by_hand_.empty()) complete();
    return read;
}

void Scrubber::complete() {
    completed_ms_ = runtime_.now.wall_ms;
    cursor_.clear();
    const Duration interval = runtime_.options.scrub_interval;
    if (interval > Duration(0)) due_ = runtime_.now.instant + interval;
    save();
}

/// If this fails, the next process scrubs sooner than it has to.
void Scrubber::save() {
    unsaved_bytes_ = 0;
    if (runtime_.load.refuse_writes) return;
    Bytes note;
    append_number(note, static_cast<std::uint64_t>(completed_ms_));
    (void)runtime_.storage.put(Table::notes(), scrub_row, note + cursor_);
}

}  // namespace dynamo
