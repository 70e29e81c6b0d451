#include "daemon/storage/bdb/scrub.h"

#include <fcntl.h>
#include <unistd.h>

#include "daemon/fs/bad_blocks.h"
#include "daemon/fs/descriptors.h"
#include "daemon/fs/input_file.h"
#include "daemon/storage/format/checkpoint_note.h"
#include "daemon/storage/format/format.h"
#include "daemon/storage/format/high_water.h"
#include "daemon/storage/salvage/log_reader.h"

namespace dynamo {
namespace {

/// Requests wait meanwhile.
constexpr std::size_t step_bytes = 256u << 10;
constexpr std::size_t files_per_step = 8;
/// As the offset of a log file: all is fetched, and the worker verifies it.
constexpr std::uint64_t past_the_end = std::uint64_t{1} << 40;

void drop_from_cache(const std::filesystem::path& path) {
    const Descriptor file(open_file(path, O_RDONLY));
    if (file.is_open()) (void)::posix_fadvise(file.get(), 0, 0, POSIX_FADV_DONTNEED);
}

/// `last`: where the journals have their last row. Returns none if the file is missing.
std::optional<bool> is_log_damaged(const std::filesystem::path& directory, std::uint32_t number,
                                   Lsn last) {
    const auto file = InputFile::open(directory / log_file_name(number));
    if (!file) return true;
    if (file->is_missing()) return std::nullopt;
    const auto content = file->read(0, file->size());
    if (!content) return true;
    // The records of the present transaction may be in the file only in part.
    const bool is_open = log_file_of(last) <= number;
    bool is_damaged = false;
    Lsn end = 0;
    const auto final_offset = read_log_file(*content, number, is_open, [&](const LogPiece& piece) {
        if (piece.is_record()) end = piece.end;
        if (piece.kind != LogPiece::Kind::record &&
            (piece.lsn <= last || piece.kind != LogPiece::Kind::torn))
            is_damaged = true;
    });
    if (is_damaged || (log_file_of(last) == number && end <= last)) return true;
    if (is_open || !final_offset) return false;
    // If the next file cannot be read, its own turn finds that.
    const auto next = InputFile::open(directory / log_file_name(number + 1));
    if (!next || next->is_missing()) return false;
    const auto head = next->read(0, 4);
    return head && native_at(*head, 0) != *final_offset;
}

}  // namespace

std::uint32_t BdbScrub::first_needed_log() const {
    return journal_.last() == 0 ? UINT32_MAX
                                : log_file_of(std::min(journal_.oldest(), journal_.last()));
}

Result<void> BdbScrub::list_files() {
    const auto names = names_in(environment_.options().directory);
    if (!names) return std::unexpected(names.error());
    names_ = {std::string(catalog_file), std::string(checkpoint_note_file),
              std::string(format_file), std::string(high_water_file),
              std::string(page_versions_file)};
    // Tables by their own names, because the file may be replaced meanwhile.
    for (const Table table : tables_.committed_tables()) names_.insert(name_of(table));
    for (std::uint32_t number = first_needed_log(); number <= log_file_of(journal_.last());
         ++number)
        names_.insert(log_file_name(number));
    for (const std::string& name : *names) {
        if (const auto file = parse_file_name(name)) names_.insert(name_of(file->table));
        if (parse_log_name(name)) names_.insert(name);
    }
    return {};
}

Result<BdbScrub::Step> BdbScrub::step(BytesView cursor) {
    if (cursor.empty() || names_.empty())
        if (auto listed = list_files(); !listed) return std::unexpected(listed.error());
    const std::string first(cursor.substr(0, cursor.find('\0')));
    auto name = names_.lower_bound(first);
    const bool goes_on =
        name != names_.end() && *name == first && cursor.size() == first.size() + 9;
    std::uint64_t offset =
        goes_on ? big_endian_at(cursor, first.size() + 1) / step_bytes * step_bytes : 0;
    Step step;
    for (std::size_t files = 0; name != names_.end() && files < files_per_step &&
                                step.bytes < step_bytes && step.damaged.empty();
         ++files) {
        const auto table = table_named(*name);
        const std::string file = table ? tables_.file_of(*table) : *name;
        const auto part = read(file, offset);
        if (!part) return std::unexpected(part.error());
        step.bytes += part->bytes;
        if (part->is_damaged) step.damaged = file;
        offset = part->is_damaged ? 0 : part->next;
        if (offset == past_the_end) break;
        if (offset == 0) ++name;
    }
    if (name != names_.end()) append_big_endian(step.next = *name + '\0', offset);
    return step;
}

Result<BdbScrub::Part> BdbScrub::read(const std::string& name, std::uint64_t offset) {
    if (name.ends_with(".db")) return read_table(name, offset);
    const auto number = parse_log_name(name);
    auto part =
        number ? read_log(*number, offset) : Part{.is_damaged = !is_small_file_intact(name)};
    // The zeros in place of a bad block may happen to be right.
    if (part && has_bad_block(environment_.options().directory / name)) part->is_damaged = true;
    return part;
}

Result<BdbScrub::Part> BdbScrub::read_table(const std::string& name, std::uint64_t offset) {
    PageVersions& versions = environment_.versions();
    const auto path = environment_.options().directory / name;
    const auto table = parse_file_name(name);
    const auto unreadable = [&](std::uint64_t at, const Error& error) {
        environment_.failed_reads().add(path, at, step_bytes, error);
        return std::unexpected(error);
    };
    if (table && !tables_.is_filled(table->table) &&
        (tables_.is_being_made(name) || !file_exists(path).value_or(true)))
        return Part{};
    const auto first_page = read_meta_page(path);
    if (!first_page) return unreadable(0, first_page.error());
    const std::optional<MetaPage>& meta = *first_page;
    const std::size_t page_bytes = meta ? meta->page_bytes : environment_.options().page_bytes;
    Part part;
    std::string fault;
    // A checkpoint may be writing the page: the second look keeps it waiting.
    for (const bool is_alone : {false, true}) {
        const auto alone = is_alone ? environment_.page_guard().hold_writes()
                                    : std::unique_lock<std::shared_mutex>();
        auto bytes = read_from_disk(path, offset, step_bytes);
        if (!bytes) {
            auto repeated = repeat_read(path, offset, step_bytes, AtBadBlock::stop);
            if (!repeated) return unreadable(offset, repeated.error());
            if (repeated->has_bad_block) {
                fault = "it has a bad block";
                break;
            }
            bytes = std::move(repeated->bytes);
        }
        const BytesView read = *bytes ? BytesView(**bytes) : BytesView();
        part = {.bytes = read.size(), .next = read.size() < step_bytes ? 0 : offset + step_bytes};
        fault = !*bytes ? "it is missing" : !meta ? "its first page is damaged" : "";
        for (std::size_t at = 0; fault.empty() && at < step_bytes && at <= read.size();
             at += page_bytes)
            if (const auto what =
                    versions.check(name, offset + at, page_bytes, read.substr(at, page_bytes));
                !what.empty())
                fault =
                    "page " + std::to_string((offset + at) / page_bytes) + " " + std::string(what);
        if (fault.empty()) return part;
    }
    versions.note_damage(name, fault);
    return Part{.bytes = part.bytes, .is_damaged = true};
}

/// Records span any part of a file. So the steps only fetch it from the disk, and then the worker
/// verifies all of it from the kernel's cache.
Result<BdbScrub::Part> BdbScrub::read_log(std::uint32_t number, std::uint64_t offset) {
    const auto path = environment_.options().directory / log_file_name(number);
    if (offset == past_the_end) return follow_verification(number);
    if (offset == 0) drop_from_cache(path);
    const auto file = InputFile::open(path);
    if (!file) return std::unexpected(file.error());
    // A checkpoint may have deleted it.
    if (file->is_missing()) return Part{.is_damaged = number >= first_needed_log()};
    const Lsn last = journal_.last();
    const auto part = file->read(offset, step_bytes);
    if (!part) {
        environment_.failed_reads().add(path, offset, step_bytes, part.error());
        return Part{.is_damaged = true};
    }
    const std::size_t fetched = part->size();
    const bool is_past_records =
        last != 0 && make_lsn(number, static_cast<std::uint32_t>(offset)) > last;
    if (fetched == step_bytes && !is_past_records)
        return Part{.bytes = fetched, .next = offset + step_bytes};
    begin_verification(number);
    return Part{.bytes = fetched, .next = past_the_end};
}

void BdbScrub::begin_verification(std::uint32_t number) {
    looks_damaged_[number] =
        worker_.run([directory = environment_.options().directory, number, last = journal_.last()] {
            return is_log_damaged(directory, number, last).value_or(true);
        });
}

BdbScrub::Part BdbScrub::follow_verification(std::uint32_t number) {
    // The scrub goes on after a restart, or another one has taken the result.
    if (!looks_damaged_.contains(number)) begin_verification(number);
    if (!has_ended(looks_damaged_[number])) return {.next = past_the_end};
    if (!looks_damaged_.extract(number).mapped().get()) return {};
    // A file that is written while it is read can seem to have a gap. Now nothing is written.
    const auto is_damaged =
        is_log_damaged(environment_.options().directory, number, journal_.last());
    return {.is_damaged = is_damaged.value_or(number >= first_needed_log())};
}

bool BdbScrub::is_small_file_intact(const std::string& name) {
    const std::filesystem::path& directory = environment_.options().directory;
    drop_from_cache(directory / name);
    if (name == format_file) return format_of(directory) != 0;
    if (name == checkpoint_note_file)
        return CheckpointNote::load(directory).value_or(std::nullopt).has_value();
    if (name == high_water_file)
        return HighWater::read(directory / name, {}).value_or(std::nullopt).has_value();
    return PageVersions().load(directory, nullptr).value_or(false);
}

}  // namespace dynamo
