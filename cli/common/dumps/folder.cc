#include "cli/common/dumps/folder.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>
#include <ranges>
#include <tuple>
#include <utility>

#include "cli/common/dumps/chain_files.h"
#include "cli/common/dumps/chain_input.h"
#include "cli/common/io/output.h"
#include "libdynamo/text/rule_commands.h"

namespace dynamo::cli {
namespace {

bool looks_like_dump(const std::filesystem::path& file) {
    constexpr std::array packers = {".gz", ".xz", ".zst", ".bz2", ".lz4"};
    const bool is_packed = std::ranges::count(packers, file.extension().string()) > 0;
    std::array<char, sizeof("DYNDUMP")> magic{};
    std::ifstream(file).read(magic.data(), magic.size() - 1);
    return (is_packed ? file.stem() : file).extension() == ".dump" ||
           std::string_view(magic.data()) == "DYNDUMP";
}

std::int64_t modified_ms(const std::filesystem::path& file) {
    struct stat status{};
    // The file system's clock is coarse.
    constexpr std::int64_t tick_ms = 10;
    return ::stat(file.c_str(), &status) == 0
               ? (status.st_mtim.tv_sec * 1000) + (status.st_mtim.tv_nsec / 1'000'000) + tick_ms
               : INT64_MAX;
}

/// A dump that does not tell its end counts from its start.
bool is_state_until(const FoundDump& dump, std::int64_t wall_ms) {
    return dump.head.wall_ms == wall_ms ||
           (dump.head.wall_ms < wall_ms &&
            read_end(dump.path).value_or(DumpEnd{}).wall_ms <= wall_ms);
}

}  // namespace

void put_end(nlohmann::ordered_json& object, const DumpEnd& end) {
    object["ended_ms"] = end.wall_ms == 0 ? nullptr : nlohmann::ordered_json(end.wall_ms);
    object["live_keys"] = end.live_keys ? nlohmann::ordered_json(*end.live_keys) : nullptr;
}

bool FoundDump::is_backup() const { return !origin.is_salvage && !path.ends_with(".incomplete"); }

Result<FoundDump> find_dump(const std::string& path) {
    const auto input = ChainInput::open({path});
    if (!input) {
        const std::string& message = input.error().message;
        return fail(input.error().code,
                    (message.contains(" " + path + ":") ? "" : path + ": ") + message);
    }
    std::error_code ignored;
    return FoundDump{path,
                     input->head(),
                     input->origin(),
                     input->scope(),
                     input->is_of_limited_client(),
                     std::filesystem::file_size(path, ignored)};
}

std::vector<std::string> paths_of(const FoundChain& chain) {
    std::vector<std::string> paths(chain.size());
    std::ranges::transform(chain, paths.begin(), &FoundDump::path);
    return paths;
}

bool is_folder(const std::string& path) {
    std::error_code ignored;
    return path != "-" && std::filesystem::is_directory(path, ignored);
}

bool continues(const FoundDump& link, const FoundDump& older) {
    return link.head.is_incremental() && link.head.cluster_id == older.head.cluster_id &&
           link.head.since->wall_ms == older.head.wall_ms && link.head.wall_ms > older.head.wall_ms;
}

bool has_same_keys(const FoundDump& one, const FoundDump& other) {
    const auto keys = [](const FoundDump& dump) {
        return std::tie(dump.head.cluster_id, dump.scope, dump.is_of_limited_client);
    };
    return keys(one) == keys(other);
}

Result<DumpFolder> DumpFolder::read(const std::string& path) {
    DumpFolder folder{path, {}, {}};
    std::error_code error;
    std::filesystem::directory_iterator entry(path.empty() ? "." : path, error);
    for (; !error && entry != std::filesystem::directory_iterator(); entry.increment(error)) {
        const std::filesystem::path name = entry->path().filename();
        // OutputFile is still writing NAME.partial, or was killed.
        if (std::error_code ignored;
            !entry->is_regular_file(ignored) || name.extension().string().starts_with(".partial")) {
            continue;
        }
        if (auto dump = find_dump(path / name)) {
            folder.dumps.push_back(std::move(*dump));
        } else if (looks_like_dump(entry->path())) {
            const std::int64_t time = modified_ms(entry->path());
            auto& errors = folder.unreadable;
            errors.insert(time < folder.unreadable_ms ? errors.begin() : errors.end(),
                          dump.error());
            folder.unreadable_ms = std::max(folder.unreadable_ms, time);
        }
    }
    if (error) {
        return fail(Code::bad_request, fmt::format("cannot read {}: {}", path, error.message()));
    }
    std::ranges::sort(folder.dumps, {},
                      [](const FoundDump& dump) { return std::tie(dump.head.wall_ms, dump.path); });
    return folder;
}

DumpFolder DumpFolder::around(const std::string& file) {
    return read(std::filesystem::path(file).parent_path()).value_or(DumpFolder{});
}

FoundChain DumpFolder::chain_to(const FoundDump& last) const {
    FoundChain chain = {last};
    const auto is_before = [&](const FoundDump& older) { return continues(chain.back(), older); };
    for (auto older = std::ranges::find_if(dumps, is_before); older != dumps.end();
         older = std::ranges::find_if(dumps, is_before)) {
        chain.push_back(*older);
    }
    std::ranges::reverse(chain);
    return chain;
}

std::vector<FoundChain> DumpFolder::chains() const {
    std::vector<FoundChain> found;
    for (const FoundDump& dump : dumps) {
        const auto follows = [&](const FoundDump& link) {
            return continues(link, dump) && link.is_backup();
        };
        if (dump.is_backup() && std::ranges::none_of(dumps, follows)) {
            found.push_back(chain_to(dump));
        }
    }
    return found;
}

Result<FoundChain> DumpFolder::state_at(std::optional<std::int64_t> wall_ms) const {
    const std::string earlier =
        "see dyn-load --verify " + shell_word(path, "DIR") + ", and choose a state with --at";
    const auto is_later = [&](const FoundDump& dump) {
        return dump.is_backup() && dump.head.wall_ms > unreadable_ms;
    };
    if (!wall_ms && !unreadable.empty() && std::ranges::none_of(dumps, is_later)) {
        return fail(Code::corrupt,
                    unreadable.back().message + "; it may be the latest dump; " + earlier);
    }
    const auto first = std::ranges::find_if(dumps, &FoundDump::is_backup);
    if (first == dumps.end()) {
        return fail(Code::bad_request, path +
                                           " has no complete dump; name a dump's file, or a "
                                           "folder of dyn-dump --into");
    }
    auto latest_first = dumps | std::views::filter(&FoundDump::is_backup) | std::views::reverse;
    for (const FoundDump& dump : latest_first) {
        if (!has_same_keys(dump, *first)) {
            return fail(Code::bad_request,
                        fmt::format("{} and {} are of different clusters or keys; name the files",
                                    first->path, dump.path));
        }
    }
    const auto last = std::ranges::find_if(latest_first, [&](const FoundDump& dump) {
        return !wall_ms || is_state_until(dump, *wall_ms);
    });
    if (last == latest_first.end()) {
        const std::int64_t until_ms = wall_ms.value_or(0);
        return fail(Code::bad_request,
                    fmt::format("{} has no dump until {}; the first one is of {}{}", path,
                                time_text(until_ms), time_text(first->head.wall_ms),
                                first->head.wall_ms < until_ms
                                    ? ", and was still running; give that time to load it anyway"
                                    : ""));
    }
    FoundChain chain = chain_to(*last);
    if (const FoundDump& oldest = chain.front(); oldest.head.is_incremental()) {
        return missing_link(oldest.path, *oldest.head.since, "that is not there; " + earlier);
    }
    return chain;
}

}  // namespace dynamo::cli
