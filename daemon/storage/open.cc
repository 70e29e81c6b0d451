#include "daemon/storage/open.h"

#include <algorithm>

#include "daemon/fs/files.h"
#include "daemon/storage/bdb/bdb.h"
#include "daemon/storage/buffer/buffer.h"
#include "daemon/storage/format/format.h"
#include "daemon/storage/memory.h"
#include "daemon/storage/salvage/rocks_module.h"

namespace dynamo {
namespace {

struct Engine {
    std::string_view name;
    Result<std::unique_ptr<Storage>> (*open)(const StorageOptions&);
};

Result<std::unique_ptr<Storage>> open_memory(const StorageOptions& /*options*/) {
    return std::make_unique<MemoryStorage>();
}

Result<std::unique_ptr<Storage>> open_rocks(const StorageOptions& options) {
    const auto loaded = load_rocks_module();
    return loaded ? (*loaded)->open(options) : std::unexpected(loaded.error());
}

Result<void> refuse_other_engine(const StorageOptions& options) {
    const std::string found(engine_in(options.directory));
    if (found.empty() || found == options.engine) return {};
    return fail(Code::refused,
                options.directory.string() + " is of the engine " + found + ", not " +
                    options.engine + "; start with --engine " + found +
                    ", or change the engine with a new --data-dir and dyn-ring replace");
}

// All engines: a new one needs a line here and a line in the contract test.
constexpr Engine engines[] = {{"bdb", open_bdb}, {"rocksdb", open_rocks}, {"memory", open_memory}};

Result<Engine> engine_named(const std::string& name) {
    std::string known;
    for (const Engine& engine : engines) {
        if (engine.name == name) return engine;
        known += (known.empty() ? "" : ", ") + std::string(engine.name);
    }
    return fail(Code::bad_request,
                "no storage engine is called '" + name + "'; there are: " + known);
}

/// The longer the journals, the more rows of a page are written together. But the memory has to
/// hold all their rows, which take half as much again there, and the disk has twice as much in the
/// log: what is in a journal, and what was written meanwhile.
std::uint64_t journal_bytes(const StorageOptions& options) {
    constexpr std::uint64_t share_of_disk = 32;
    const std::uint64_t most = std::min(options.journal_bytes, options.buffer_bytes / 3 * 2);
    const auto disk = disk_bytes_at(options.directory);
    return disk ? std::min(most, *disk / share_of_disk / options.stores) : most;
}

}  // namespace

Result<std::unique_ptr<Storage>> open_storage(const StorageOptions& options) {
    const auto engine = engine_named(options.engine);
    if (!engine) return std::unexpected(engine.error());
    if (auto own = refuse_other_engine(options); !own) return std::unexpected(own.error());
    auto opened = engine->open(options);
    if (!opened || options.buffer_bytes == 0) return opened;
    return Buffer::open(std::move(*opened), {.memory_bytes = options.buffer_bytes,
                                             .journal_bytes = journal_bytes(options)});
}

Result<Rebuilt> rebuild_storage(const StorageOptions& options, const std::filesystem::path& target,
                                Rebuild how) {
    if (auto own = refuse_other_engine(options); !own) return std::unexpected(own.error());
    if (options.engine != "rocksdb") return rebuild_bdb(options, target, how);
    const auto loaded = load_rocks_module();
    return loaded ? (*loaded)->rebuild(options, target, how) : std::unexpected(loaded.error());
}

}  // namespace dynamo
