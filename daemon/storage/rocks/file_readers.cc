#include "daemon/storage/rocks/file_readers.h"

#include <algorithm>
#include <cerrno>

#include "daemon/fs/bad_blocks.h"
#include "daemon/storage/rocks/database.h"
#include "daemon/storage/rocks/files/manifest.h"
#include "daemon/storage/rocks/files/sorted_table.h"
#include "daemon/storage/rocks/scan_watch.h"

namespace dynamo::rocks {
namespace {

using rocksdb::IOStatus;

rocksdb::Slice copy_into(char* scratch, BytesView bytes) {
    std::ranges::copy(bytes, scratch);
    return {scratch, bytes.size()};
}

class TableReader final : public rocksdb::FSRandomAccessFileOwnerWrapper {
  public:
    TableReader(std::unique_ptr<FSRandomAccessFile> file, std::string path,
                std::optional<BlockChecksums> checksums, const OnBadBlock& on_bad_block)
        : FSRandomAccessFileOwnerWrapper(std::move(file)),
          path_(std::move(path)),
          checksums_(checksums),
          on_bad_block_(on_bad_block) {}

    IOStatus Read(std::uint64_t offset, std::size_t size, const rocksdb::IOOptions& how,
                  rocksdb::Slice* read, char* scratch,
                  rocksdb::IODebugContext* debug) const override {
        IOStatus status = target()->Read(offset, size, how, read, scratch, debug);
        if (!status.ok()) status = read_again(offset, size, *read, scratch);
        ScanWatch* const watch = ScanWatch::of_this_thread();
        if (watch == nullptr) return status;
        if (status.ok() && watch->reads_single_blocks() && checksums_ &&
            (read->size() < size || !checksums_->verify(view_of(*read), offset)))
            status = IOStatus::Corruption("the block at " + std::to_string(offset) + " of " +
                                          path_ + " does not have its checksum");
        watch->note(status);
        return status;
    }

  private:
    IOStatus read_again(std::uint64_t offset, std::size_t size, rocksdb::Slice& read,
                        char* scratch) const {
        const auto repeated = repeat_read(path_, offset, size, AtBadBlock::stop);
        if (!repeated) return IOStatus::IOError(repeated.error().message);
        if (repeated->has_bad_block) {
            IOStatus status = bad_block_in(path_);
            if (on_bad_block_) on_bad_block_(status);
            return status;
        }
        read = copy_into(scratch, repeated->bytes);
        return IOStatus::OK();
    }

    std::string path_;
    std::optional<BlockChecksums> checksums_;  ///< none if the format is unknown
    const OnBadBlock& on_bad_block_;
};

class SequentialReader final : public rocksdb::FSSequentialFile {
  public:
    SequentialReader(InputFile file, std::string path)
        : file_(std::move(file)), path_(std::move(path)) {}

    IOStatus Read(std::size_t size, const rocksdb::IOOptions& /*how*/, rocksdb::Slice* read,
                  char* scratch, rocksdb::IODebugContext* /*debug*/) override {
        *read = {};
        const auto bytes = file_.read(offset_, size);
        if (!bytes) return IOStatus::IOError(bytes.error().message);
        if (has_bad_block(path_)) return bad_block_in(path_);
        offset_ += bytes->size();
        *read = copy_into(scratch, *bytes);
        return IOStatus::OK();
    }
    IOStatus Skip(std::uint64_t bytes) override {
        offset_ += bytes;
        return IOStatus::OK();
    }

  private:
    InputFile file_;
    std::string path_;
    std::uint64_t offset_ = 0;
};

}  // namespace

/// The library parses the properties before it verifies them, and garbage there fails an assertion.
IOStatus guard_table(const std::string& path, const OnBadBlock& on_bad_block,
                     std::unique_ptr<rocksdb::FSRandomAccessFile>& file) {
    const std::filesystem::path whole = path;
    const auto number = number_in(whole.filename().string(), table_suffix);
    if (!number) return IOStatus::OK();
    StoreDirectory directory(whole.parent_path());
    SortedTable table(directory, *number);
    const auto checksums = table.checksums();
    const bool is_intact =
        checksums ? table.has_intact_metadata() : Manifest::has_checksum_of(directory, *number);
    const auto& error = directory.error();
    // What our readers do not know is left to the library.
    if (error && error->code != Code::refused) return IOStatus::IOError(error->message);
    if (!error && !is_intact)
        return has_bad_block(path)
                   ? bad_block_in(path)
                   : IOStatus::Corruption("the metadata of " + path + " is damaged");
    file = std::make_unique<TableReader>(std::move(file), path, checksums, on_bad_block);
    return IOStatus::OK();
}

IOStatus open_sequential(const std::string& path,
                         std::unique_ptr<rocksdb::FSSequentialFile>& file) {
    auto opened = InputFile::open(path);
    if (!opened) return IOStatus::IOError(opened.error().message);
    if (opened->is_missing())
        return IOStatus::PathNotFound(system_error("read", path, ENOENT).message);
    file = std::make_unique<SequentialReader>(std::move(*opened), path);
    return IOStatus::OK();
}

}  // namespace dynamo::rocks
