#include "daemon/storage/format/format.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdio>
#include <memory>
#include <string>
#include <system_error>
#include <vector>

#include "daemon/fs/durable.h"
#include "daemon/fs/input_file.h"
#include "daemon/storage/format/checkpoint_note.h"
#include "daemon/storage/format/high_water.h"
#include "libdynamo/base/hash.h"

namespace dynamo {
namespace {

constexpr std::string_view format_name = "dynamo storage bdb ";

constexpr std::string_view making_file = "being-made";

// Recognizes the names that Berkeley DB and the tables give to their files.
bool is_of_bdb(std::string_view name) {
    return name.starts_with("log.") || name.starts_with("__db.") || name.ends_with(".db");
}

bool is_of_rocksdb(std::string_view name) {
    return name == "CURRENT" || name.starts_with("MANIFEST-") || name.ends_with(".sst") ||
           name.ends_with(".log");
}

bool is_of_library(std::string_view name) { return is_of_bdb(name) || is_of_rocksdb(name); }

Result<std::vector<std::filesystem::path>> library_files(const std::filesystem::path& directory) {
    const auto names = names_in(directory);
    if (!names) return std::unexpected(names.error());
    std::vector<std::filesystem::path> found;
    for (const std::string& name : *names)
        if (is_of_library(name)) found.push_back(directory / name);
    return found;
}

// "dynamo storage bdb 1 CHECKSUM": without the checksum a flipped bit could look like a newer
// version.
Bytes format_line(unsigned version) {
    const Bytes text = std::string(format_name) + std::to_string(version);
    std::array<char, 24> sum{};
    (void)std::snprintf(sum.data(), sum.size(), " %016llx\n",
                        static_cast<unsigned long long>(checksum(text)));
    return text + sum.data();
}

unsigned version_in(BytesView text) {
    unsigned version = 0;
    if (text.starts_with(format_name)) {
        const BytesView rest = text.substr(format_name.size());
        (void)std::from_chars(std::to_address(rest.begin()), std::to_address(rest.end()), version);
    }
    return version;
}

bool is_whole(BytesView text) {
    // The earliest directories have no checksum.
    return text == format_line(version_in(text)) || text == std::string(format_name) + "1\n";
}

bool includes_calls(unsigned version) {
    return version > format_with_named_calls && version <= format_with_named_calls + newest_format;
}

unsigned without_calls(unsigned version) {
    return includes_calls(version) ? version - format_with_named_calls : version;
}

Result<void> check_version(const std::filesystem::path& directory, BytesView text) {
    const unsigned version = version_in(text);
    if (!is_whole(text) || version == 0)
        return fail(Code::corrupt,
                    (directory / format_file).string() + " does not name a storage format");
    if (without_calls(version) > newest_format)
        return fail(Code::refused, directory.string() + " has storage format " +
                                       std::to_string(version) + "; this release reads up to " +
                                       std::to_string(format_with_named_calls + newest_format) +
                                       ": start a newer dynamod on it");
    return {};
}

}  // namespace

std::string_view engine_in(const std::filesystem::path& directory) {
    if (const unsigned version = format_of(directory); version > 0 && version <= newest_format)
        return version == format_with_rocksdb ? "rocksdb" : "bdb";
    const auto names = names_in(directory).value_or(std::vector<std::string>{});
    if (std::ranges::any_of(names, is_of_bdb)) return "bdb";
    return std::ranges::any_of(names, is_of_rocksdb) ? "rocksdb" : "";
}

bool holds_data(std::string_view name) { return name == format_file || is_of_library(name); }

Result<BdbFormat> look_at_format(const std::filesystem::path& directory) {
    const auto content = read_stored_file(directory / format_file);
    if (!content) return std::unexpected(content.error());
    const auto making = file_exists(directory / making_file);
    if (!making) return std::unexpected(making.error());
    if (*content) {
        if (auto known = check_version(directory, **content); !known)
            return std::unexpected(known.error());
        if (*making) (void)::unlink((directory / making_file).c_str());
        return BdbFormat::ready;
    }
    const auto files = library_files(directory);
    if (!files) return std::unexpected(files.error());
    std::error_code unknown;
    if (!*making && (std::filesystem::exists(directory / high_water_file, unknown) ||
                     std::filesystem::exists(directory / checkpoint_note_file, unknown)))
        return fail(Code::corrupt, (directory / format_file).string() + " is missing");
    if (!*making && !files->empty())
        return fail(Code::refused, directory.string() + " has " +
                                       files->front().filename().string() +
                                       " but no file 'format': it was not created by dynamod");
    for (const auto& file : *files)
        if (::unlink(file.c_str()) != 0)
            return std::unexpected(system_error("remove", file, errno));
    return BdbFormat::to_be_made;
}

Result<StoredFormat> read_format(const std::filesystem::path& directory) {
    const auto content = read_stored_file(directory / format_file);
    if (!content) return std::unexpected(content.error());
    if (!*content || !is_whole(**content)) return StoredFormat{};
    const unsigned version = version_in(**content);
    return StoredFormat{without_calls(version), includes_calls(version)};
}

unsigned format_of(const std::filesystem::path& directory) {
    return read_format(directory).value_or(StoredFormat{}).version;
}

Result<void> write_format(const std::filesystem::path& directory, StoredFormat format) {
    if (format.has_named_calls) format.version += format_with_named_calls;
    return replace_file(directory / format_file, format_line(format.version));
}

Result<void> set_format(const std::filesystem::path& directory, unsigned version, bool adds_calls) {
    const auto before = read_format(directory);
    if (!before) return std::unexpected(before.error());
    return write_format(directory, {version, adds_calls || before->has_named_calls});
}

bool has_named_calls(const std::filesystem::path& directory) {
    return read_format(directory).value_or(StoredFormat{}).has_named_calls;
}

Result<void> clear_named_calls(const std::filesystem::path& directory) {
    const auto format = read_format(directory);
    if (!format) return std::unexpected(format.error());
    if (!format->has_named_calls) return {};
    return write_format(directory, {.version = format->version});
}

Result<void> begin_making(const std::filesystem::path& directory) {
    return replace_file(directory / making_file, "removed when all files are there\n");
}

Result<void> finish_making(const std::filesystem::path& directory, unsigned version) {
    if (auto synced = sync_files(directory, &holds_data); !synced) {
        // Nothing was stored yet, so nothing is damaged: the next start creates all files again.
        return fail(Code::storage,
                    "cannot create the files of a new store: " + synced.error().message);
    }
    if (auto marked = set_format(directory, version); !marked) return marked;
    (void)::unlink((directory / making_file).c_str());
    return {};
}

}  // namespace dynamo
