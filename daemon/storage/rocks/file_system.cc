#include "daemon/storage/rocks/file_system.h"

#include <fcntl.h>
#include <rocksdb/file_system.h>

#include <cerrno>
#include <chrono>
#include <cstdio>
#include <map>
#include <mutex>

#include "daemon/fs/descriptors.h"
#include "daemon/fs/durable.h"
#include "daemon/storage/rocks/files/manifest.h"
#include "daemon/storage/rocks/files/sorted_table.h"

namespace dynamo::rocks {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

class StrictLog final : public rocksdb::FSWritableFileOwnerWrapper {
  public:
    StrictLog(std::unique_ptr<FSWritableFile> file, std::string path)
        : FSWritableFileOwnerWrapper(std::move(file)), path_(std::move(path)) {}

    using FSWritableFileOwnerWrapper::Append;
    IOStatus Append(const rocksdb::Slice& bytes, const IOOptions& how,
                    IODebugContext* debug) override {
        return or_end(target()->Append(bytes, how, debug));
    }
    IOStatus Sync(const IOOptions& how, IODebugContext* debug) override {
        return or_end(target()->Sync(how, debug));
    }
    IOStatus RangeSync(std::uint64_t offset, std::uint64_t bytes, const IOOptions& how,
                       IODebugContext* debug) override {
        return or_end(target()->RangeSync(offset, bytes, how, debug));
    }

  private:
    [[nodiscard]] IOStatus or_end(IOStatus status) const {
        if (!status.ok())
            end_process(open_file(path_, O_RDONLY), status.IsNoSpace() ? ENOSPC : EIO);
        return status;
    }
    std::string path_;
};

/// Decides whether compactions may write.
class CompactionRoom {
  public:
    [[nodiscard]] bool allows(const std::filesystem::path& directory, std::uint64_t bytes) {
        constexpr auto pause = std::chrono::seconds(10);
        const auto now = std::chrono::steady_clock::now();
        const std::lock_guard hold(lock_);
        std::erase_if(paused_until_, [&](const auto& entry) { return entry.second <= now; });
        if (!leaves_room_for_log(directory, bytes))
            paused_until_.try_emplace(directory, now + pause);
        return !paused_until_.contains(directory);
    }

  private:
    std::mutex lock_;  // guards what follows
    std::map<std::filesystem::path, std::chrono::steady_clock::time_point> paused_until_;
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
    const Bytes manifest = directory.read_whole(current.substr(0, current.find('\n')));
    if (directory.error()) return;
    const std::string copy = path / manifest_copy_file;
    const std::string fresh = copy + ".new";
    const Descriptor file(open_file(fresh, O_WRONLY | O_CREAT | O_TRUNC));
    if (file.is_open() && write_all(file.get(), manifest, 0))
        (void)std::rename(fresh.c_str(), copy.c_str());
}

/// The library parses the properties before it verifies them, and garbage there fails an assertion.
IOStatus check_metadata(const std::filesystem::path& path) {
    const auto number = number_in(path.filename().string(), table_suffix);
    if (!number) return IOStatus::OK();
    StoreDirectory directory(path.parent_path());
    if (SortedTable(directory, *number).has_intact_metadata()) return IOStatus::OK();
    if (const auto& error = directory.error()) return IOStatus::IOError(error->message);
    return IOStatus::Corruption("the metadata of " + path.string() + " is damaged");
}

class GuardedFiles final : public rocksdb::FileSystemWrapper {
  public:
    GuardedFiles() : FileSystemWrapper(FileSystem::Default()) {}
    [[nodiscard]] const char* Name() const override { return "DynamoGuardedFiles"; }

    IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& how,
                             std::unique_ptr<rocksdb::FSWritableFile>* file,
                             IODebugContext* debug) override {
        IOStatus status = target()->NewWritableFile(path, how, file, debug);
        if (status.ok() && path.ends_with(log_suffix))
            *file = std::make_unique<StrictLog>(std::move(*file), path);
        else if (status.ok() && path.ends_with(table_suffix))
            *file = std::make_unique<GuardedTable>(std::move(*file), path, room_);
        return status;
    }

    IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& how,
                                 std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                 IODebugContext* debug) override {
        IOStatus status = target()->NewRandomAccessFile(path, how, file, debug);
        if (status.ok()) status = check_metadata(path);
        return status;
    }

    IOStatus RenameFile(const std::string& from, const std::string& to, const IOOptions& how,
                        IODebugContext* debug) override {
        IOStatus status = target()->RenameFile(from, to, how, debug);
        if (status.ok() && to.ends_with("/CURRENT"))
            copy_manifest(std::filesystem::path(to).parent_path());
        return status;
    }

  private:
    CompactionRoom room_;
};

}  // namespace

rocksdb::Env* guarded_environment() {
    // It is never destroyed: the library's threads may use it during the exit.
    static rocksdb::Env* const environment =
        rocksdb::NewCompositeEnv(std::make_shared<GuardedFiles>())
            .release();  // NOLINT(*-avoid-non-const-global-variables)
    return environment;
}

}  // namespace dynamo::rocks
