#include "cli/dump/repository.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <ranges>
#include <set>
#include <utility>

#include "cli/common/dumps/chain_input.h"
#include "cli/common/dumps/falls.h"
#include "cli/common/io/interrupt.h"
#include "cli/common/io/output.h"
#include "cli/common/io/output_file.h"

namespace dynamo::cli {
namespace {

/// A load has all files of a chain open.
constexpr std::size_t max_chain_dumps = 300;

/// Each run has another name, so none takes over the file of a killed one.
void remove_partial_dumps(const std::string& folder) {
    std::error_code error;
    for (std::filesystem::directory_iterator entry(folder, error);
         !error && entry != std::filesystem::directory_iterator(); entry.increment(error)) {
        const std::string path = entry->path();
        if (path.ends_with("Z-full.dump.partial") || path.ends_with("Z-incr.dump.partial")) {
            ::unlink(path.c_str());
        }
    }
}

Result<void> verify_backup(const FoundChain& chain) {
    if (const FoundDump& first = chain.front(); first.head.is_incremental()) {
        return missing_link(first.path, *first.head.since, "that is not there");
    }
    const auto input = ChainInput::verified(paths_of(chain));
    if (!input) {
        return fail(input.error().code,
                    (chain.size() == 1 ? chain.back().path + ": " : "") + input.error().message);
    }
    return input->is_complete() ? Result<void>()
                                : fail(Code::corrupt, chain.back().path + " lacks some keys");
}

/// The dump after a fall stays too, or the next run could not see that there was one.
std::set<std::string> hold_back_falls(const DumpFolder& folder, const Reporter& reporter) {
    std::set<std::string> held;
    for (Fall& fall : find_falls(folder)) {
        reporter.warn(fall.text(folder.path));
        fall.before.push_back(fall.after);
        for (const CountedDump& counted : fall.before) {
            const auto paths = paths_of(folder.chain_to(*counted.dump));
            held.insert(paths.begin(), paths.end());
        }
    }
    return held;
}

}  // namespace

Result<Repository> Repository::open(const std::string& path, const Reporter& reporter) {
    if (::mkdir(path.c_str(), S_IRWXU) == 0 ? !sync_name(path + "/../.") : errno != EEXIST) {
        return cannot_write(path);
    }
    Repository repository;
    repository.lock_ = Descriptor(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!repository.lock_.is_open()) {
        return cannot_write(path);
    }
    // NFS cannot lock a folder.
    if (::flock(repository.lock_.get(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        return fail(Code::refused,
                    "another dyn-dump is writing into " + path + "; wait for its end");
    }
    remove_partial_dumps(path);
    auto folder = DumpFolder::read(path);
    if (!folder) {
        return std::unexpected(folder.error());
    }
    for (const Error& error : folder->unreadable) {
        reporter.warn(error.message + "; it is in no chain, and stays until you remove it");
    }
    repository.folder_ = std::move(*folder);
    return repository;
}

Result<Repository::Next> Repository::next(const FoundDump& dump,
                                          std::chrono::milliseconds full_every) const {
    const FoundDump* last = nullptr;
    for (const FoundDump& older : folder_.dumps | std::views::filter(&FoundDump::is_backup)) {
        // The empty dumps of a new cluster must not push out the backups that it still needs.
        if (!has_same_keys(older, dump)) {
            return fail(Code::bad_request,
                        fmt::format("{} is of {}; name another folder", older.path,
                                    older.head.cluster_id == dump.head.cluster_id
                                        ? "another prefix, partition or limited client"
                                        : "another cluster"));
        }
        last = &older;
    }
    if (last == nullptr) {
        return Next{};
    }
    const FoundChain chain = folder_.chain_to(*last);
    // A job that runs once a day starts a little earlier on some days.
    const std::int64_t period_ms =
        full_every.count() - std::min<std::int64_t>(full_every.count() / 100, 60'000);
    return Next{last->path, chain.size() >= max_chain_dumps ||
                                dump.head.wall_ms - chain.front().head.wall_ms >= period_ms};
}

Result<void> Repository::verify_latest() const { return verify_backup(folder_.chains().back()); }

std::int64_t Repository::min_wall_ms() const {
    return folder_.dumps.empty() ? 0 : folder_.dumps.back().head.wall_ms + 1;
}

std::string Repository::path_for(const DumpHead& head) const {
    std::string name = time_text(head.wall_ms);
    std::erase(name, ':');
    return std::filesystem::path(folder_.path) /
           (name + (head.is_incremental() ? "-incr.dump" : "-full.dump"));
}

Result<std::vector<std::string>> Repository::prune(unsigned keep, bool accepts_falls,
                                                   const Reporter& reporter) const {
    const auto folder = DumpFolder::read(folder_.path);
    if (!folder) {
        return std::unexpected(folder.error());
    }
    const auto held = accepts_falls ? std::set<std::string>() : hold_back_falls(*folder, reporter);
    auto chains = folder->chains();
    std::vector<std::string> removed;
    // Chains that share their full dump count once.
    std::set<std::int64_t> verified;
    std::int64_t first_needed_ms = INT64_MAX;
    if (chains.size() <= keep) {
        return removed;
    }
    for (; !chains.empty(); chains.pop_back()) {
        const FoundChain& chain = chains.back();
        if (verified.size() >= keep && chain.back().head.wall_ms < first_needed_ms) {
            break;
        }
        if (const auto sound = verify_backup(chain)) {
            verified.insert(chain.front().head.wall_ms);
        } else if (interrupted() || verified.empty()) {
            return fail(Code::corrupt,
                        "no chain was removed, because the latest does not verify: " +
                            sound.error().message);
        } else {
            reporter.warn(fmt::format("the chain of {} does not count for --keep: {}",
                                      chain.back().path, sound.error().message));
        }
        first_needed_ms = std::min(first_needed_ms, chain.front().head.wall_ms);
    }
    // The latest first, so that an interruption leaves a shorter chain and no gap.
    for (const FoundDump& dump : folder->dumps | std::views::reverse) {
        if (chains.empty() || dump.head.wall_ms >= first_needed_ms || dump.origin.is_salvage ||
            !has_same_keys(dump, chains.back().back()) || held.contains(dump.path)) {
            continue;
        }
        if (::unlink(dump.path.c_str()) != 0) {
            return fail(Code::storage, fmt::format("cannot remove {}: {}", dump.path,
                                                   std::generic_category().message(errno)));
        }
        removed.push_back(dump.path);
    }
    return removed;
}

void warn_of_replaced_link(const std::string& path, const Reporter& reporter) {
    if (std::error_code ignored; path == "-" || !std::filesystem::is_regular_file(path, ignored)) {
        return;
    }
    const auto replaced = find_dump(path);
    if (!replaced) {
        return;
    }
    const DumpFolder folder = DumpFolder::around(path);
    const auto link = std::ranges::find_if(
        folder.dumps, [&](const FoundDump& dump) { return continues(dump, *replaced); });
    if (link != folder.dumps.end()) {
        reporter.warn(
            fmt::format("{} is being replaced, and {} cannot be restored without it; "
                        "dyn-dump --into DIR keeps whole chains",
                        path, link->path));
    }
}

}  // namespace dynamo::cli
