#include "daemon/node/runtime/losses.h"

#include <algorithm>
#include <utility>

#include "libdynamo/base/hash.h"
#include "libdynamo/wire/struct_codec.h"

namespace dynamo {
namespace {

constexpr std::string_view losses_row = "losses";
/// The remainder of `hints_ms` by this number names the fallback, so that one fallback that reports
/// twice is not taken for two.
constexpr WallMs fallback_tags = 256;

}  // namespace

wire::Loss Losses::find(std::uint16_t partition) const {
    const auto at = partitions_.find(partition);
    return at == partitions_.end() ? wire::Loss{partition} : at->second;
}

WallMs Losses::since(std::uint16_t partition) const {
    return is_lost(partition) ? find(partition).lost_ms : 0;
}

bool Losses::is_lost(std::uint16_t partition, WallMs heard_ms) const {
    const wire::Loss known = find(partition);
    return std::max(known.lost_ms, heard_ms) > known.accepted_ms;
}

std::vector<wire::LostPartition> Losses::lost() const {
    std::vector<wire::LostPartition> lost;
    for (const auto& [partition, loss] : partitions_)
        if (loss.lost_ms > loss.accepted_ms) lost.push_back({partition, loss.lost_ms});
    return lost;
}

bool Losses::lose(std::uint16_t partition, WallMs now) {
    const wire::Loss known = find(partition);
    // A clock that is behind must not make the loss look accepted.
    merge({partition, std::max({now, known.lost_ms + 1, known.accepted_ms + 1})});
    return known.lost_ms <= known.accepted_ms;
}

void Losses::lose_hints(std::uint16_t partition, WallMs now, std::size_t member) {
    const wire::Loss known = find(partition);
    const WallMs after =
        std::max({now, known.hints_ms, known.copy_ms, known.lost_ms, known.accepted_ms});
    const WallMs tag = static_cast<WallMs>(member) % fallback_tags;
    merge({.partition = partition, .hints_ms = (after / fallback_tags + 1) * fallback_tags + tag});
}

void Losses::lose_copy(std::uint16_t partition, WallMs now) {
    const wire::Loss known = find(partition);
    merge({.partition = partition,
           .copy_ms = std::max({now, known.copy_ms + 1, known.hints_ms + 1})});
}

std::map<std::uint16_t, WallMs> Losses::unhealed() const {
    std::map<std::uint16_t, WallMs> times;
    for (const auto& [partition, loss] : partitions_)
        if (const WallMs last = std::max(loss.copy_ms, loss.hints_ms); last > loss.healed_ms)
            times[partition] = last;
    return times;
}

void Losses::accept(const wire::LostPartition& loss, WallMs now) {
    const WallMs latest = std::max(now, find(loss.partition).lost_ms);
    merge({.partition = loss.partition, .accepted_ms = std::min(loss.since_ms, latest)});
}

void Losses::merge(const wire::Loss& other) {
    const wire::Loss before = find(other.partition);
    const auto later = [&](WallMs wire::Loss::* field) {
        constexpr auto max_ms = static_cast<WallMs>(wire::max_client_number);
        return std::max(before.*field, std::min(other.*field, max_ms));
    };
    wire::Loss after{other.partition,
                     later(&wire::Loss::lost_ms),
                     later(&wire::Loss::accepted_ms),
                     later(&wire::Loss::copy_ms),
                     later(&wire::Loss::hints_ms),
                     later(&wire::Loss::healed_ms)};
    const auto is_same_incident = [&](WallMs one, WallMs another) {
        return std::min(one, another) > after.healed_ms;
    };
    // Hints on two fallbacks are two copies.
    if (before.hints_ms % fallback_tags != other.hints_ms % fallback_tags &&
        is_same_incident(before.hints_ms, other.hints_ms))
        after.copy_ms = std::max(after.copy_ms, std::min(before.hints_ms, other.hints_ms));
    if (is_same_incident(after.copy_ms, after.hints_ms) && after.hints_ms > after.accepted_ms)
        after.lost_ms = std::max({after.lost_ms, after.copy_ms, after.hints_ms});
    if (after == before) return;
    if ((after.lost_ms > after.accepted_ms) != is_lost(other.partition))
        news_.push_back(other.partition);
    partitions_[other.partition] = after;
    is_changed_ = true;
}

wire::LossTable Losses::table() const {
    wire::LossTable table;
    for (const auto& [partition, loss] : partitions_) table.losses.push_back(loss);
    return table;
}

std::uint64_t Losses::fingerprint() const {
    return partitions_.empty() ? 0 : checksum(wire::encode_message(table(), wire::Style::array));
}

Result<void> Losses::read(Storage& storage) {
    const auto stored = storage.get(Table::notes(), losses_row);
    if (!stored) return std::unexpected(stored.error());
    if (!*stored) return {};
    const auto table = wire::decode_message<wire::LossTable>(**stored, wire::Style::array);
    if (!table) return fail(Code::corrupt, "the stored table of lost partitions is damaged");
    const bool knew_more = !partitions_.empty();
    for (const wire::Loss& loss : table->losses) merge(loss);
    is_changed_ = knew_more;
    return {};
}

Result<void> Losses::store(Storage& storage, std::uint64_t commit) {
    // It may have been unreadable at the start.
    if (auto merged = read(storage); !merged) return merged;
    if (!lost().empty())
        if (auto locked = storage.lock_out_older_releases(format_with_losses); !locked)
            return locked;
    auto put =
        storage.put(Table::notes(), losses_row, wire::encode_message(table(), wire::Style::array));
    is_changed_ = !put;
    durable_from_ = commit + 1;
    return put;
}

std::vector<std::uint16_t> Losses::take_news() { return std::exchange(news_, {}); }

Error lost_key_error(std::uint16_t partition) {
    return {Code::lost, "the key was not found, but it may have existed: partition " +
                            std::to_string(partition) +
                            " has lost data on too many nodes; see dyn-repair lost"};
}

}  // namespace dynamo
