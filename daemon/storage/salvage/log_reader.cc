#include "daemon/storage/salvage/log_reader.h"

#include <algorithm>
#include <array>
#include <bit>

#include "daemon/fs/files.h"
#include "daemon/storage/format/checksum.h"
#include "daemon/storage/format/log_record.h"
#include "daemon/storage/journal_entries.h"
#include "daemon/storage/salvage/page.h"

namespace dynamo {
namespace {

constexpr std::size_t record_head_bytes = 12;
constexpr std::size_t min_record_bytes = record_head_bytes + LogRecord::library_bytes;
constexpr std::uint32_t log_magic = 0x040988;
constexpr std::uint32_t log_version = 19;

bool fits(BytesView file, std::size_t at, std::size_t size) {
    return size >= min_record_bytes && size <= file.size() - at;
}

BytesView body_of(BytesView file, std::size_t at, std::size_t size) {
    return file.substr(at + record_head_bytes, size - record_head_bytes);
}

bool verifies(BytesView file, std::size_t at) {
    const std::uint32_t size = native_at(file, at + 4);
    return fits(file, at, size) && (bdb_checksum(body_of(file, at, size)) ^ native_at(file, at) ^
                                    size) == native_at(file, at + 8);
}

/// Returns the offset of the first byte from `at` on that is not zero; the end if there is none.
/// Each start passes up to 32 MiB of zeros, which takes long byte by byte.
std::size_t skip_zeros(BytesView file, std::size_t at) {
    static constexpr std::array<char, 1024> zeros{};
    while (file.substr(at).starts_with(BytesView(zeros.data(), zeros.size()))) at += zeros.size();
    return std::min(file.find_first_not_of('\0', at), file.size());
}

/// Returns the offset of the first record after `from` that verifies; the end if there is none.
std::size_t next_record(BytesView file, std::size_t from) {
    for (std::size_t at = from + 1; at + min_record_bytes <= file.size(); ++at) {
        // Recovery fills the rest of a file with zeros.
        if (native_at<std::uint64_t>(file, at) == 0 && native_at(file, at + 8) == 0) {
            at = skip_zeros(file, at) - 8;
            continue;
        }
        const std::size_t before = native_at(file, at);
        if (before >= from && before < at && verifies(file, at)) return at;
    }
    return file.size();
}

/// Returns the record as it was written, if one byte of it is wrong and it can be told which.
std::optional<Bytes> correct(BytesView body, std::uint32_t sum, std::uint64_t commit) {
    constexpr std::uint32_t max_library_type = 200;
    constexpr std::uint32_t max_records = 1u << 20;
    auto candidates = corrections(body, sum);
    std::erase_if(candidates, [&](BytesView one) {
        const auto own = LogRecord::parse(one);
        if (!own) return native_at(one, 0) > max_library_type && native_at(one, 0) != log_magic;
        const bool is_next = commit == 0 || (own->commit >= commit && own->commit <= commit + 1);
        const bool has_entries = own->journal <= LogRecord::of_notes && without_seal(own->value);
        return !is_next || own->which > max_records ||
               !(has_entries || own->journal == LogRecord::no_journal);
    });
    if (candidates.empty()) return std::nullopt;
    // The others differ in bytes that nobody reads, unless the record has rows or names.
    const auto type = LogType{native_at(candidates.front(), 0)};
    const bool is_read = type == LogType::register_file || type == LogType::checkpoint ||
                         type == LogType::add_or_remove || type == LogType::overflow ||
                         type == LogType::split || type == LogType::reverse_split;
    // One wrong bit also looks like a wrong byte next to it, which is far less likely.
    if (candidates.size() > 1 && is_read) {
        std::erase_if(candidates, [&](BytesView one) {
            const auto [wrong, right] = std::ranges::mismatch(body, one);
            return wrong != body.end() &&
                   !std::has_single_bit(static_cast<unsigned char>(*wrong ^ *right));
        });
        if (candidates.size() != 1) return std::nullopt;
    }
    return std::move(candidates.front());
}

/// Follows which files were open, and which may have been made shorter.
class FileTracker {
  public:
    void take(const LogPiece& piece) {
        constexpr std::size_t fields = LogRecord::library_bytes;
        if (piece.type() == LogType::register_file) {
            const auto file = Registration::parse(piece.bytes);
            names_[file.number] = file.name;
            File& known = files_[file.name];
            if (known.id != file.id) known = {file.id};
            known.registered = piece.lsn;
            known.cuts.merge(unnamed_[file.number]);
        } else if (piece.type() == LogType::free_empty_page || piece.type() == LogType::free_page) {
            // u32 file, page | LSN | u32 first page | head | u32 next free page, last page
            std::size_t at = fields + 20;
            (void)sized_field(piece.bytes, at);
            const std::uint32_t page = native_at(piece.bytes, fields + 4);
            if (page == native_at(piece.bytes, at + 4)) note_cut(piece, page);
        } else if (piece.type() == LogType::allocate_page) {
            // A rollback cuts a new last page off again, and logs nothing. Recovery does not need
            // the page in either case.
            // u32 file | LSN | u32 first page | LSN | u32 page, type, next free page, last page
            const std::uint32_t page = native_at(piece.bytes, fields + 24);
            if (page > native_at(piece.bytes, fields + 36)) note_cut(piece, page);
        }
    }

    [[nodiscard]] std::map<std::string, LoggedFile> since(Lsn horizon) const {
        std::map<std::string, LoggedFile> logged;
        for (const auto& [name, file] : files_) {
            if (file.registered < horizon) continue;
            LoggedFile& one = logged[name] = {file.id};
            for (const auto& [lsn, pages] : file.cuts)
                if (lsn >= horizon) one.kept_pages = std::min(one.kept_pages, pages);
        }
        return logged;
    }

  private:
    using Cuts = std::map<Lsn, std::uint32_t>;
    struct File {
        Bytes id;
        Lsn registered = 0;
        Cuts cuts;
    };

    void note_cut(const LogPiece& piece, std::uint32_t page) {
        const std::uint32_t number = native_at(piece.bytes, LogRecord::library_bytes);
        const auto name = names_.find(number);
        (name == names_.end() ? unnamed_[number] : files_[name->second].cuts)[piece.lsn] = page;
    }

    std::map<std::string, File> files_;
    std::map<std::uint32_t, std::string> names_;
    std::map<std::uint32_t, Cuts> unnamed_;  ///< until a checkpoint names the open files
};

}  // namespace

BytesView sized_field(BytesView record, std::size_t& at) {
    const std::size_t begin = std::min(at + 4, record.size());
    const BytesView field = record.substr(begin, native_at(record, at));
    at = begin + field.size();
    return field;
}

/// u32 operation | name | id | u32 number
Registration Registration::parse(BytesView record) {
    std::size_t at = LogRecord::library_bytes + 4;
    const BytesView name = sized_field(record, at);
    const BytesView id = sized_field(record, at);
    return {std::string(name.substr(0, name.find('\0'))), Bytes(id), native_at(record, at)};
}

LogType LogPiece::type() const { return LogType{is_record() ? native_at(bytes, 0) : 0}; }

Result<std::vector<std::uint32_t>> log_files(const std::filesystem::path& directory) {
    const auto names = names_in(directory);
    if (!names) return std::unexpected(names.error());
    std::vector<std::uint32_t> numbers;
    for (const std::string& name : *names)
        if (const auto number = parse_log_name(name)) numbers.push_back(*number);
    std::ranges::sort(numbers);
    return numbers;
}

std::optional<std::uint32_t> read_log_file(BytesView content, std::uint32_t number, bool is_last,
                                           const VisitLog& visit) {
    std::uint32_t before = native_at(content, 0);
    std::uint64_t commit = 0;
    std::size_t at = 0;
    const auto show = [&](LogPiece::Kind kind, std::size_t end, BytesView bytes) {
        const LogPiece piece{kind, make_lsn(number, static_cast<std::uint32_t>(at)),
                             make_lsn(number, static_cast<std::uint32_t>(end)), bytes};
        const auto own = piece.is_record() ? LogRecord::parse(bytes) : std::nullopt;
        if (own || !piece.is_record()) commit = own ? own->commit : 0;
        visit(piece);
        before = piece.is_record() ? static_cast<std::uint32_t>(at) : native_at(content, end);
        at = end;
    };
    while (at < content.size()) {
        std::size_t size = native_at(content, at + 4);
        if (native_at(content, at) == before && verifies(content, at)) {
            show(LogPiece::Kind::record, at + size, body_of(content, at, size));
            continue;
        }
        if (skip_zeros(content, at) == content.size()) break;
        const std::size_t next = next_record(content, at);
        // The wrong byte may be in the size.
        if (next < content.size()) size = native_at(content, next) == at ? next - at : 0;
        const auto sum = native_at(content, at + 8) ^ before ^ static_cast<std::uint32_t>(size);
        const auto right = fits(content, at, size)
                               ? correct(body_of(content, at, size), sum, commit)
                               : std::nullopt;
        if (right) {
            show(LogPiece::Kind::corrected, at + size, *right);
            continue;
        }
        const bool is_end = next == content.size();
        show(is_end && is_last ? LogPiece::Kind::torn : LogPiece::Kind::gap, next,
             content.substr(at, next - at));
        if (is_end) return std::nullopt;
    }
    return before;
}

Result<void> read_log(const std::filesystem::path& directory, const VisitLog& visit,
                      const SkipUnreadable& skip) {
    const auto numbers = log_files(directory);
    if (!numbers) return std::unexpected(numbers.error());
    std::optional<std::uint32_t> last;
    std::uint32_t previous = 0;
    for (const std::uint32_t number : *numbers) {
        const auto file = InputFile::open(directory / log_file_name(number), skip);
        if (!file) return std::unexpected(file.error());
        // A checkpoint may have deleted it since.
        if (file->is_missing()) continue;
        const auto bytes = file->read(0, file->size());
        if (!bytes) return std::unexpected(bytes.error());
        const BytesView content = *bytes;
        // The first record names the last one of the file before.
        const bool follows = !last || !verifies(content, 0) || native_at(content, 0) == *last;
        if (previous != 0 && (number != previous + 1 || !follows))
            visit({LogPiece::Kind::gap,
                   make_lsn(previous, last.value_or(0)),
                   make_lsn(number, 0),
                   {}});
        last = read_log_file(content, number, number == numbers->back(), visit);
        previous = number;
    }
    return {};
}

Lsn horizon_in(BytesView checkpoint) {
    return make_lsn(native_at(checkpoint, LogRecord::library_bytes),
                    native_at(checkpoint, LogRecord::library_bytes + 4));
}

Result<LogSummary> summarize_log(const std::filesystem::path& directory,
                                 const SkipUnreadable& skip) {
    constexpr std::uint32_t committed = 1;
    LogSummary log;
    FileTracker files;
    Lsn registered = 0;  // last, within a transaction
    std::uint64_t begun = 0;
    Lsn last_change = 0;
    Lsn last_commit = 0;
    const auto take = [&](const LogPiece& piece) {
        const bool is_counted = log.commits || piece.kind != LogPiece::Kind::torn;
        if (piece.kind != LogPiece::Kind::record && is_counted && !log.max_commits_before_damage)
            log.max_commits_before_damage = log.max_commits;
        if (!piece.is_record() || piece.type() == LogType::end_transaction) last_change = piece.lsn;
        if (!piece.is_record()) return;
        log.first = std::min(log.first, piece.lsn);
        log.end = piece.end;
        files.take(piece);
        // u32 type, transaction | its record before | u32 operation
        const Lsn before = make_lsn(native_at(piece.bytes, 8), native_at(piece.bytes, 12));
        if (piece.type() == LogType::register_file && native_at(piece.bytes, 4) != 0)
            registered = piece.lsn;
        // The library opens and creates files in transactions of its own.
        const bool is_commit = piece.type() == LogType::end_transaction && before != registered &&
                               native_at(piece.bytes, LogRecord::library_bytes) == committed;
        if (is_commit) last_commit = piece.lsn;
        if (const auto own = LogRecord::parse(piece.bytes); own && own->commit > 0) {
            begun = own->commit;
            log.commits = log.max_commits = begun - 1;
        } else if (is_commit && log.commits) {
            log.commits = begun;
            ++log.max_commits;
        } else if (piece.type() == LogType::checkpoint) {
            log.horizon = horizon_in(piece.bytes);
        }
    };
    if (auto read = read_log(directory, take, skip); !read) return std::unexpected(read.error());
    log.has_later_commit = last_commit > log.horizon;
    log.is_at_checkpoint = last_change <= log.horizon;
    log.files = files.since(log.horizon);
    return log;
}

Bytes empty_log_file(std::uint32_t file_bytes) {
    const auto bytes_of = [](std::initializer_list<std::uint32_t> numbers) {
        return Bytes(reinterpret_cast<const char*>(numbers.begin()),
                     numbers.size() * sizeof(std::uint32_t));
    };
    const Bytes body = bytes_of({log_magic, log_version, file_bytes, 0});
    const auto size = static_cast<std::uint32_t>(record_head_bytes + body.size());
    return bytes_of({0, size, bdb_checksum(body) ^ size}) + body;
}

}  // namespace dynamo
