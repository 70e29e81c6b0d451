// Damaged pages of a simulated disk, and the salvage of their tables.
#include <algorithm>
#include <utility>

#include "daemon/node/local/lost_registers.h"
#include "tests/sim/disk.h"

namespace dynamo::sim {

void Disk::damage_pages(Table table, Salvage salvage, double share, Random random) {
    was_harmed_ = true;
    const bool is_cache = table == Table::trees() || table == Table::reducible();
    if (is_cache || table == Table::notes()) salvage = Salvage::incomplete;
    for (unsigned shard = 0; shard < shard_count(); ++shard) {
        if (table.kind == Table::Kind::objects && shard_of(table, {}) != shard) continue;
        Damage damage{table, shard, salvage, {}, random.chance(0.3)};
        for (const auto& [key, value] : image_[table])
            if (shard_of(table, key) == shard && (is_cache || random.chance(share)) &&
                (table != Table::notes() ||
                 (partition_of_note(key) && !key.starts_with("register-used/"))))
                damage.keys.insert(key);
        damage_.push_back(std::move(damage));
    }
}

bool Disk::is_on_damaged_page(Table table, BytesView key) const {
    return std::ranges::any_of(damage_, [&](const Damage& damage) {
        return damage.table == table && damage.keys.contains(key);
    });
}

bool Disk::has_damage() const {
    for (unsigned shard = 0; shard < shard_count(); ++shard)
        if (!salvaged_in(shard).empty()) return true;
    return !damage_.empty();
}

void Disk::check() {
    meet([](const Damage&) { return true; });
}

Result<Scrubbed> Disk::scrub_shard(unsigned shard) {
    if (const auto read = check_read(Table::objects(0)); !read)
        return std::unexpected(read.error());
    return Scrubbed{.damaged_files = meet([&](const Damage& one) { return one.shard == shard; })};
}

void Disk::meet(Table table, BytesView key) {
    if (damage_.empty()) return;
    meet([&](const Damage& one) { return one.table == table && one.keys.contains(key); });
}

std::size_t Disk::meet(const std::function<bool(const Damage&)>& is_met) {
    std::size_t tables = 0;
    for (const Damage& damage : damage_) {
        if (is_unharmed_ || damage.is_salvaged || !is_met(damage)) continue;
        salvage(damage.table, damage.shard);
        ++tables;
    }
    return tables;
}

void Disk::salvage(Table table, unsigned shard) {
    for (Damage& damage : damage_) {
        if (damage.table != table || damage.shard != shard || damage.is_salvaged) continue;
        damage.is_salvaged = true;
        const bool keeps_keys = damage.salvage == Salvage::all_keys;
        for (const Bytes& key : damage.keys) {
            if (peek(table, key) == nullptr) continue;
            change(table, key, keeps_keys ? std::optional<Bytes>("damaged") : std::nullopt);
            present_.back().is_salvage = true;
        }
        note_salvage(table, shard, damage.salvage);
    }
}

void Disk::note_salvage(Table table, unsigned shard, Salvage salvage) {
    if (table == Table::trees() || table == Table::reducible())
        for (const auto& [key, value] : Rows(image_[table]))
            if (shard_of(table, key) == shard) change(table, key, std::nullopt);
    const Bytes* const before = peek(salvage_notes(shard), salvaged_key(table));
    const Bytes note(1, static_cast<char>(salvage));
    change(salvage_notes(shard), salvaged_key(table), before ? std::max(*before, note) : note);
}

const std::map<Table, Salvage>& Disk::salvaged_in(unsigned shard) const {
    std::map<Table, Salvage> now;
    if (const auto notes = image_.find(salvage_notes(shard)); notes != image_.end())
        for (const auto& [key, value] : notes->second)
            if (const auto table = salvaged_table(key))
                now[*table] = static_cast<Salvage>(value[0]);
    auto& known = salvaged_[shard];
    if (known != now) known = std::move(now);
    return known;
}

}  // namespace dynamo::sim
