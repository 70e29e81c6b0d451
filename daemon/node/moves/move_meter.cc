#include "daemon/node/moves/move_meter.h"

#include <algorithm>
#include <string_view>

#include "libdynamo/base/numbers.h"

namespace dynamo {
namespace {

constexpr std::string_view move_rate_row = "move-rate";
constexpr Duration reading_interval = std::chrono::seconds(1);
constexpr Duration recent_rate_window = std::chrono::seconds(5);
/// After a longer gap the move has waited for something, such as a source that was down.
constexpr Duration max_arrival_gap = std::chrono::seconds(5);
/// A smaller move measures only round trips and syncs.
constexpr std::uint64_t min_measured_bytes = 1U << 20U;

std::uint64_t bytes_per_second(std::uint64_t bytes, Duration time) {
    const double seconds = std::chrono::duration<double>(time).count();
    return seconds > 0 ? static_cast<std::uint64_t>(static_cast<double>(bytes) / seconds) : 0;
}

}  // namespace

void MoveMeter::start() {
    const Bytes note = runtime_.storage.get(Table::notes(), move_rate_row)
                           .value_or(std::nullopt)
                           .value_or(Bytes{});
    if (note.size() == 2 * sizeof(std::uint64_t))
        last_move_ = {.rate = number_at(note, 0), .ring = number_at(note, sizeof(std::uint64_t))};
    on_ring();
}

MoveMeter::Reading MoveMeter::read_counters() const {
    return {.at = runtime_.now.instant,
            .record_bytes = runtime_.counters.of("moves.bytes"),
            .register_bytes = runtime_.counters.of("registers.moved_bytes")};
}

void MoveMeter::on_ring() {
    const bool is_moving = !runtime_.routes.moving().empty();
    if (is_moving && !move_) {
        const Reading now = read_counters();
        move_ = Move{.first = now,
                     .last_arrival = now,
                     .recent = {now},
                     .registers_left = registers_left_()};
    } else if (!is_moving && move_) {
        finish(*move_);
        move_.reset();
    }
}

void MoveMeter::tick() {
    if (!move_) return;
    Move& move = *move_;
    const Reading now = read_counters();
    note_arrivals(move, now);
    if (now.at < move.recent.back().at + reading_interval) return;
    move.recent.push_back(now);
    while (move.recent.size() > 1 && move.recent[1].at + recent_rate_window <= now.at)
        move.recent.pop_front();
    // A further commit can add partitions.
    const double left = registers_left_();
    move.registers_done += std::max(std::exchange(move.registers_left, left) - left, 0.0);
}

void MoveMeter::note_arrivals(Move& move, const Reading& now) const {
    const bool is_limited =
        runtime_.throttle.move_limit() != 0 || runtime_.throttle.is_limited_by_hand();
    if (!is_limited && now.bytes() == move.last_arrival.bytes()) return;
    const Reading before = std::exchange(move.last_arrival, now);
    if (is_limited || now.at - before.at > max_arrival_gap) return;
    move.unlimited_record_bytes += now.record_bytes - before.record_bytes;
    move.unlimited_register_bytes += now.register_bytes - before.register_bytes;
    move.unlimited_time += now.at - before.at;
}

void MoveMeter::finish(Move& move) {
    note_arrivals(move, read_counters());
    // A plan knows only the bytes of records. Each register has a record of its size, which is
    // written past the counter if the register arrives first.
    const std::uint64_t bytes =
        std::max(move.unlimited_record_bytes, move.unlimited_register_bytes);
    const std::uint64_t rate = bytes_per_second(bytes, move.unlimited_time);
    if (bytes < min_measured_bytes || rate == 0) return;
    last_move_ = {.rate = rate, .ring = runtime_.routes.number()};
    if (runtime_.load.refuse_writes) return;
    Bytes note;
    append_number(note, last_move_.rate);
    append_number(note, last_move_.ring);
    (void)runtime_.storage.put(Table::notes(), move_rate_row, note);
}

std::uint64_t MoveMeter::recent_rate() const {
    if (!move_) return 0;
    const Reading now = read_counters();
    const Reading& oldest = move_->recent.front();
    // The first reply is a burst, which alone would promise too much.
    return bytes_per_second(now.bytes() - oldest.bytes(),
                            std::max(now.at - oldest.at, reading_interval));
}

std::uint64_t MoveMeter::register_bytes_done() const {
    return move_ ? read_counters().register_bytes - move_->first.register_bytes : 0;
}

std::uint64_t MoveMeter::register_bytes_left() const {
    if (!move_) return 0;
    const double left = registers_left_();
    const double done = move_->registers_done + std::max(move_->registers_left - left, 0.0);
    // So small a share has too few keys to tell the size of the rest.
    constexpr double min_done = 1e-6;
    if (done < min_done) return 0;
    return static_cast<std::uint64_t>(static_cast<double>(register_bytes_done()) / done * left);
}

}  // namespace dynamo
