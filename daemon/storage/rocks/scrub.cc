#include "daemon/storage/rocks/scrub.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "daemon/fs/bad_blocks.h"
#include "daemon/fs/descriptors.h"
#include "daemon/fs/input_file.h"
#include "libdynamo/base/numbers.h"

namespace dynamo::rocks {
namespace {

constexpr std::uint64_t scrub_step_bytes = 512U << 10;
constexpr std::size_t max_readings = 8;

/// A scrub goes from the newest file to the oldest, so that it ends although files are added.
Bytes cursor_at(std::uint64_t number, std::uint64_t offset) {
    Bytes cursor;
    append_big_endian(cursor, number);
    append_big_endian(cursor, offset);
    return cursor;
}

}  // namespace

std::optional<Scrub::Reading> Scrub::find(rocksdb::DB& database, std::uint64_t number) {
    std::vector<rocksdb::LiveFileMetaData> files;
    database.GetLiveFilesMetaData(&files);
    std::erase_if(files, [number](const auto& file) { return file.file_number > number; });
    // A checksum of another kind proves nothing. The library still verifies each block it reads.
    std::erase_if(files, [](const auto& file) {
        return file.file_checksum_func_name != "FileChecksumCrc32c";
    });
    const auto file = std::ranges::max_element(files, {}, &rocksdb::LiveFileMetaData::file_number);
    if (file == files.end()) return std::nullopt;
    return Reading{file->file_number,
                   std::filesystem::path(file->directory) / file->relative_filename, file->size,
                   file->file_checksum,
                   rocksdb::GetFileChecksumGenCrc32cFactory()->CreateFileChecksumGenerator({})};
}

rocksdb::Status Scrub::step(rocksdb::DB& database, BytesView first, Scrubbed& read) {
    std::optional<Reading> reading;
    if (const auto begun = readings_.find(first); begun != readings_.end())
        reading = std::move(readings_.extract(begun).mapped());
    else
        reading = find(database,
                       first.size() < sizeof(std::uint64_t) ? UINT64_MAX : big_endian_at(first, 0));
    if (!reading) return {};
    read.next = cursor_at(reading->number - 1, 0);
    const Descriptor file(open_file(reading->file, O_RDONLY));
    if (!file.is_open()) {
        if (errno != ENOENT)
            return rocksdb::Status::IOError(system_error("open", reading->file, errno).message);
        // A compaction has read and checked it.
        const auto live = find(database, reading->number);
        return live && live->number == reading->number
                   ? rocksdb::Status::Corruption(reading->file.string() + " is missing")
                   : rocksdb::Status();
    }
    Bytes bytes(std::min(scrub_step_bytes, reading->bytes - reading->offset), '\0');
    const auto offset = static_cast<off_t>(reading->offset);
    (void)::posix_fadvise(file.get(), offset, std::ssize(bytes), POSIX_FADV_DONTNEED);
    ssize_t count = read_all(file.get(), bytes.data(), bytes.size(), offset);
    if (count < 0) {
        const Error first_error = system_error("read", reading->file, errno);
        const auto repeated =
            repeat_read(reading->file, reading->offset, bytes.size(), AtBadBlock::stop);
        // A compaction may have deleted the file meanwhile, and that error would count as damage.
        if (!repeated) return rocksdb::Status::IOError(first_error.message);
        if (repeated->has_bad_block) return bad_block_in(reading->file);
        count = static_cast<ssize_t>(repeated->bytes.copy(bytes.data(), bytes.size()));
    }
    if (count < std::ssize(bytes))
        return rocksdb::Status::Corruption(reading->file.string() + " has lost its end");
    reading->checksum->Update(bytes.data(), bytes.size());
    reading->offset += read.bytes = bytes.size();
    if (reading->offset < reading->bytes) {
        if (readings_.size() == max_readings) readings_.erase(std::prev(readings_.end()));
        read.next = cursor_at(reading->number, reading->offset);
        readings_.insert_or_assign(read.next, std::move(*reading));
        return {};
    }
    reading->checksum->Finalize();
    return reading->checksum->GetChecksum() == reading->expected
               ? rocksdb::Status()
               : rocksdb::Status::Corruption(reading->file.string() +
                                             " does not have its checksum");
}

}  // namespace dynamo::rocks
