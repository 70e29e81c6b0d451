#include "daemon/salvage/directory.h"

#include <fcntl.h>
#include <sys/file.h>

#include <bit>
#include <cerrno>
#include <charconv>
#include <chrono>
#include <ranges>

#include "daemon/fs/descriptors.h"
#include "daemon/fs/files.h"
#include "daemon/node/local/notes.h"
#include "daemon/node/local/record.h"
#include "daemon/node/local/row_rules.h"
#include "daemon/node/local/shard_set.h"
#include "daemon/node/runtime/losses.h"
#include "daemon/node/runtime/runtime.h"
#include "daemon/storage/format/format.h"
#include "daemon/storage/memory.h"
#include "daemon/storage/salvage/rocks_module.h"
#include "daemon/storage/salvage/survey.h"
#include "libdynamo/base/hash.h"
#include "libdynamo/base/numbers.h"
#include "libdynamo/ring/partition_set.h"
#include "libdynamo/text/reserved_keys.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

constexpr std::size_t shard_name_bytes = std::string_view("shard-000").size();

/// Returns the directory itself if it is a shard, otherwise the shards that its daemon would open.
Result<std::vector<std::filesystem::path>> find_shards(const std::filesystem::path& directory,
                                                       const SalvageOutput& output) {
    auto names = names_in(directory);
    if (!names)
        return fail(Code::bad_request,
                    names.error().message + "; name a daemon's --data-dir that this user may read");
    std::ranges::sort(*names);
    std::vector<std::filesystem::path> shards;
    for (const std::string& name : *names) {
        if (parse_file_name(name) || parse_log_name(name) || name.ends_with(".sst") ||
            name.starts_with("MANIFEST-"))
            return std::vector{directory};
        if (!name.starts_with("shard-") || !std::filesystem::is_directory(directory / name))
            continue;
        if (name.size() == shard_name_bytes)
            shards.push_back(directory / name);
        else
            output.remark((directory / name).string() + " is left out; name it to salvage it");
    }
    if (!shards.empty()) return shards;
    return fail(
        Code::bad_request,
        directory.string() +
            " holds no shard; name a daemon's --data-dir, or a directory in it such as shard-000");
}

/// Keeps a daemon from starting meanwhile.
Result<Descriptor> lock(const std::filesystem::path& shard) {
    const auto data = shard.parent_path();
    Descriptor file(shard.filename().string().size() == shard_name_bytes
                        ? open_file(data / "lock", O_RDONLY)
                        : -1);
    if (file.is_open() && ::flock(file.get(), LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK)
        return fail(Code::refused,
                    "a daemon runs on " + data.string() + "; stop it first, or use dyn-dump");
    return file;
}

/// The first line of the file ends with the checksum of the rest.
std::optional<RingState> read_ring(const std::filesystem::path& data) {
    for (const char* const name : {"ring", "ring.copy"}) {
        const Bytes file = read_small_file(data / name).value_or(std::nullopt).value_or(Bytes{});
        const std::size_t end = file.find('\n');
        if (end == Bytes::npos || end < 16) continue;
        const BytesView content = BytesView(file).substr(end + 1);
        std::uint64_t sum = 0;
        std::from_chars(&file[end - 16], &file[end], sum, 16);
        if (auto ring = wire::decode_ring(content); ring && sum == checksum(content))
            return std::move(*ring);
    }
    return std::nullopt;
}

Result<void> write_head(const std::optional<RingState>& ring, unsigned partitions,
                        const SalvageOutput& output) {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    DumpHead head{.cluster = ring ? ring->settings.name : "",
                  .cluster_id = to_hex((ring ? ring->cluster : ClusterId{}).bytes()),
                  .wall_ms = std::chrono::duration_cast<std::chrono::milliseconds>(now).count(),
                  .partitions = partitions};
    DumpOrigin origin{.is_salvage = true};
    if (ring) {
        const auto [copies, r, w] = replication_of(ring->settings, ring->head());
        head.settings = {{copies, r, w}, ring->settings.last_write_wins, ring->head().rules};
        // The only node of a cluster has seen all its writes.
        if (ring->head().members.size() == 1 && ring->head().lost.empty() && !is_moving(*ring))
            origin.writers = {to_hex(ring->head().members.front().id.bytes())};
    }
    return output.head(head, origin);
}

Result<Remains> remains_in(const StorageOptions& options, const SalvageOutput& output) {
    // A file may have thousands of bad blocks, and gets one line.
    const auto told = std::make_shared<std::set<std::string>>();
    const auto skip = [&output, told](const Error& error) {
        if (told->insert(error.message).second)
            output.remark(error.message + "; the unreadable blocks are skipped");
    };
    if (engine_in(options.directory) == "rocksdb") {
        const auto loaded = load_rocks_module();
        return loaded ? (*loaded)->remains(options, skip) : std::unexpected(loaded.error());
    }
    auto opened = Survey::open(options.directory, *options.rules, skip);
    if (!opened) return std::unexpected(opened.error());
    const auto survey = std::make_shared<Survey>(std::move(*opened));
    const auto tables = survey->tables() | std::views::keys;
    return Remains{{tables.begin(), tables.end()}, survey->has_gap(), [survey](Table table) {
                       return survey->salvage(table);
                   }};
}

class DirectorySalvage {
  public:
    /// `is_node`: the shards are all that a data directory has.
    DirectorySalvage(const std::vector<Remains>& shards, bool is_node, unsigned partitions,
                     const SalvageOutput& output)
        : shards_(shards),
          is_node_(is_node),
          partitions_(static_cast<std::uint16_t>(partitions)),
          output_(output) {}

    [[nodiscard]] Result<void> run() {
        for (const Remains& shard : shards_) {
            if (auto read = read_notes(shard); !read) return read;
            const auto has_all = add_rows(shard, Table::hints(), hints_);
            if (!has_all) return std::unexpected(has_all.error());
            if (!*has_all) output_.remark("hints for other nodes may be missing");
        }
        for (unsigned partition = 0; partition < partitions_; ++partition) {
            auto done = output_.progress(static_cast<double>(partition) / partitions_);
            if (done) done = write_partition(static_cast<std::uint16_t>(partition));
            if (!done) return done;
        }
        return {};
    }

  private:
    struct Key {
        Object object;
        bool is_damaged = false;
    };
    using Keys = std::map<Bytes, Key>;  ///< by row

    /// The node may have known that its copy was not complete.
    [[nodiscard]] Result<void> read_notes(const Remains& shard) {
        if (!shard.tables.contains(Table::notes())) return {};
        const auto notes = shard.salvage(Table::notes());
        if (!notes) return std::unexpected(notes.error());
        MemoryStorage storage;
        for (const auto& [key, value] : notes->rows) {
            const auto table = salvaged_table(key);
            if (table && table->kind == Table::Kind::objects &&
                value.starts_with(static_cast<char>(Salvage::incomplete)))
                incomplete_.insert(table->partition);
            if (!key.starts_with(register_prefix)) (void)storage.put(Table::notes(), key, value);
        }
        const Bytes rebuilding = storage.get(Table::notes(), rebuilding_row)->value_or(Bytes{});
        for (unsigned number = 0; number < most_shards; ++number)
            if (const auto note = ShardSet::read_note(storage, number); note && *note)
                shard_notes_[number] = **note;
        Losses losses;
        (void)losses.read(storage);
        for (std::uint16_t partition = 0; partition < partitions_; ++partition)
            if (losses.is_lost(partition) ||
                (partition / 8u < rebuilding.size() && is_in(rebuilding, partition)))
                incomplete_.insert(partition);
        return {};
    }

    /// Returns whether the shard that should have the partition is missing, or from an earlier
    /// time.
    [[nodiscard]] bool lacks_shard(std::uint16_t partition) const {
        if (!is_node_) return false;
        return std::ranges::any_of(
            shard_notes_ | std::views::values, [&](const ShardSet::Note& note) {
                const auto count =
                    static_cast<unsigned>(std::clamp<std::uint64_t>(note.count, 1, most_shards));
                const auto home = shard_notes_.find(shard_of(partition, partitions_, count));
                return home == shard_notes_.end() || home->second.seal + 1 < note.seal;
            });
    }

    /// Returns whether the table is complete.
    [[nodiscard]] static Result<bool> add_rows(const Remains& shard, Table table, Keys& keys) {
        if (!shard.tables.contains(table)) return true;
        const auto salvaged = shard.salvage(table);
        if (!salvaged) return std::unexpected(salvaged.error());
        for (const auto& [stored_key, value] : salvaged->rows) {
            const BytesView row = record_row(table, stored_key);
            if (row.size() <= position_bytes) continue;
            const auto record = decode_record(row, value);
            Key& key = keys[Bytes(row)];
            if (record) merge(key.object, record->object);
            key.is_damaged = key.is_damaged || !record || record->partial;
        }
        return salvaged->is_complete;
    }

    [[nodiscard]] Result<void> write_partition(std::uint16_t partition) {
        Keys keys;
        const auto is_due = [&](BytesView row) {
            return partition_of(Position{.high = big_endian_at(row, 0)}, partitions_) <= partition;
        };
        while (!hints_.empty() && is_due(hints_.begin()->first))
            keys.insert(hints_.extract(hints_.begin()));
        std::string why = incomplete_.contains(partition) ? "the node's copy was not complete" : "";
        if (lacks_shard(partition)) why = "its shard is missing or outdated";
        for (const Remains& shard : shards_) {
            const auto has_all = add_rows(shard, Table::objects(partition), keys);
            if (!has_all) return std::unexpected(has_all.error());
            if (!*has_all || shard.has_gap)
                why = shard.has_gap ? shard.gap_cause
                                    : "its file is missing, or pages of it are lost";
        }
        if (!why.empty()) output_.incomplete_partition(partition, why);
        for (const auto& [row, key] : keys) {
            const BytesView name = BytesView(row).substr(position_bytes);
            if (is_reserved_key(name)) continue;
            if (key.is_damaged)
                output_.damaged_key(name, key.object.empty() ? "its record is damaged"
                                                             : "one of its records is damaged");
            if (key.object.empty()) continue;
            if (auto written = output_.record(name, {wire::encode(key.object)}); !written)
                return written;
        }
        return {};
    }

    const std::vector<Remains>& shards_;
    bool is_node_;
    std::uint16_t partitions_;
    const SalvageOutput& output_;
    Keys hints_;
    std::set<std::uint16_t> incomplete_;
    std::map<unsigned, ShardSet::Note> shard_notes_;
};

}  // namespace

Result<void> salvage_directory(const std::filesystem::path& directory,
                               const SalvageOutput& output) {
    const auto paths = find_shards(directory, output);
    if (!paths) return std::unexpected(paths.error());
    std::error_code ignored;
    const auto first = std::filesystem::canonical(paths->front(), ignored);
    const auto locked = lock(first);
    if (!locked) return std::unexpected(locked.error());
    const auto ring = read_ring(first.parent_path());
    const NodeRowRules rules(ring ? ring->settings.partitions : 0);
    unsigned partitions = ring ? ring->settings.partitions : 1;
    std::vector<Remains> shards;
    for (const auto& path : *paths) {
        if (format_of(path) > newest_format)
            return fail(Code::refused, path.string() + " has storage format " +
                                           std::to_string(format_of(path)) +
                                           "; use a newer dyn-repair");
        auto survey = remains_in({.directory = path,
                                  .partitions = static_cast<std::uint16_t>(ring ? partitions : 0),
                                  .rules = &rules},
                                 output);
        if (!survey) return std::unexpected(survey.error());
        for (const Table table : survey->tables)
            if (!ring && table.kind == Table::Kind::objects && table.partition < max_partitions)
                partitions = std::max(partitions, std::bit_ceil(table.partition + 1u));
        shards.push_back(std::move(*survey));
    }
    if (!ring) output.remark("the ring cannot be read, so the dump has no rules for prefixes");
    if (auto begun = write_head(ring, partitions, output); !begun) return begun;
    return DirectorySalvage(shards, paths->front() != directory, partitions, output).run();
}

}  // namespace dynamo
