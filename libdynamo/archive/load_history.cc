#include "libdynamo/archive/load_history.h"

#include <algorithm>
#include <utility>

#include "libdynamo/archive/dump_parts.h"

namespace dynamo {
namespace {

/// Beyond this, scopes are forgotten in a way that only makes loads more careful.
constexpr std::size_t max_history_entries = 2048;

struct HistoryEntryBody {
    std::uint8_t mark = 0;
    Bytes prefix;
    std::int64_t partition = -1;
    std::int64_t wall_ms = 0;
    static constexpr auto fields(auto&& use) {
        using Body = HistoryEntryBody;
        return use(wire::field("mark", &Body::mark), wire::bin("prefix", &Body::prefix),
                   wire::field("partition", &Body::partition),
                   wire::field("wall_ms", &Body::wall_ms));
    }
};

struct HistoryBody {
    std::vector<HistoryEntryBody> entries;
    Bytes writers;
    static constexpr auto fields(auto&& use) {
        return use(wire::field("entries", &HistoryBody::entries),
                   wire::bin("writers", &HistoryBody::writers));
    }
};

}  // namespace

bool LoadHistory::Entry::contains(const Entry& other) const {
    return other.prefix.starts_with(prefix) && (!partition || partition == other.partition);
}

void LoadHistory::add(const Entry& entry) {
    const auto implies = [](const Entry& one, const Entry& other) {
        return one.mark == other.mark && one.wall_ms >= other.wall_ms && one.contains(other);
    };
    if (std::ranges::any_of(entries_, [&](const Entry& old) { return implies(old, entry); }))
        return;
    std::erase_if(entries_, [&](const Entry& old) { return implies(entry, old); });
    entries_.push_back(entry);
}

Result<void> LoadHistory::merge(std::string_view bytes) {
    const auto body = wire::decode_message<HistoryBody>(bytes, wire::Style::map);
    if (!body) return std::unexpected(body.error());
    for (const auto& [mark, prefix, partition, wall_ms] : body->entries)
        add({Mark{mark}, prefix,
             partition < 0 ? std::nullopt : std::optional(static_cast<unsigned>(partition)),
             wall_ms});
    writers_.merge(decode_writers(body->writers));
    return {};
}

std::string LoadHistory::encode() const {
    HistoryBody body{{}, encode_writers(writers_)};
    for (const auto& [mark, prefix, partition, wall_ms] : entries_)
        body.entries.push_back(
            {std::to_underlying(mark), prefix, partition ? std::int64_t{*partition} : -1, wall_ms});
    return wire::encode_message(body, wire::Style::map);
}

void LoadHistory::begin(const DumpHead& dump, const DumpOrigin& origin) {
    add({Mark::begun, dump.prefix, dump.partition, dump.wall_ms});
    if (origin.writers.empty())
        add({Mark::begun_unordered, dump.prefix, dump.partition, dump.wall_ms});
    writers_.insert(origin.writers.begin(), origin.writers.end());
    while (entries_.size() > max_history_entries) {
        const Entry oldest = std::move(entries_.front());
        entries_.erase(entries_.begin());
        if (oldest.mark < Mark::finished) add({oldest.mark, {}, {}, oldest.wall_ms});
    }
}

void LoadHistory::finish(const DumpHead& dump, bool is_complete) {
    add({Mark::finished, dump.prefix, dump.partition, dump.wall_ms});
    if (is_complete) add({Mark::finished_complete, dump.prefix, dump.partition, dump.wall_ms});
}

std::int64_t LoadHistory::latest(Mark mark, const DumpHead& dump) const {
    const Entry scope{mark, dump.prefix, dump.partition};
    std::int64_t found = 0;
    for (const Entry& entry : entries_) {
        const bool overlaps =
            (entry.prefix.starts_with(scope.prefix) || scope.prefix.starts_with(entry.prefix)) &&
            (!entry.partition || !scope.partition || entry.partition == scope.partition);
        if (entry.mark == mark && (mark < Mark::finished ? overlaps : entry.contains(scope)))
            found = std::max(found, entry.wall_ms);
    }
    return found;
}

LoadOrder LoadHistory::order_of(const DumpHead& dump, const DumpOrigin& origin) const {
    // A salvage may be made long after its node has stopped.
    LoadOrder order{.dump_ms = origin.is_salvage ? 0 : dump.wall_ms,
                    .writers = origin.writers,
                    .unordered_ms = latest(Mark::begun_unordered, dump),
                    .is_outdated = latest(Mark::finished_complete, dump) > dump.wall_ms,
                    .was_loaded = latest(origin.is_salvage ? Mark::begun : Mark::finished, dump) >=
                                  dump.wall_ms};
    if (origin.is_salvage) order.loaded_until_ms = latest(Mark::begun, dump);
    order.may_be_old = latest(Mark::begun, dump) > order.dump_ms;
    if (!order.writers.empty()) order.writers.insert(writers_.begin(), writers_.end());
    return order;
}

}  // namespace dynamo
