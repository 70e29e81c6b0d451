#include "daemon/storage/rocks/file_system.h"

#include <fcntl.h>
#include <rocksdb/file_system.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <mutex>

#include "daemon/fs/bad_blocks.h"
#include "daemon/fs/descriptors.h"
#include "daemon/fs/durable.h"
#include "daemon/storage/rocks/files/manifest.h"
#include "daemon/storage/rocks/scan_watch.h"

namespace dynamo::rocks {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

/// Calls a function before it returns the error of a write or a sync.
class WatchedFile final : public rocksdb::FSWritableFileOwnerWrapper {
  public:
    using OnError = std::function<void(const IOStatus& status)>;
    WatchedFile(std::unique_ptr<FSWritableFile> file, OnError on_error)
        : FSWritableFileOwnerWrapper(std::move(file)), on_error_(std::move(on_error)) {}

    using FSWritableFileOwnerWrapper::Append;
    IOStatus Append(const rocksdb::Slice& bytes, const IOOptions& how,
                    IODebugContext* debug) override {
        return watched(target()->Append(bytes, how, debug));
    }
    IOStatus Sync(const IOOptions& how, IODebugContext* debug) override {
        return watched(target()->Sync(how, debug));
    }
    IOStatus RangeSync(std::uint64_t offset, std::uint64_t bytes, const IOOptions& how,
                       IODebugContext* debug) override {
        return watched(target()->RangeSync(offset, bytes, how, debug));
    }

  private:
    [[nodiscard]] IOStatus watched(IOStatus status) const {
        if (!status.ok()) on_error_(status);
        return status;
    }
    OnError on_error_;
};

/// The sync of the directory is the last step in which a new manifest takes effect.
class WatchedDirectory final : public rocksdb::FSDirectoryWrapper {
  public:
    WatchedDirectory(std::unique_ptr<FSDirectory> directory, std::atomic<bool>& has_failed)
        : FSDirectoryWrapper(std::move(directory)), has_failed_(has_failed) {}

    IOStatus FsyncWithDirOptions(const IOOptions& how, IODebugContext* debug,
                                 const rocksdb::DirFsyncOptions& why) override {
        IOStatus status = FSDirectoryWrapper::FsyncWithDirOptions(how, debug, why);
        if (!status.ok()) has_failed_ = true;
        return status;
    }

  private:
    std::atomic<bool>& has_failed_;
};

/// Decides whether compactions may write.
class CompactionRoom {
  public:
    [[nodiscard]] bool allows(const std::filesystem::path& directory, std::uint64_t bytes) {
        constexpr auto pause = std::chrono::seconds(10);
        const auto now = std::chrono::steady_clock::now();
        const std::lock_guard hold(lock_);
        if (now >= paused_until_ && !leaves_room_for_log(directory, bytes))
            paused_until_ = now + pause;
        return now >= paused_until_;
    }

  private:
    std::mutex lock_;  // guards what follows
    std::chrono::steady_clock::time_point paused_until_;
};

class GuardedTable final : public rocksdb::FSWritableFileOwnerWrapper {
  public:
    GuardedTable(std::unique_ptr<FSWritableFile> file, std::filesystem::path path,
                 CompactionRoom& room)
        : FSWritableFileOwnerWrapper(std::move(file)), path_(std::move(path)), room_(room) {}

    using FSWritableFileOwnerWrapper::Append;
    IOStatus Append(const rocksdb::Slice& bytes, const IOOptions& how,
                    IODebugContext* debug) override {
        // A flush has a higher priority, and writes wait for it.
        const bool may_pause = GetIOPriority() == rocksdb::Env::IO_LOW;
        const auto directory = path_.parent_path();
        const bool has_room = may_pause ? room_.allows(directory, bytes.size())
                                        : leaves_room_for_log(directory, bytes.size());
        if (!has_room) return IOStatus::NoSpace(path_.string());
        return target()->Append(bytes, how, debug);
    }

  private:
    std::filesystem::path path_;
    CompactionRoom& room_;
};

/// Without a sync or an error: a salvage notices if the copy is damaged or old.
void copy_manifest(const std::filesystem::path& path) {
    StoreDirectory directory(path);
    const Bytes current = directory.read_whole("CURRENT");
    const std::string name = current.substr(0, current.find('\n'));
    const Bytes manifest = directory.read_whole(name);
    if (directory.error() || manifest.empty() || has_bad_block(path / name)) return;
    const std::string copy = path / manifest_copy_file;
    const std::string fresh = copy + ".new";
    const Descriptor file(open_file(fresh, O_WRONLY | O_CREAT | O_TRUNC));
    if (file.is_open() && write_all(file.get(), manifest, 0))
        (void)std::rename(fresh.c_str(), copy.c_str());
}

/// Returns whether it is a manifest, or the file that is renamed to CURRENT.
bool is_for_manifest(const std::filesystem::path& path) {
    const std::string name = path.filename();
    return name.starts_with(manifest_prefix) || number_in(name, ".dbtmp");
}

class GuardedFiles final : public rocksdb::FileSystemWrapper {
  public:
    explicit GuardedFiles(OnBadBlock on_bad_block)
        : FileSystemWrapper(FileSystem::Default()), on_bad_block_(std::move(on_bad_block)) {}
    [[nodiscard]] const char* Name() const override { return "DynamoGuardedFiles"; }

    IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& how,
                             std::unique_ptr<rocksdb::FSWritableFile>* file,
                             IODebugContext* debug) override {
        IOStatus status = target()->NewWritableFile(path, how, file, debug);
        if (!status.ok()) {
            if (is_for_manifest(path)) is_manifest_unknown_ = true;
        } else if (path.ends_with(log_suffix)) {
            *file = std::make_unique<WatchedFile>(std::move(*file), [path](const IOStatus& error) {
                end_process(path, error.IsNoSpace() ? ENOSPC : EIO);
            });
        } else if (path.ends_with(table_suffix)) {
            *file = std::make_unique<GuardedTable>(std::move(*file), path, room_);
        } else if (is_for_manifest(path)) {
            *file = std::make_unique<WatchedFile>(
                std::move(*file), [this](const IOStatus&) { is_manifest_unknown_ = true; });
        }
        return status;
    }

    IOStatus NewDirectory(const std::string& path, const IOOptions& how,
                          std::unique_ptr<rocksdb::FSDirectory>* directory,
                          IODebugContext* debug) override {
        IOStatus status = target()->NewDirectory(path, how, directory, debug);
        if (status.ok())
            *directory =
                std::make_unique<WatchedDirectory>(std::move(*directory), is_manifest_unknown_);
        return status;
    }

    IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& how,
                                 std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                 IODebugContext* debug) override {
        IOStatus status = target()->NewRandomAccessFile(path, how, file, debug);
        if (status.ok()) status = guard_table(path, on_bad_block_, *file);
        if (ScanWatch* const watch = ScanWatch::of_this_thread()) {
            watch->note(status);
            watch->note_opening(path);
        }
        return status;
    }

    IOStatus NewSequentialFile(const std::string& path, const rocksdb::FileOptions& /*how*/,
                               std::unique_ptr<rocksdb::FSSequentialFile>* file,
                               IODebugContext* /*debug*/) override {
        return open_sequential(path, *file);
    }

    IOStatus RenameFile(const std::string& from, const std::string& to, const IOOptions& how,
                        IODebugContext* debug) override {
        IOStatus status = target()->RenameFile(from, to, how, debug);
        if (!to.ends_with("/CURRENT")) return status;
        is_manifest_unknown_ = !status.ok();
        if (status.ok()) copy_manifest(std::filesystem::path(to).parent_path());
        return status;
    }

    /// After such an error the library deletes the old manifest, which CURRENT may still name, and
    /// the table files that only the new one lists (its fixes 12030 and 12865).
    IOStatus DeleteFile(const std::string& path, const IOOptions& how,
                        IODebugContext* debug) override {
        if (is_manifest_unknown_ &&
            (path.ends_with(table_suffix) || path.contains("/" + std::string(manifest_prefix))))
            return IOStatus::IOError(path + " is kept until a manifest has been written");
        return target()->DeleteFile(path, how, debug);
    }

  private:
    OnBadBlock on_bad_block_;
    CompactionRoom room_;
    /// Either of two manifests may be in effect at the next start.
    std::atomic<bool> is_manifest_unknown_ = false;
};

}  // namespace

std::unique_ptr<rocksdb::Env> guarded_environment(OnBadBlock on_bad_block) {
    return rocksdb::NewCompositeEnv(std::make_shared<GuardedFiles>(std::move(on_bad_block)));
}

}  // namespace dynamo::rocks
