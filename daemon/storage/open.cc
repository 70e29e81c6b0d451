#include "daemon/storage/open.h"

#include <algorithm>

#include "daemon/fs/files.h"
#include "daemon/storage/bdb/bdb.h"
#include "daemon/storage/buffer/buffer.h"
#include "daemon/storage/memory.h"

namespace dynamo {
namespace {

struct Engine {
    std::string_view name;
    Result<std::unique_ptr<Storage>> (*open)(const StorageOptions&);
};

Result<std::unique_ptr<Storage>> open_memory(const StorageOptions& /*options*/) {
    return std::make_unique<MemoryStorage>();
}

// All engines: a new one needs a line here and a line in the contract test.
constexpr Engine engines[] = {{"bdb", open_bdb}, {"memory", open_memory}};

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
    auto opened = engine->open(options);
    if (!opened || options.buffer_bytes == 0) return opened;
    return Buffer::open(std::move(*opened), {.memory_bytes = options.buffer_bytes,
                                             .journal_bytes = journal_bytes(options)});
}

/// No other engine has files.
Result<Rebuilt> rebuild_storage(const StorageOptions& options, const std::filesystem::path& target,
                                Rebuild how) {
    return rebuild_bdb(options, target, how);
}

}  // namespace dynamo
