#include "daemon/node/runtime/losses.h"

#include <algorithm>
#include <array>
#include <map>
#include <ranges>
#include <utility>

#include "libdynamo/base/hash.h"
#include "libdynamo/loss/rule.h"
#include "libdynamo/ring/partition_set.h"
#include "libdynamo/wire/struct_codec.h"

namespace dynamo {
namespace {

constexpr std::string_view losses_row = "losses";
/// A set of partitions is shorter than their entries if it has one in so many.
constexpr std::size_t min_group_share = 256;

/// A table as older releases encode it. Members of both must find the same fingerprint for it.
struct TableOfTimes {
    std::vector<wire::Loss> losses;

    static constexpr auto fields(auto&& use) {
        return use(wire::field("losses", &TableOfTimes::losses));
    }
};

WallMs settled_ms(const wire::Loss& loss) { return std::max(loss.healed_ms, loss.accepted_ms); }

bool has_history(const wire::Loss& loss) { return loss != wire::Loss{loss.partition}; }

WallMs unhealed_fault_ms(const wire::Loss& loss) {
    const WallMs last = std::max(loss.copy_ms, loss.hints_ms);
    return last > loss.healed_ms ? last : 0;
}

std::uint64_t checksum_of_faults(const wire::Loss& loss) {
    std::uint64_t sum = 0;
    for (const WallMs time : {loss.lost_ms, loss.accepted_ms, loss.copy_ms, loss.hints_ms})
        sum = checksum({}, sum + static_cast<std::uint64_t>(time) + loss.partition);
    return has_history(loss) ? sum : 0;
}

}  // namespace

wire::Loss Losses::find(std::uint16_t partition) const {
    return partition < partitions_.size() ? partitions_[partition] : wire::Loss{partition};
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
    for (const wire::Loss& loss : partitions_)
        if (loss.lost_ms > loss.accepted_ms) lost.push_back({loss.partition, loss.lost_ms});
    return lost;
}

std::uint64_t Losses::fence_offset(std::uint16_t partition) const {
    const auto lost_ms = static_cast<std::uint64_t>(find(partition).lost_ms);
    return lost_ms == 0 ? 0 : checksum({}, lost_ms) % (wire::max_client_number / 2);
}

bool Losses::lose(std::uint16_t partition, WallMs now) {
    const wire::Loss known = find(partition);
    // A clock that is behind must not make the loss look accepted.
    merge({partition, std::max({now, known.lost_ms + 1, known.accepted_ms + 1})});
    return known.lost_ms <= known.accepted_ms;
}

void Losses::lose_hints(std::uint16_t partition, WallMs now, std::size_t member) {
    merge(lost_hints(find(partition), std::max(now, removed_ms_), member));
}

WallMs Losses::lose_copy(std::uint16_t partition, WallMs now) {
    // With a clock that is behind, the healing after a removal would pass for that of this fault.
    const wire::Loss known = find(partition);
    const wire::Loss fault =
        lost_copy(known, std::max({now, removed_ms_ + 1, known.accepted_ms + 1}));
    merge(fault);
    return fault.copy_ms;
}

void Losses::lose_member(const std::vector<std::uint16_t>& partitions, WallMs removed_ms) {
    removed_ms_ = removed_ms;
    unhealed_removal_.clear();
    for (const std::uint16_t partition : partitions)
        if (find(partition).healed_ms < removed_ms) unhealed_removal_.insert(partition);
}

WallMs Losses::unhealed_since(std::uint16_t partition) const {
    return std::max(unhealed_fault_ms(find(partition)),
                    unhealed_removal_.contains(partition) ? removed_ms_ : 0);
}

std::size_t Losses::unhealed() const {
    const auto has_no_fault = [this](std::uint16_t partition) {
        return unhealed_fault_ms(find(partition)) == 0;
    };
    return unhealed_ +
           static_cast<std::size_t>(std::ranges::count_if(unhealed_removal_, has_no_fault));
}

void Losses::accept(const wire::LostPartition& loss, WallMs now) {
    const WallMs latest = std::max(now, find(loss.partition).lost_ms);
    merge({.partition = loss.partition, .accepted_ms = std::min(loss.since_ms, latest)});
}

void Losses::merge(const wire::Loss& other) {
    const wire::Loss before = find(other.partition);
    if (other == before) return;
    const wire::Loss after = merged_loss(before, other);
    if (after == before) return;
    if ((after.lost_ms > after.accepted_ms) != is_lost(other.partition))
        news_.push_back(other.partition);
    while (partitions_.size() <= other.partition)
        partitions_.push_back({static_cast<std::uint16_t>(partitions_.size())});
    unhealed_ -= unhealed_fault_ms(before) == 0 ? 0 : 1;
    partitions_[other.partition] = after;
    unhealed_ += unhealed_fault_ms(after) == 0 ? 0 : 1;
    forget_restored(after);
    if (after.healed_ms >= removed_ms_) unhealed_removal_.erase(other.partition);
    size_ += has_history(before) ? 0 : 1;
    faults_ += checksum_of_faults(after) - checksum_of_faults(before);
    fingerprint_.reset();
    is_changed_ = true;
}

void Losses::add_restored(const wire::RestoredCopy& copy) {
    const wire::Loss known = find(copy.partition);
    // Its sender has the fault in the partition's entry too, and healing goes by that.
    if (copy.copy_ms <= settled_ms(known) || copy.copy_ms > known.copy_ms) return;
    WallMs& copy_ms = restored_[copy.partition][copy.owner];
    if (copy.copy_ms <= copy_ms) return;
    copy_ms = copy.copy_ms;
    fingerprint_.reset();
    is_changed_ = true;
}

void Losses::forget_restored(const wire::Loss& loss) {
    const auto found = restored_.find(loss.partition);
    if (found == restored_.end()) return;
    std::erase_if(found->second, [&](const auto& copy) { return copy.second <= settled_ms(loss); });
    if (found->second.empty()) restored_.erase(found);
}

std::vector<wire::RestoredCopy> Losses::restored(std::uint16_t partition) const {
    std::vector<wire::RestoredCopy> copies;
    if (const auto found = restored_.find(partition); found != restored_.end())
        for (const auto& [owner, copy_ms] : found->second)
            copies.push_back({partition, owner, copy_ms});
    return copies;
}

std::vector<std::uint16_t> Losses::with_restored() const {
    return restored_ | std::views::keys | std::ranges::to<std::vector>();
}

std::vector<wire::RestoredCopy> Losses::all_restored() const {
    std::vector<wire::RestoredCopy> copies;
    for (const std::uint16_t partition : with_restored())
        std::ranges::move(restored(partition), std::back_inserter(copies));
    return copies;
}

wire::LossTable Losses::table() const {
    wire::LossTable table{{}, all_restored()};
    table.losses.reserve(size_);
    std::ranges::copy_if(partitions_, std::back_inserter(table.losses), has_history);
    return table;
}

wire::LossGroups Losses::groups(std::uint16_t partitions) const {
    std::map<std::array<WallMs, 5>, std::vector<std::uint16_t>> alike;
    for (const wire::Loss& loss : partitions_)
        if (has_history(loss) && loss.partition < partitions)
            alike[{loss.lost_ms, loss.accepted_ms, loss.copy_ms, loss.hints_ms, loss.healed_ms}]
                .push_back(loss.partition);
    wire::LossGroups message{{}, all_restored()};
    for (const auto& [times, members] : alike) {
        if (members.size() * min_group_share < partitions) {
            for (const std::uint16_t partition : members)
                message.groups.push_back({find(partition)});
            continue;
        }
        message.groups.push_back({find(members.front()), Bytes(set_bytes(partitions), '\0')});
        for (const std::uint16_t partition : members)
            put_in(message.groups.back().others, partition);
    }
    return message;
}

std::uint64_t Losses::fingerprint() {
    if (size_ == 0) return 0;
    if (fingerprint_) return *fingerprint_;
    auto [losses, restored] = table();
    fingerprint_ =
        checksum(wire::encode_message(TableOfTimes{std::move(losses)}, wire::Style::array));
    for (const wire::RestoredCopy& copy : restored)
        *fingerprint_ += checksum(wire::encode_message(copy, wire::Style::array));
    return *fingerprint_;
}

Result<void> Losses::read(Storage& storage) {
    const auto stored = storage.get(Table::notes(), losses_row);
    if (!stored) return std::unexpected(stored.error());
    is_read_ = !*stored;
    if (!*stored) return {};
    const auto table = wire::decode_message<wire::LossTable>(**stored, wire::Style::array);
    if (!table) return fail(Code::corrupt, "the stored table of lost partitions is damaged");
    const bool knew_more = !partitions_.empty();
    for (const wire::Loss& loss : table->losses) merge(loss);
    for (const wire::RestoredCopy& copy : table->restored) add_restored(copy);
    is_changed_ = knew_more;
    is_read_ = true;
    return {};
}

Result<void> Losses::store(Storage& storage, std::uint64_t commit) {
    // It may have been unreadable at the start.
    if (!is_read_)
        if (auto merged = read(storage); !merged) return merged;
    if (!lost().empty())
        if (auto locked = storage.lock_out_older_releases(format_with_losses); !locked)
            return locked;
    auto put =
        storage.put(Table::notes(), losses_row, wire::encode_message(table(), wire::Style::array));
    is_changed_ = !put;
    committed_from_ = commit + 1;
    return put;
}

std::vector<std::uint16_t> Losses::take_news() { return std::exchange(news_, {}); }

Error lost_key_error(std::uint16_t partition) {
    return {Code::lost, "the key was not found, but it may have existed: partition " +
                            std::to_string(partition) +
                            " has lost data on too many nodes; see dyn-repair lost"};
}

}  // namespace dynamo
