// dyn-dump: writes every key with all its versions as a stream with checksums.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "cli/common/bulk/bulk_client.h"
#include "cli/common/bulk/key_pages.h"
#include "cli/common/bulk/losses.h"
#include "cli/common/dumps/chain_files.h"
#include "cli/common/dumps/chain_input.h"
#include "cli/common/dumps/unread.h"
#include "cli/common/io/interrupt.h"
#include "cli/common/io/output_file.h"
#include "cli/common/io/progress.h"
#include "cli/common/kv/key_list.h"
#include "cli/common/kv/key_scope.h"
#include "cli/common/tool/only_seed.h"
#include "cli/common/tool/options.h"
#include "cli/common/tool/spec.h"
#include "cli/dump/changed_ranges.h"
#include "cli/dump/origin.h"
#include "cli/dump/repository.h"
#include "cli/dump/silent_owners.h"
#include "dynamo/dump.h"
#include "libdynamo/admin/run_reader.h"
#include "libdynamo/bulk/pipeline.h"
#include "libdynamo/os/cluster_clock.h"

namespace dynamo::cli {
namespace {

/// A key that was read.
struct ReadKey {
    DumpedKey before;  ///< what the chain has
    bool may_be_old = false;
    Result<KeyState> state;
    [[nodiscard]] std::size_t bytes() const { return state ? state->octets.size() : 0; }
};

class DumpTool {
  public:
    Spec spec();

  private:
    void build(App& app);
    void build_repository(App& app);
    int run();
    [[nodiscard]] Result<void> check_options() const;
    [[nodiscard]] Result<void> prepare(Client& client, CommonOptions::Operator& with,
                                       DumpHead& head);
    [[nodiscard]] Result<void> follow_repository(DumpHead& head);
    int dump();
    [[nodiscard]] Result<DumpHead> head_of(const RingView& ring);
    [[nodiscard]] Result<void> write(std::string_view octets);
    [[nodiscard]] Result<void> follow(DumpHead& head);
    [[nodiscard]] Result<void> dump_all(Client& client, CommonOptions::Operator& with,
                                        const DumpHead& head);
    void open_runs(Client& client, CommonOptions::Operator& with, const DumpHead& head);
    [[nodiscard]] Result<void> dump_ranges(Client& client, KeyQuery query,
                                           const std::vector<TreeRange>& ranges);
    [[nodiscard]] Result<void> dump_range(Client& client, const KeyQuery& query,
                                          std::vector<DumpedKey> dumped);
    /// `listed`: none if the listing lacks the key; empty if it has the key without its state.
    [[nodiscard]] Result<void> read(Client& client, DumpedKey key, bool may_be_old,
                                    std::optional<KeyState> listed = {});

    [[nodiscard]] std::optional<KeyPage> next_page(Client& client, unsigned partition);
    [[nodiscard]] Result<void> take_answers();
    void count_live(const DumpedKey& before, const KeyState& now);
    [[nodiscard]] Result<void> finish(const DumpHead& head);
    [[nodiscard]] int fail_with(const Error& error);
    [[nodiscard]] int summarise() const;

    CommonOptions common_{"dyn-dump"};
    std::vector<std::string> prefixes_;
    std::set<unsigned> partitions_;
    unsigned r_ = 0;
    unsigned max_rate_ = 0;
    std::string output_ = "-";
    std::string since_;
    bool full_ = false;
    std::optional<std::string> into_;
    std::optional<std::chrono::milliseconds> full_every_;
    unsigned keep_ = 0;
    DumpEnd end_{.live_keys = 0};

    KeyScope scope_;
    DumpOrigin origin_;
    std::uint64_t tokens_ahead_ms_ = 0;
    std::optional<Repository> repository_;
    std::vector<std::string> removed_;
    std::optional<DumpChain> chain_;

    DumpWriter writer_;
    std::optional<DumpContentRoot> content_;  ///< of a full dump that follows another
    std::optional<OutputFile> file_;
    std::string kept_as_;
    KeyPager pager_{{}, {.shows_hidden = true}};
    std::optional<RunReader> runs_;
    RateLimit rate_;
    std::optional<Pipeline<ReadKey>> pipeline_;
    Progress progress_{"records"};
    double share_ = 0;
    std::optional<Error> last_failure_;  ///< if the last page could not be read
    std::chrono::steady_clock::time_point begun_ = std::chrono::steady_clock::now();
    std::uint64_t bytes_ = 0;
    Unread unread_;
};

Spec DumpTool::spec() {
    return {
        .name = "dyn-dump",
        .brief = "write every key with all its versions to a file or a pipe",
        .about =
            "Each key is taken as R nodes have it, with its siblings, tombstones and "
            "version clock, so that dyn-load can merge it into any cluster. Every record has a "
            "checksum; the trailer has their number and a root hash. A key that is written during "
            "the dump is in it as it was before or after that write. A dump also has the rules for "
            "prefixes, and N, R and W.",
        .build = [this](App& app) { build(app); },
        .common = {"--output", "--since", "--into", "--prefix", "--max-rate", "--full-every",
                   "--keep"},
        .examples = {{"dyn-dump -o monday.dump", "Back up the cluster."},
                     {"dyn-dump --into backups --full-every 7d --keep 4",
                      "Add the next dump to a folder that keeps four chains."},
                     {"dyn-dump --since monday.dump -o tuesday.dump",
                      "Back up what has changed since."},
                     {"dyn-dump | gzip >monday.dump.gz", "Back up the cluster in compressed form."},
                     {"dyn-dump --prefix cart: --max-rate 1000 -o carts.dump",
                      "Back up some keys, slowly."},
                     {"dyn-dump | dyn-load --seed other:7100",
                      "Copy all data to another cluster."}},
        .exits = with_failures({{exits::done, "the dump is complete"},
                                {exits::partial,
                                 "some keys could not be read, a partition is lost, -r let few "
                                 "owners suffice, or the dump was interrupted"}}),
    };
}

void DumpTool::build(App& app) {
    app.option({.letter = "-o",
                .name = "--output",
                .help = "write to this file, which is replaced only when the dump is complete; an "
                        "incomplete one is kept as FILE.incomplete. Default: -, standard output",
                .value = "FILE"},
               output_);
    app.option({.letter = "",
                .name = "--since",
                .help = "write only what has changed since this dump, deletes included. If it is "
                        "incremental itself, the dumps before it must be in its directory",
                .value = "FILE",
                .single = true},
               since_);
    app.flag({.letter = "",
              .name = "--full",
              .help = "also write the unchanged keys, so that the older dumps are "
                      "not needed any more"},
             full_);
    build_repository(app);
    app.option({.letter = "",
                .name = "--prefix",
                .help = "only keys with this prefix, in the given encoding",
                .value = "P"},
               prefixes_);
    app.option({.letter = "", .name = "--partition", .help = "only this partition", .value = "N"},
               partitions_);
    app.count({.letter = "-r",
               .name = "",
               .help = "replicas to read each key from, and owners that suffice for a listing; "
                       "default: the cluster's R",
               .value = "N"},
              r_);
    app.option(
        {.letter = "", .name = "--max-rate", .help = "most keys to read per second", .value = "N"},
        max_rate_);
    common_.declare(
        app,
        {.formats = {"human", "json"}, .format_help = "how to print the summary", .keys = true});
    app.modes().only_with({"--into"}, Elsewhere::refused,
                          {"--full-every", "--keep", "--accept-fall"});
    app.modes().only_with({"--since", "--into"}, Elsewhere::refused, {"--full"});
    app.modes().not_with({"--full"}, Elsewhere::warned, {"--full-every"});
    app.action([this] { return run(); });
}

void DumpTool::build_repository(App& app) {
    app.option({.letter = "",
                .name = "--into",
                .help = "add the next dump to this folder: an incremental one, or a full one if "
                        "that is due",
                .value = "DIR"},
               into_)
        .excludes = {"--output", "--since"};
    app.option({.letter = "",
                .name = "--full-every",
                .help = "begin a new chain when the last full dump is this old; default: 7d",
                .value = "TIME"},
               [this](const std::string& text) -> Result<void> {
                   const auto time = duration_from_text(text, std::chrono::days(3650));
                   full_every_ = time.value_or(std::chrono::milliseconds(0));
                   return time ? Result<void>() : std::unexpected(time.error());
               });
    app.count({.letter = "",
               .name = "--keep",
               .help = "remove older chains once this many newer ones have verified; "
                       "default: remove none",
               .value = "N"},
              keep_);
    app.flag({.letter = "",
              .name = "--accept-fall",
              .help = "the keys that have gone so far were meant to, so --keep may remove the "
                      "dumps that still have them"},
             end_.accepts_falls);
}

Result<DumpHead> DumpTool::head_of(const RingView& ring) {
    if (const auto exist = check_partitions(partitions_, ring.partitions); !exist) {
        return std::unexpected(exist.error());
    }
    if (r_ > ring.copies) {
        return fail(
            Code::bad_request,
            fmt::format(
                "-r is {0}, but this cluster keeps {1} copies of a key (N); choose at most {1}", r_,
                ring.copies));
    }
    auto scope = KeyScope::from(common_, prefixes_, partitions_);
    if (!scope) {
        return std::unexpected(scope.error());
    }
    scope_ = std::move(*scope);
    return DumpHead{ring.cluster,
                    ring.cluster_id,
                    cluster_now_ms(),
                    ring.partitions,
                    scope_.only_partition(),
                    scope_.common_prefix(),
                    DumpSettings{ring.quorums(), ring.last_write_wins, ring.rules}};
}

/// Makes it the head of the dump after that of --since.
Result<void> DumpTool::follow(DumpHead& head) {
    const auto paths = chain_ending_in(since_);
    if (!paths) {
        return std::unexpected(paths.error());
    }
    std::error_code ignored;
    const auto is_output = [&](const std::string& path) {
        return std::filesystem::equivalent(path, output_, ignored);
    };
    if (!full_ && std::ranges::any_of(*paths, is_output)) {
        return fail(Code::bad_request, "the new dump needs " + output_ +
                                           ", so it cannot replace it; choose another name");
    }
    auto chain = open_chain(*paths);
    if (!chain) {
        return std::unexpected(chain.error());
    }
    const DumpHead& older = chain->head();
    if (older.cluster_id != head.cluster_id) {
        return fail(Code::bad_request, since_ + " is of another cluster; make a full dump first");
    }
    const auto last = find_dump(since_);
    if (!last) {
        return std::unexpected(last.error());
    }
    if ((!scope_.prefixes().front().empty() && scope_.prefixes() != last->scope.prefixes()) ||
        (!partitions_.empty() && partitions_ != last->scope.partitions())) {
        return fail(
            Code::bad_request,
            since_ +
                " has other keys; leave --prefix and --partition out, and those of it are used");
    }
    auto link = chain->link(full_);
    if (!link) {
        return std::unexpected(link.error());
    }
    scope_ = last->scope;
    head.prefix = older.prefix;
    head.partition = older.partition;
    // Links are sorted by time, also if the clock went back.
    head.wall_ms = std::max(head.wall_ms, older.wall_ms + 1);
    head.since = std::move(*link);
    chain_ = std::move(*chain);
    if (!full_) {
        end_.live_keys = read_end(since_).value_or(DumpEnd{}).live_keys;
    }
    return {};
}

Result<void> DumpTool::follow_repository(DumpHead& head) {
    auto repository = Repository::open(*into_, common_.reporter());
    if (!repository) {
        return std::unexpected(repository.error());
    }
    head.wall_ms = std::max(head.wall_ms, repository->min_wall_ms());
    const auto next = repository->next({{}, head, origin_, scope_, origin_.is_limited},
                                       full_every_.value_or(std::chrono::days(7)));
    if (!next) {
        return std::unexpected(next.error());
    }
    since_ = next->since;
    full_ = full_ || next->is_full;
    Result<void> follows;
    if (!since_.empty()) {
        // A link after a damaged dump could never be restored.
        const auto sound = repository->verify_latest();
        follows = sound ? follow(head) : sound;
    }
    if (!follows) {
        common_.reporter().warn(follows.error().message + "; a new chain begins");
    }
    output_ = repository->path_for(head);
    repository_ = std::move(*repository);
    return {};
}

Result<void> DumpTool::prepare(Client& client, CommonOptions::Operator& with, DumpHead& head) {
    if (auto follows = since_.empty() ? Result<void>() : follow(head); !follows) {
        return follows;
    }
    origin_ = origin_of(client, with, scope_, r_);
    tokens_ahead_ms_ = tokens_ahead_ms(with);
    if (origin_.is_limited) {
        common_.reporter().warn(
            "the dump is partial: this client may read only some prefixes; name one with --prefix, "
            "or use a client that may read all keys");
    }
    warn_of_replaced_link(output_, common_.reporter());
    return into_ ? follow_repository(head) : Result<void>();
}

Result<void> DumpTool::write(std::string_view octets) {
    bytes_ += octets.size();
    return file_->write(octets);
}

/// Reads the next page. After a ring change the second try uses the new ring. In an outage it would
/// only delay the end, once for each partition.
std::optional<KeyPage> DumpTool::next_page(Client& client, unsigned partition) {
    constexpr int tries = 2;
    for (int attempt = 1;; ++attempt) {
        auto page = next_at_rate(pager_, client, rate_);
        if (page) {
            scope_.filter(*page);
            last_failure_.reset();
            return std::move(*page);
        }
        if (attempt == tries || last_failure_ || interrupted()) {
            last_failure_ = page.error();
            progress_.clear();
            unread_.partition(partition, page.error(), common_.reporter());
            return std::nullopt;
        }
        sleep_until(std::chrono::steady_clock::now() + std::chrono::milliseconds(100));
    }
}

Result<void> DumpTool::read(Client& client, DumpedKey key, bool may_be_old,
                            std::optional<KeyState> listed) {
    if (auto taken = pipeline_->await_capacity([this] { return take_answers(); }); !taken) {
        return taken;
    }
    auto finish = pipeline_->begin(key.key.size());
    if (listed && !listed->empty()) {
        finish({std::move(key), may_be_old, std::move(*listed)});
        return {};
    }
    // The register of a deleted key can outlive its record. A full dump that follows no other does
    // not see that tombstone, and has to have the same content.
    const bool is_gone_if_deleted = full_ && !listed;
    const auto take = [finish, key, may_be_old, is_gone_if_deleted](Result<KeyState> state) {
        if (state && is_gone_if_deleted && !is_live_state(*state)) {
            state = KeyState{};
        }
        finish({key, may_be_old, std::move(state)});
    };
    client.state_async(key.key, r_, take);
    return {};
}

/// Reads the keys that are not as in `dumped`, also those that are gone.
Result<void> DumpTool::dump_range(Client& client, const KeyQuery& query,
                                  std::vector<DumpedKey> dumped) {
    auto older = dumped.begin();
    bool may_lack = false;
    // A key that may only be missing in the listing does not count as deleted.
    const auto read_gone = [&](const std::string* until) {
        Result<void> done;
        for (; done && older != dumped.end() &&
               (!until ||
                (older->key != *until && listing_place(older->key) < listing_place(*until)));
             ++older) {
            done =
                may_lack || older->digest.empty() ? done : read(client, std::move(*older), false);
        }
        return done;
    };
    pager_.restart(query);
    auto run = runs_ ? runs_->take(*query.partition, query.tree_node) : std::nullopt;
    for (bool is_last = false; !is_last;) {
        std::optional<KeyPage> page;
        if (run) {
            page = {.keys = std::move(*run)};
            last_failure_.reset();
        } else if (!interrupted()) {
            page = next_page(client, *query.partition);
        }
        if (!page) {
            return {};
        }
        is_last = run || pager_.at_end();
        if (page->lost || page->partial) {
            may_lack = true;
            progress_.clear();
            unread_.partition(*query.partition, page->lost ? lost_keys_error() : few_owners_error(),
                              common_.reporter());
        }
        for (KeyInfo& info : page->keys) {
            Result<void> done = read_gone(&info.key);
            const bool is_dumped = older != dumped.end() && older->key == info.key;
            DumpedKey key = is_dumped ? std::move(*older++) : DumpedKey{info.key};
            if (done && (full_ || info.digest.empty() || info.digest != key.digest)) {
                done = read(client, std::move(key), may_lack, std::move(info.state));
            }
            if (!done) {
                return done;
            }
        }
    }
    return read_gone(nullptr);
}

Result<void> DumpTool::dump_ranges(Client& client, KeyQuery query,
                                   const std::vector<TreeRange>& ranges) {
    for (const TreeRange& range : ranges) {
        // Each further run of the partition would wait for the same owners.
        if (interrupted() || (runs_ && range.node > 0 && last_failure_)) {
            break;
        }
        auto dumped = chain_ ? chain_->keys(*query.partition, range.level, range.node)
                             : std::vector<DumpedKey>();
        if (!dumped) {
            return std::unexpected(dumped.error());
        }
        query.tree_level = range.level;
        query.tree_node = range.node;
        if (auto done = dump_range(client, query, std::move(*dumped)); !done) {
            return done;
        }
    }
    return {};
}

void DumpTool::count_live(const DumpedKey& before, const KeyState& now) {
    if (end_.live_keys) {
        *end_.live_keys += is_live_state(now) ? 1 : 0;
        *end_.live_keys -= !full_ && is_live_state(before.outline) ? 1 : 0;
    }
}

/// Writes the answers that have arrived.
Result<void> DumpTool::take_answers() {
    std::string records;
    while (const auto answer = pipeline_->take()) {
        const auto& [before, may_be_old, state] = *answer;
        const Result<std::string> record = !state   ? std::unexpected(state.error())
                                           : chain_ ? writer_.change(before, *state, may_be_old)
                                           : state->empty() ? ""
                                                            : writer_.record(before.key, *state);
        if (!record) {
            progress_.clear();
            unread_.key(common_.key_text(before.key), record.error(), common_.reporter());
        } else if (!record->empty()) {
            records += *record;
            if (content_) {
                content_->add(*record);
            }
            count_live(before, *state);
        }
    }
    if (auto put = write(records); !put) {
        return put;
    }
    progress_.show(writer_.records(), unread_.keys(), share_);
    return {};
}

/// Merkle trees vouch only for all keys of a range.
void DumpTool::open_runs(Client& client, CommonOptions::Operator& with, const DumpHead& head) {
    if (max_rate_ != 0 || origin_.is_limited || !scope_.prefixes().front().empty() ||
        (chain_ && !full_)) {
        return;
    }
    const auto size = average_size(with.admin.partition_sizes(with.ring));
    const auto level = size ? RunReader::level_for(*size) : std::nullopt;
    if (!level || (chain_ && *level > chain_->tree(0).depth)) {
        return;
    }
    std::vector<unsigned> partitions;
    for (unsigned partition = 0; partition < head.partitions; ++partition) {
        if (scope_.has_partition(partition)) {
            partitions.push_back(partition);
        }
    }
    runs_.emplace(client, with.ring, std::move(partitions), *level, r_);
}

Result<void> DumpTool::dump_all(Client& client, CommonOptions::Operator& with,
                                const DumpHead& head) {
    DumpSelection selection{.is_of_limited_client = origin_.is_limited};
    if (scope_.has_several()) {
        selection.prefixes = scope_.prefixes();
        selection.partitions = scope_.partitions();
    }
    const std::string older_root = chain_ ? chain_->content_root() : "";
    if (auto put = write(writer_.head(head, origin_, selection, older_root, tokens_ahead_ms_));
        !put) {
        return put;
    }
    if (chain_ && full_) {
        content_.emplace();
    }
    const unsigned first = head.partition.value_or(0);
    const unsigned last = head.partition.value_or(head.partitions - 1);
    ChangedRanges changed(with.admin, with.ring);
    SilentOwners silent(with.admin, with.ring);
    const auto losses = chain_ ? with.admin.losses() : std::vector<PartitionLoss>();
    open_runs(client, with, head);
    const auto ranges_of = [&](unsigned partition) {
        if (runs_ || !chain_) {
            return ranges_at(runs_ ? runs_->level() : 0);
        }
        const PartitionTree dumped = chain_->tree(partition);
        // Only a listing tells of a loss.
        const bool may_be_lost =
            !losses || std::ranges::count(*losses, partition, &PartitionLoss::partition) > 0;
        return full_ || may_be_lost ? ChangedRanges::all(dumped) : changed.find(dumped);
    };
    for (unsigned at = first; at <= last && !interrupted(); ++at) {
        if (!scope_.has_partition(at)) {
            continue;
        }
        if (last_failure_ && silent.lacks_owners(at, r_)) {
            unread_.partition(at, *last_failure_, common_.reporter());
            continue;
        }
        KeyQuery query;
        query.partition = at;
        query.prefix = head.prefix;
        query.allow_lost = true;
        query.r = r_;
        // The values of the keys between several prefixes would be sent in vain.
        query.states = (!chain_ || full_) && scope_.prefixes().size() == 1;
        if (auto done = dump_ranges(client, query, ranges_of(at)); !done) {
            return done;
        }
        share_ = (at + 1 - first) / static_cast<double>(last + 1 - first);
    }
    return pipeline_->drain([this] { return take_answers(); });
}

Result<void> DumpTool::finish(const DumpHead& head) {
    end_.wall_ms = std::max(cluster_now_ms(), head.wall_ms);
    const std::string content_root = content_ ? content_->text() : "";
    if (auto put = write(writer_.tail(unread_.keys(), unread_.partitions(), end_, content_root));
        !put) {
        return put;
    }
    if (unread_.none()) {
        const auto kept = file_->keep();
        if (kept) {
            file_->remove_incomplete();
        }
        return kept;
    }
    auto kept = file_->keep_incomplete();
    if (!kept) {
        return std::unexpected(kept.error());
    }
    kept_as_ = std::move(*kept);
    return {};
}

/// Old chains go only after a new dump, so a full disk would keep all of them for ever.
int DumpTool::fail_with(const Error& error) {
    const Reporter reporter = common_.reporter();
    if (!repository_ || !is_disk_full(error)) {
        return reporter.error(error);
    }
    file_.reset();
    const auto removed = keep_ == 0 ? std::vector<std::string>()
                                    : repository_->prune(keep_, end_.accepts_falls, reporter);
    if (!removed) {
        reporter.error(removed.error());
    } else if (!removed->empty()) {
        return reporter.error(error, {},
                              fmt::format("--keep has removed {}; run the command again",
                                          count_text(removed->size(), "older dump")));
    }
    return reporter.error(error, {},
                          "free some space there, or run the command with a smaller --keep, which "
                          "then removes older chains");
}

int DumpTool::summarise() const {
    const bool complete = unread_.none();
    const std::chrono::duration<double> seconds = std::chrono::steady_clock::now() - begun_;
    const std::string root = content_ ? content_->text() : writer_.root();
    if (common_.json()) {
        nlohmann::ordered_json object = {{"schema", common_.reporter().schema()},
                                         {"records", writer_.records()},
                                         {"root", root},
                                         {"octets", bytes_},
                                         {"unread_keys", unread_.keys()},
                                         {"unread_partitions", unread_.partitions()},
                                         {"complete", complete},
                                         {"seconds", seconds.count()},
                                         {"limited", origin_.is_limited}};
        put_end(object, end_);
        if (into_) {
            object["file"] = as_utf8(complete ? output_ : kept_as_);
            object["removed"] = removed_;
        }
        if (!kept_as_.empty()) {
            object["kept_as"] = as_utf8(kept_as_);
        }
        const std::string line = dumped(object) + "\n";
        // Standard output may be the dump.
        output_ != "-" ? static_cast<void>(write_out(line))
        : complete     ? write_note(line)
                       : write_error(line);
    } else {
        std::string text = fmt::format("{} records, {}, root {}, in {:.1f} s", writer_.records(),
                                       bytes_text(bytes_), root.substr(0, 16), seconds.count());
        if (!complete) {
            text += "; NOT complete: " + unread_.text();
            text +=
                kept_as_.empty() ? "" : fmt::format("; kept as {}, not as {}", kept_as_, output_);
            return common_.reporter().partial(text);
        }
        text += into_ ? "; wrote " + output_ : "";
        text += removed_.empty() ? "" : ", removed " + count_text(removed_.size(), "older dump");
        common_.reporter().remark(text);
    }
    return complete ? exits::done : exits::partial;
}

int DumpTool::run() {
    const int exit = dump();
    // Remove the partial file before a signal ends the process.
    file_.reset();
    return exit;
}

Result<void> DumpTool::check_options() const {
    if (into_) {
        return into_->empty() ? fail(Code::bad_request, "--into: the name is empty")
                              : Result<void>();
    }
    if (output_ == "-" && ::isatty(STDOUT_FILENO) == 1) {
        return fail(Code::bad_request,
                    "a dump is binary; redirect it to a file or a pipe, or use -o");
    }
    return {};
}

int DumpTool::dump() {
    const Reporter reporter = common_.reporter();
    if (const auto good = check_options(); !good) {
        return reporter.usage(good.error());
    }
    auto with = common_.open_with_ring();
    if (!with) {
        return reporter.error(with.error());
    }
    // Otherwise each partition would fail by itself, and blame its owners.
    if (const auto reached = check_members_reached(common_); !reached) {
        return reporter.partial(reached.error().message + "; nothing was written");
    }
    auto head = head_of(with->ring);
    if (!head) {
        return reporter.error(head.error());
    }
    auto client = open_bulk_client(common_);
    if (!client) {
        return reporter.error(client.error());
    }
    if (const auto prepared = prepare(*client, *with, *head); !prepared) {
        return reporter.error(prepared.error());
    }
    catch_interrupt();  // first, or an early signal would leave the partial file
    auto file = OutputFile::open(output_, OutputFile::Readers::owner);
    if (!file) {
        return fail_with(file.error());
    }
    file_.emplace(std::move(*file));
    pipeline_.emplace(*client);
    rate_ = RateLimit(max_rate_);
    const auto dumped_all = dump_all(*client, *with, *head);
    progress_.clear();
    if (!dumped_all) {
        return fail_with(dumped_all.error());
    }
    if (interrupted()) {
        return reporter.partial(
            fmt::format("interrupted after {} records; {}", writer_.records(),
                        output_ == "-" ? "the dump has no trailer" : "nothing is kept"));
    }
    if (const auto finished = finish(*head); !finished) {
        return fail_with(finished.error());
    }
    if (keep_ != 0 && unread_.none()) {
        auto removed = repository_->prune(keep_, end_.accepts_falls, reporter);
        if (!removed) {
            return reporter.error(removed.error(), {}, output_ + " is written");
        }
        removed_ = std::move(*removed);
    }
    return summarise();
}

}  // namespace

int dump_main(int count, char** words) {
    DumpTool tool;
    return run_tool(tool.spec(), count, words);
}

}  // namespace dynamo::cli
