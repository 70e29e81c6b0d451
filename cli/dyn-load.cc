// dyn-load: merges dumps into a cluster without replacing newer data, or restores their values.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cli/common/bulk/bulk_client.h"
#include "cli/common/bulk/rate_limit.h"
#include "cli/common/cluster/print.h"
#include "cli/common/dumps/chain_files.h"
#include "cli/common/dumps/chain_input.h"
#include "cli/common/dumps/resume.h"
#include "cli/common/io/interrupt.h"
#include "cli/common/io/terminal.h"
#include "cli/common/kv/key_list.h"
#include "cli/common/tool/only_seed.h"
#include "cli/common/tool/options.h"
#include "cli/common/tool/spec.h"
#include "cli/load/arguments.h"
#include "cli/load/doubts.h"
#include "cli/load/earlier_loads.h"
#include "cli/load/fencing_tokens.h"
#include "cli/load/folder_report.h"
#include "cli/load/from_directory.h"
#include "cli/load/record_loader.h"
#include "cli/load/selection.h"
#include "cli/load/settings.h"
#include "libdynamo/bulk/pipeline.h"

namespace dynamo::cli {
namespace {

struct LoadedRecord {
    std::uint64_t number = 0;
    std::string key;
    std::string root;  ///< root hash after it
    Result<Loaded> answer;
    [[nodiscard]] std::size_t bytes() const { return key.size(); }
};

class LoadTool {
  public:
    Spec spec();

  private:
    void build(App& app);
    int run();
    [[nodiscard]] int run_dump(ChainInput& input, ResumeNote& note);
    [[nodiscard]] Result<void> prepare(Client& client, CommonOptions::Operator& with,
                                       const ChainInput& input);
    [[nodiscard]] Result<void> prepare_rules(CommonOptions::Operator& with,
                                             const ChainInput& input);
    void warn_of_doubts(Client& client, const ChainInput& input);
    [[nodiscard]] int run_verify();
    [[nodiscard]] int run_load();
    [[nodiscard]] std::uint64_t count_of(Loaded outcome) const {
        return outcomes_.contains(outcome) ? outcomes_.at(outcome) : 0;
    }
    [[nodiscard]] std::string summary_text(const ChainInput& input) const;
    [[nodiscard]] std::string restore_summary_text() const;
    [[nodiscard]] int run_directory() const;
    [[nodiscard]] Result<void> verify_first(const ChainInput& input);
    [[nodiscard]] Result<void> load(Client& client, ChainInput& input, ResumeNote& note);
    [[nodiscard]] Result<Feed> feed(ChainInput& input, const ResumeNote& note);
    [[nodiscard]] Result<void> begin(DumpRecord record, std::string root, const ResumeNote& note);
    [[nodiscard]] Result<void> take_answers(ResumeNote& note);
    [[nodiscard]] Result<void> end(const LoadedRecord& record);
    [[nodiscard]] std::chrono::milliseconds time_to_next() const;
    [[nodiscard]] std::string how_far() const;
    [[nodiscard]] int summarise(const ChainInput& input) const;

    CommonOptions common_{"dyn-load"};
    LoadArguments args_;

    Selection selection_;
    std::optional<RecordLoader> loader_;
    std::vector<std::string> files_;
    std::optional<EarlierLoads> earlier_;  ///< none for a restore
    ConsistentKeys consistent_keys_;
    LoadDoubts doubts_;
    bool has_counted_doubts_ = false;
    bool reports_kept_ = false;  ///< --to-prefix without --restore: a kept key was not copied
    bool is_orphaned_ = false;   ///< found by --verify
    std::vector<PrefixRule> missing_rules_;
    std::optional<Pipeline<LoadedRecord>> pipeline_;
    Progress progress_{"records"};
    std::chrono::steady_clock::time_point begun_ = std::chrono::steady_clock::now();
    RateLimit limit_;
    std::uint64_t passed_ = 0;  ///< loaded by an earlier run
    std::uint64_t merged_ = 0;
    std::map<Loaded, std::uint64_t> outcomes_;
    std::string first_expired_;  ///< its key
    std::uint64_t failed_ = 0;
    std::uint64_t done_ = 0;        ///< all records up to this one are finished
    std::string done_root_;         ///< root hash after record `done_`
    std::optional<Error> stopped_;  ///< the error that ended the load
    std::string stopped_key_;
    bool may_have_changed_ = false;  ///< also by records after the one that ended the load
};

Spec LoadTool::spec() {
    return {
        .name = "dyn-load",
        .brief = "merge a dump into the cluster, or restore its values",
        .about =
            "Each record is merged into its key: newer data stays, siblings stay siblings, deleted "
            "keys stay deleted, and loading a dump twice changes nothing. The cluster need not be "
            "the one that was dumped. A damaged or truncated dump is refused with the number of "
            "the first bad record; a file is checked completely before anything is loaded. To undo "
            "a delete or a wrong write, --restore writes the values of the dump as new versions.",
        .build = [this](App& app) { build(app); },
        .common = {"--dry-run", "--verify", "--max-rate", "--at", "--restore", "--prefix"},
        .examples = {{"dyn-load monday.dump", "Restore a backup."},
                     {"dyn-load --verify backups", "Check and list the dumps of a folder."},
                     {"dyn-load -q --verify --max-age 26h backups >/dev/null",
                      "For monitoring: also fail if the nightly dump is missing."},
                     {"dyn-load --at 2036-12-28 backups",
                      "Restore its last state before that day."},
                     {"dyn-load monday.dump tuesday.dump",
                      "Restore a full dump and an incremental one."},
                     {"dyn-load --restore deleted --prefix cart: monday.dump",
                      "Bring back keys that were deleted by mistake."},
                     {"dyn-load --prefix cart: --to-prefix old/cart: monday.dump",
                      "Put the keys of a backup beside the present ones."},
                     {"dyn-load --dry-run monday.dump", "List the keys that it would change."},
                     {"gzip -dc monday.dump.gz | dyn-load", "Load from a pipe."},
                     {"dyn-load --from-dir site --prefix site/",
                      "Store every file of a directory under a key."},
                     {"dyn-load --resume load.note --max-rate 500 monday.dump",
                      "Load slowly; run the command again to continue."}},
        .exits = with_failures(
            {{exits::done,
              "the cluster holds everything in the dump; --verify: the dump is complete and "
              "undamaged"},
             {exits::no, "--dry-run: loading would change something"},
             {exits::partial,
              "some records were refused, --to-prefix left keys with other values alone, the dump "
              "itself lacks some or the selected keys, or the "
              "load was interrupted; --verify: a link is missing, or the latest dump is older than "
              "--max-age"},
             {exits::server, "the dump is damaged or truncated, or a node's storage failed"}}),
    };
}

void LoadTool::build(App& app) {
    args_.declare(app);
    common_.declare(app, {.formats = {"human", "json"},
                          .format_help = "how to print the summary",
                          .keys = true,
                          .lists = true});
    app.modes().only_with({"--keys-from", "--dry-run"}, Elsewhere::warned, {"-0"});
    app.modes().not_with({"--verify"}, Elsewhere::warned, network_options());
    app.modes().not_with({"--verify"}, Elsewhere::warned, {"--key-encoding"});
    explain_only_seed(app, common_, [this] { return !args_.verify; });
    app.action([this] { return run(); });
}

/// Checks files completely before anything is loaded; a pipe cannot be read twice.
Result<void> LoadTool::verify_first(const ChainInput& input) {
    if (!input.is_of_files()) {
        for (const std::string& prefix : selection_.scope().prefixes()) {
            consistent_keys_.add_rules(input.head(), prefix);
        }
        return selection_.resolve_in_cluster(common_, args_.w);
    }
    if (auto resolved = selection_.resolve_in_dumps(files_); !resolved) {
        return resolved;
    }
    const auto same = ChainInput::verified(files_, [&](const DumpRecord& record) {
        if (selection_.has(record.key)) {
            consistent_keys_.add(input.head(), record);
        }
    });
    return same ? Result<void>() : std::unexpected(same.error());
}

std::chrono::milliseconds LoadTool::time_to_next() const {
    using std::chrono::milliseconds;
    return std::max(
        std::chrono::ceil<milliseconds>(limit_.due() - std::chrono::steady_clock::now()),
        milliseconds(0));
}

/// Starts one record. `root`: root hash after it.
Result<void> LoadTool::begin(DumpRecord record, std::string root, const ResumeNote& note) {
    if (record.number <= note.done()) {
        passed_ = done_ = record.number;
        if (done_ == note.done() && root != note.root()) {
            return fail(
                Code::bad_request,
                "the progress file " + args_.resume +
                    " belongs to another dump; remove it to load this one from the beginning");
        }
        return {};
    }
    const auto key = selection_.take(record.key);
    if (!key || !loader_->loads(record)) {
        return {};
    }
    limit_.count(1);
    loader_->start(*key, record,
                   [finish = pipeline_->begin(record.state.octets.size()), number = record.number,
                    key = *key, root = std::move(root)](Result<Loaded> answer) {
                       finish({number, key, root, std::move(answer)});
                   });
    return {};
}

Result<Feed> LoadTool::feed(ChainInput& input, const ResumeNote& note) {
    using std::chrono::milliseconds;
    if (stopped_ || interrupted() || input.at_end()) {
        return Feed::end();
    }
    if (const auto until_due = time_to_next(); until_due.count() > 0) {
        return Feed::later(until_due);
    }
    // Neither a slow writer of the dump nor slow answers may block the other.
    auto record = input.next(milliseconds(pipeline_->empty() ? 100 : 0));
    if (!record) {
        return std::unexpected(record.error());
    }
    if (!*record) {
        return Feed::later(milliseconds(1));
    }
    const auto begun = begin(std::move(**record), input.root(), note);
    return begun ? Result<Feed>(Feed::more()) : std::unexpected(begun.error());
}

/// Handles the result of one record. Returns an error if no other record can succeed either.
Result<void> LoadTool::end(const LoadedRecord& record) {
    const auto& [number, key, root, answer] = record;
    if (!answer && !is_of_the_record(answer.error().code)) {
        return std::unexpected(answer.error());
    }
    if (!answer) {
        ++failed_;
        progress_.clear();
        common_.reporter().error(answer.error(),
                                 fmt::format("record {}, {}", number, common_.key_text(key)));
    } else {
        ++merged_;
        if (++outcomes_[*answer] == 1 && *answer == Loaded::expired) {
            first_expired_ = key;
        }
        if (reports_kept_ && *answer == Loaded::kept) {
            progress_.clear();
            common_.reporter().error(
                {Code::exists, "the target has another value or expiry, and is left alone"},
                common_.key_text(key), "--restore all replaces it");
        }
        if (args_.dry_run && *answer == Loaded::changed && !write_data(key_line(common_, key))) {
            return fail(Code::storage, "");
        }
    }
    done_ = number;
    done_root_ = root;
    return {};
}

/// Handles answers in the order of the records, so all records before the first fatal error are in
/// the cluster.
Result<void> LoadTool::take_answers(ResumeNote& note) {
    while (const auto record = pipeline_->take()) {
        const Result<Loaded>& answer = record->answer;
        if (loader_->has_stored() || (answer ? *answer == Loaded::changed && !args_.dry_run
                                             : answer.error().applied != Applied::no)) {
            may_have_changed_ = true;
        }
        if (const auto ended = stopped_ ? Result<void>() : end(*record); !ended) {
            stopped_ = ended.error();
            stopped_key_ = record->key;
        }
    }
    return note.note(done_, done_root_, false);
}

Result<void> LoadTool::load(Client& client, ChainInput& input, ResumeNote& note) {
    pipeline_.emplace(client, RunMerger::records_in_flight, [this] { loader_->flush(); });
    const auto went = pipeline_->run([&] { return feed(input, note); },
                                     [&] {
                                         auto taken = take_answers(note);
                                         progress_.show(done_, failed_, input.share_read());
                                         return taken;
                                     });
    progress_.clear();
    // What was loaded is noted even if the rest of the dump is damaged.
    const auto noted = note.note(done_, done_root_, true);
    return went ? noted : went;
}

std::string LoadTool::restore_summary_text() const {
    const std::uint64_t changed = count_of(Loaded::changed);
    std::string text =
        fmt::format("{} of {} {}, {} failed", changed, count_text(merged_ + failed_, "key"),
                    args_.dry_run ? "would be restored" : "restored", failed_);
    const auto add = [&](Loaded outcome, const std::string& what) {
        text += count_of(outcome) > 0 ? fmt::format(", {} {}", count_of(outcome), what) : "";
    };
    add(Loaded::kept, "kept other values (--restore all replaces them)");
    add(Loaded::expired, fmt::format("expired (such as '{}')",
                                     printable(shortened(common_.key_text(first_expired_)))));
    if (changed == 0) {
        add(Loaded::same, "unchanged");
        add(Loaded::deleted, "deleted in the dump (an older dump may have them)");
    }
    return text;
}

std::string LoadTool::summary_text(const ChainInput& input) const {
    const std::uint64_t changed = count_of(Loaded::changed);
    if (args_.verify) {
        return fmt::format(
            "{} records, root {}: {}", input.records(), input.shown_root().substr(0, 16),
            is_orphaned_ || (input.oldest_head().is_incremental() && !input.is_of_files())
                ? "undamaged, but of no use without the dumps before it"
                : "sound");
    }
    if (args_.restore != Restore::none) {
        return restore_summary_text();
    }
    const std::uint64_t away = count_of(Loaded::kept_away);
    return (args_.dry_run ? fmt::format("{} of {} records would change something", changed, merged_)
                          : fmt::format("{} records merged, {} changed something, {} failed",
                                        merged_, changed, failed_)) +
           (away == 0
                ? ""
                : fmt::format(", {} skipped for newer deletes (--restore deleted brings them back)",
                              away));
}

int LoadTool::summarise(const ChainInput& input) const {
    const std::uint64_t changed = count_of(Loaded::changed);
    const auto missing = selection_.missing();
    const auto& tail = input.tail();
    const bool whole = input.is_complete();
    // The changes of one link need not touch the prefix.
    const auto unmatched =
        input.oldest_head().is_incremental() ? std::set<std::string>() : selection_.unmatched();
    const bool matches_none = !unmatched.empty();
    for (const std::string& prefix : unmatched) {
        common_.reporter().warn(fmt::format(
            "no key of the dump has the prefix '{}'; check its spelling, or take another dump",
            common_.key_text(prefix)));
    }
    const std::chrono::duration<double> seconds = std::chrono::steady_clock::now() - begun_;
    if (common_.json()) {
        nlohmann::ordered_json object = {{"schema", common_.reporter().schema()},
                                         {"records", input.records()},
                                         {"root", input.shown_root()},
                                         {"merged", args_.dry_run ? 0 : merged_},
                                         {args_.dry_run ? "would_change" : "changed", changed},
                                         {"failed", failed_},
                                         {"passed_over", passed_},
                                         {"dump_complete", whole},
                                         {"seconds", seconds.count()},
                                         {"kept_away", count_of(Loaded::kept_away)},
                                         {"kept_newer", count_of(Loaded::kept)},
                                         {"keys_not_in_dump", missing.size()},
                                         {"rules_missing", rules_json(missing_rules_)},
                                         {"undeleted", doubts_.undeleted.count},
                                         {"unordered", doubts_.unordered.count},
                                         {"left_over", doubts_.left_over.count}};
        put_head(object, input);
        // With --dry-run the keys are on standard output.
        const std::string line = dumped(object) + "\n";
        args_.dry_run ? write_note(line) : static_cast<void>(write_out(line));
    } else {
        if (args_.verify) {
            write_note(head_text(input));
        }
        if (!missing.empty()) {
            common_.reporter().partial(fmt::format("the dump lacks {} of the list, such as {}",
                                                   count_text(missing.size(), "key"),
                                                   printable(common_.key_text(*missing.begin()))));
        }
        std::string text = summary_text(input);
        text += passed_ > 0 ? fmt::format(", {} loaded earlier", passed_) : "";
        text += fmt::format(", in {:.1f} s", seconds.count());
        if (tail && !whole) {
            text += fmt::format(
                "; the dump itself is NOT complete: {} keys and {} partitions "
                "could not be read for it",
                tail->unread_keys, tail->unread_partitions);
            return common_.reporter().partial(text);
        }
        const bool has_more = count_of(Loaded::kept) + count_of(Loaded::kept_away) > 0 ||
                              (args_.verify && input.oldest_head().is_incremental());
        has_more ? static_cast<void>(common_.reporter().partial(text))
                 : common_.reporter().remark(text);
    }
    if (args_.verify && input.is_of_limited_client()) {
        common_.reporter().warn("the dump has only the keys of a limited client");
    }
    if (failed_ > 0 || !whole || !missing.empty() || matches_none || is_orphaned_ ||
        (reports_kept_ && count_of(Loaded::kept) > 0)) {
        return exits::partial;
    }
    return args_.dry_run && changed > 0 ? exits::no : exits::done;
}

/// Says how much was loaded before the load ended early.
std::string LoadTool::how_far() const {
    if (args_.dry_run) {
        return "";
    }
    if (done_ == 0) {
        return may_have_changed_ ? "some records may be loaded" : "nothing was loaded";
    }
    return fmt::format("{} records are loaded{}", passed_ + merged_ + failed_,
                       args_.resume.empty() ? "" : "; run the command again to continue");
}

int LoadTool::run_directory() const {
    if (!args_.operands.empty()) {
        return common_.reporter().usage(
            Error{Code::bad_request, "--from-dir and a dump exclude each other"});
    }
    const std::vector<std::string>& prefixes = args_.selected.prefixes;
    if (prefixes.size() > 1) {
        return common_.reporter().usage(Error{
            Code::bad_request, "--from-dir takes one --prefix, which it puts before the names"});
    }
    const auto prefix = prefix_from_text(common_, prefixes.empty() ? "" : prefixes.front());
    if (!prefix) {
        return common_.reporter().error(prefix.error());
    }
    return load_directory(common_, {.directory = args_.from_directory,
                                    .prefix = *prefix,
                                    .w = args_.w,
                                    .max_rate = args_.max_rate,
                                    .dry_run = args_.dry_run,
                                    .deletes = args_.deletes});
}

Result<void> LoadTool::prepare_rules(CommonOptions::Operator& with, const ChainInput& input) {
    const bool is_plain = !args_.dry_run && !args_.selected.to_prefix;
    const RuleChoice choice =
        is_plain || args_.rules == RuleChoice::apply ? args_.rules : RuleChoice::skip;
    DumpHead selected = input.head();
    selected.prefix = std::max(selected.prefix, selection_.prefix());
    if (selected.settings) {
        std::erase_if(selected.settings->rules, [&](const PrefixRule& rule) {
            return !selection_.scope().overlaps(rule.prefix) ||
                   !input.scope().overlaps(rule.prefix);
        });
    }
    if (args_.selected.to_prefix) {
        selected = moved_head(std::move(selected), selection_);
    }
    auto missing = adopt_settings(common_, with, selected, choice);
    if (!missing) {
        return fail(missing.error().code,
                    "the rules of the dump cannot be set: " + missing.error().message +
                        "; --rules skip does without them");
    }
    missing_rules_ = std::move(*missing);
    if (choice == RuleChoice::skip) {
        return {};
    }
    if (auto kept = consistent_keys_.check(with.ring, selection_); !kept) {
        // Dumps from before release 0.8 have always been loaded without rules.
        if (selected.settings || input.origin().is_salvage) {
            return kept;
        }
        common_.reporter().warn(kept.error().message);
    }
    warn_of_rules(common_.reporter(), missing_rules_);
    return {};
}

void LoadTool::warn_of_doubts(Client& client, const ChainInput& input) {
    if (auto same = input.is_of_files() ? ChainInput::open(files_) : fail(Code::bad_request, "")) {
        const auto found = find_doubts(client, *loader_, *same, selection_);
        has_counted_doubts_ = found.has_value();
        doubts_ = found.value_or(LoadDoubts{});
        doubts_.warn(common_);
    }
    if (earlier_->order().may_be_old && !has_counted_doubts_) {
        common_.reporter().warn(
            "keys that were deleted since the dump come back if no tombstone is left; they are "
            "counted only for a file, and with enough nodes up");
    } else if (!earlier_->order().may_be_old &&
               (!has_counted_doubts_ || input.oldest_head().is_incremental())) {
        common_.reporter().warn(
            "this dump does not follow the last one that was loaded, so keys that were deleted in "
            "between may stay; see dyn-merkle-diff --values");
    }
}

Result<void> LoadTool::prepare(Client& client, CommonOptions::Operator& with,
                               const ChainInput& input) {
    if (args_.w > with.ring.copies) {
        return fail(
            Code::bad_request,
            fmt::format(
                "-w is {0}, but this cluster keeps {1} copies of a key (N); choose at most {1}",
                args_.w, with.ring.copies));
    }
    const std::string name = files_.size() == 1 ? files_.front() : "the oldest dump";
    const DumpHead& oldest = input.oldest_head();
    RecordLoader::Settings settings{args_.restore, args_.dry_run, args_.w};
    settings.r = load_read_quorum(with.ring, args_.w);
    settings.has_rate = args_.max_rate != 0;
    // Its own cluster gets from a chain what a full dump would have.
    settings.takes_sources = !oldest.is_incremental() && oldest.cluster_id == with.ring.cluster_id;
    settings.on_doubt = [this](const std::string& key, LoadStep::Doubt doubt) {
        doubts_.add(key, has_counted_doubts_ ? LoadStep::Doubt::none : doubt);
    };
    if (args_.restore == Restore::none) {
        earlier_.emplace(client, with.ring, input, selection_.prefix(), args_.w);
        if (auto linked = earlier_->check(name); !linked) {
            return linked;
        }
        settings.order = earlier_->order();
        settings.reads_first = earlier_->has_any();
        if (!settings.reads_first && !args_.dry_run) {
            settings.sizes = with.admin.partition_sizes(with.ring);
        }
    } else if (oldest.is_incremental()) {
        return missing_link(name, *oldest.since,
                            "--restore needs the whole chain; name all its dumps");
    }
    if (auto ruled = prepare_rules(with, input); !ruled) {
        return ruled;
    }
    if (input.is_of_limited_client()) {
        common_.reporter().warn("the dump is partial: a limited client has made it");
    }
    loader_.emplace(client, with.ring, input.head(), std::move(settings));
    if (earlier_ && !earlier_->is_in_sequence()) {
        warn_of_doubts(client, input);
    }
    if (!earlier_ || args_.dry_run || interrupted()) {
        return {};
    }
    const auto continued =
        earlier_->is_own_dump()
            ? Result<void>()
            : continue_fencing_tokens(client, input.head(), input.tokens_ahead_ms());
    if (!continued) {
        common_.reporter().warn(
            "new locks may get lower fencing tokens than the dumped cluster has given; load the "
            "dump again to raise them: " +
            continued.error().message);
    }
    return earlier_->begin();
}

int LoadTool::run_dump(ChainInput& input, ResumeNote& note) {
    const Reporter reporter = common_.reporter();
    auto with = common_.open_with_ring();
    if (!with) {
        return reporter.error(with.error());
    }
    auto client = open_bulk_client(common_);
    if (!client) {
        return reporter.error(client.error());
    }
    constexpr std::array kinds = {"merge", "--restore deleted", "--restore all"};
    const auto bound = note.bind(fmt::format(
        "{} into cluster {}", kinds.at(std::to_underlying(args_.restore)), with->ring.cluster_id));
    if (const auto prepared = bound ? prepare(*client, *with, input) : bound; !prepared) {
        return reporter.error(prepared.error(), {}, how_far());
    }
    begun_ = std::chrono::steady_clock::now();
    limit_ = RateLimit(args_.max_rate);
    const auto loaded = load(*client, input, note);
    const std::string further = how_far();
    if (!has_counted_doubts_) {
        doubts_.warn(common_);
    }
    if (!loaded) {
        return reporter.error(loaded.error(), {}, further);
    }
    // Only Ctrl-C makes a load give up in an overload.
    if (stopped_ && interrupted() && stopped_->code == Code::busy) {
        return reporter.partial(
            "interrupted" + (further.empty() ? "" : "; " + further) +
            (done_ > 0 && may_have_changed_ ? "; later records may be loaded too" : ""));
    }
    if (stopped_) {
        if (may_have_changed_) {
            stopped_->applied = Applied::maybe;
        }
        return reporter.error(*stopped_, common_.key_text(stopped_key_), further);
    }
    if (interrupted()) {
        return reporter.partial("interrupted" + (further.empty() ? "" : "; " + further));
    }
    if (note.done() > input.records()) {
        return reporter.error(Error{Code::bad_request, "the progress file " + args_.resume +
                                                           " belongs to another, longer dump"});
    }
    if (earlier_ && !args_.dry_run && selection_.has_whole_prefix()) {
        if (const auto noted = earlier_->finish(failed_ == 0 && input.is_complete()); !noted) {
            return reporter.error_after_write(noted.error(), {},
                                              "all records are loaded, but the cluster has not "
                                              "noted that; run the command again");
        }
    }
    if (const auto forgotten = note.forget(); !forgotten) {
        return reporter.error(forgotten.error());
    }
    return summarise(input);
}

/// Returns the next step if the dump itself is damaged, else nothing.
std::string advice_for_dump(const Error& error) {
    return error.code == Code::corrupt && error.node.empty()
               ? "check the file name, use another copy, or see 'Damaged and compressed dumps' in "
                 "dyn-load(1)"
               : "";
}

int LoadTool::run_verify() {
    const Reporter reporter = common_.reporter();
    const auto input = ChainInput::verified(files_);
    if (!input) {
        return interrupted() ? reporter.partial("interrupted")
                             : reporter.error(input.error(), {}, advice_for_dump(input.error()));
    }
    if (input->is_of_files() && input->oldest_head().is_incremental()) {
        if (const auto chain = chain_ending_in(files_.front()); !chain) {
            is_orphaned_ = true;
            reporter.warn(chain.error().message);
        }
    }
    const int exit = summarise(*input);
    return exit == exits::done ? verify_age(input->head().wall_ms, args_.max_age, reporter) : exit;
}

int LoadTool::run_load() {
    const Reporter reporter = common_.reporter();
    // The dots of one key mean nothing for another, so they cannot be merged into it.
    if (args_.selected.to_prefix && args_.restore == Restore::none) {
        args_.restore = Restore::deleted;
        reports_kept_ = true;
    }
    auto note = ResumeNote::open(args_.resume);
    auto selection = Selection::from(common_, args_.selected);
    if (!note || !selection) {
        return reporter.error(note ? selection.error() : note.error());
    }
    selection_ = std::move(*selection);
    auto input = ChainInput::open(files_);
    const auto verified = input ? verify_first(*input) : std::unexpected(input.error());
    if (interrupted()) {
        return reporter.partial("interrupted; nothing was loaded");
    }
    if (!verified) {
        const std::string advice = advice_for_dump(verified.error());
        return reporter.error(verified.error(), {},
                              "nothing was loaded" + (advice.empty() ? "" : "; " + advice));
    }
    return run_dump(*input, *note);
}

int LoadTool::run() {
    const Reporter reporter = common_.reporter();
    if (!args_.from_directory.empty()) {
        return run_directory();
    }
    if (const auto good = args_.check(); !good) {
        return reporter.usage(good.error());
    }
    catch_interrupt();
    if (args_.verify && args_.names_folder() && !args_.at_ms) {
        return verify_folder(args_.operands.front().text, args_.max_age, reporter);
    }
    auto files = args_.files(reporter);
    if (!files) {
        return reporter.error(files.error());
    }
    files_ = std::move(*files);
    return args_.verify ? run_verify() : run_load();
}

}  // namespace

int load_main(int count, char** words) {
    LoadTool tool;
    return run_tool(tool.spec(), count, words);
}

}  // namespace dynamo::cli
