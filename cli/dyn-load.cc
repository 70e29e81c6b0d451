// dyn-load: merges dumps into a cluster without replacing newer data, or restores their values.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cli/common/bulk/rate_limit.h"
#include "cli/common/cluster/print.h"
#include "cli/common/dumps/chain_input.h"
#include "cli/common/dumps/resume.h"
#include "cli/common/dumps/window.h"
#include "cli/common/io/interrupt.h"
#include "cli/common/io/terminal.h"
#include "cli/common/kv/key_list.h"
#include "cli/common/tool/options.h"
#include "cli/common/tool/spec.h"
#include "cli/load/from_directory.h"
#include "cli/load/record_loader.h"
#include "cli/load/selection.h"
#include "cli/load/settings.h"
#include "dynamo/dump_chain.h"

namespace dynamo::cli {
namespace {

/// Whether the error concerns only this record, so that other records can still be loaded.
bool is_of_the_record(Code code) {
    return code == Code::bad_request || code == Code::too_large || code == Code::object_full ||
           code == Code::refused || code == Code::conflict;
}

class LoadTool {
  public:
    Spec spec();

  private:
    void build(App& app);
    int run();
    void build_selection(App& app);
    [[nodiscard]] std::vector<std::string> sources() const;
    [[nodiscard]] Result<void> check_options() const;
    [[nodiscard]] int run_dump(ChainInput& input, ResumeNote& note);
    [[nodiscard]] Result<void> prepare(Client& client, CommonOptions::Operator& with,
                                       const ChainInput& input);
    [[nodiscard]] Result<void> check_chain(Client& client, const RingView& ring,
                                           const DumpHead& oldest) const;
    [[nodiscard]] std::uint64_t count_of(Loaded outcome) const {
        return outcomes_.contains(outcome) ? outcomes_.at(outcome) : 0;
    }
    [[nodiscard]] std::string summary_text(const ChainInput& input) const;
    [[nodiscard]] int run_directory() const;
    [[nodiscard]] Result<void> verify_first(const ChainInput& input);
    [[nodiscard]] Result<void> load(Client& client, ChainInput& input, ResumeNote& note);
    [[nodiscard]] Result<void> pump(Client& client, ChainInput& input, ResumeNote& note);
    [[nodiscard]] Result<void> begin(DumpRecord record, std::string root, const ResumeNote& note);
    [[nodiscard]] Result<void> take_answers(ResumeNote& note);
    [[nodiscard]] Result<void> end(const Result<Loaded>& answer, const std::string& key,
                                   std::uint64_t number);
    [[nodiscard]] Result<void> drain(Client& client, ResumeNote& note);
    [[nodiscard]] std::chrono::milliseconds time_to_next() const;
    [[nodiscard]] std::string how_far() const;
    [[nodiscard]] int summarise(const ChainInput& input) const;

    CommonOptions common_{"dyn-load"};
    std::vector<Operand> operands_;
    unsigned w_ = 0;
    bool dry_run_ = false;
    bool verify_ = false;
    unsigned max_rate_ = 0;
    std::string resume_;
    std::string from_directory_;
    Selection::Texts selected_;
    Restore restore_ = Restore::none;
    RuleChoice rules_ = RuleChoice::if_empty;

    Selection selection_;
    std::optional<RecordLoader> loader_;
    bool takes_sources_ = false;  ///< see prepare()
    std::vector<PrefixRule> missing_rules_;
    Window<Loaded> window_;
    Progress progress_{"records"};
    std::chrono::steady_clock::time_point begun_ = std::chrono::steady_clock::now();
    RateLimit limit_;
    std::uint64_t passed_ = 0;  ///< loaded by an earlier run
    std::uint64_t merged_ = 0;
    std::map<Loaded, std::uint64_t> outcomes_;
    std::uint64_t failed_ = 0;
    std::uint64_t done_ = 0;         ///< all records up to this one are finished
    std::string done_root_;          ///< root hash after record `done_`
    std::deque<std::string> roots_;  ///< root hash after each record that is not finished
    std::optional<Error> stopped_;   ///< the error that ended the load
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
        .examples = {{"dyn-load monday.dump", "Restore a backup."},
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
              "some records were refused, the dump itself lacks some or a key of --keys-from, or "
              "the load was interrupted"},
             {exits::server, "the dump is damaged or truncated, or a node's storage failed"}}),
    };
}

void LoadTool::build(App& app) {
    app.operands({.name = "FILE...",
                  .help = "a dump that dyn-dump wrote, and the incremental ones that follow it, in "
                          "any order; default: -, standard input",
                  .least = 0,
                  .most = 1000},
                 operands_);
    app.count({.letter = "-w",
               .name = "",
               .help = "replicas that must store each record durably; default: the cluster's W",
               .value = "N"},
              w_);
    app.flag({.letter = "",
              .name = "--dry-run",
              .help = "print the keys that would change, and load nothing"},
             dry_run_)
        .excludes = {"-w", "--resume"};
    app.flag({.letter = "",
              .name = "--verify",
              .help = "check the dump without contacting a cluster, and print its time, cluster "
                      "and rules"},
             verify_)
        .excludes = {"-w", "--resume", "--dry-run", "--max-rate"};
    app.option({.letter = "",
                .name = "--resume",
                .help = "save the progress in this file and continue from there; the file is "
                        "removed when everything is loaded",
                .value = "FILE"},
               resume_);
    app.option({.letter = "",
                .name = "--max-rate",
                .help = "most records to load per second",
                .value = "N"},
               max_rate_);
    app.option({.letter = "",
                .name = "--from-dir",
                .help = "store the files below this directory instead of a dump: each under the "
                        "key PREFIX and its path in DIR. dyn-get --to-dir is the way back",
                .value = "DIR"},
               from_directory_)
        .excludes = {"--verify", "--resume"};
    build_selection(app);
    common_.declare(app, {.formats = {"human", "json"},
                          .format_help = "how to print the summary",
                          .keys = true,
                          .lists = true});
    app.action([this] { return run(); });
}

void LoadTool::build_selection(App& app) {
    app.option({.letter = "",
                .name = "--restore",
                .help = "write the values of the dump as new versions: of keys that have no value "
                        "now (deleted), or also of those that have other values (all)",
                .value = "WHICH",
                .choices = {"deleted", "all"}},
               [this](const std::string& text) -> Result<void> {
                   restore_ = text == "all" ? Restore::all : Restore::deleted;
                   return {};
               })
        .excludes = {"--verify", "--from-dir"};
    app.option(
           {.letter = "",
            .name = "--prefix",
            .help =
                "only keys with this prefix; with --from-dir: beginning of the keys, such as site/",
            .value = "PREFIX"},
           selected_.prefix)
        .excludes = {"--verify", "--resume"};
    app.option({.letter = "",
                .name = "--keys-from",
                .help = "only the keys of a list: - for standard input, or @FILE",
                .value = "SOURCE"},
               selected_.keys_from)
        .excludes = {"--verify", "--from-dir", "--resume"};
    app.option(
           {.letter = "",
            .name = "--to-prefix",
            .help =
                "put this in the place of --prefix, or before each key; implies --restore deleted",
            .value = "PREFIX"},
           selected_.to_prefix)
        .excludes = {"--verify", "--from-dir", "--resume"};
    app.option({.letter = "",
                .name = "--rules",
                .help = "commit the dump's rules for prefixes first (apply), or do without them "
                        "(skip); default: apply them to a cluster without keys, and otherwise warn",
                .value = "WHAT",
                .choices = {"apply", "skip"}},
               [this](const std::string& text) -> Result<void> {
                   rules_ = text == "apply" ? RuleChoice::apply : RuleChoice::skip;
                   return {};
               })
        .excludes = {"--verify", "--from-dir", "--dry-run"};
}

std::vector<std::string> LoadTool::sources() const {
    std::vector<std::string> names(operands_.size());
    std::ranges::transform(operands_, names.begin(), &Operand::text);
    return names.empty() ? std::vector<std::string>{"-"} : names;
}

/// Checks files completely before anything is loaded; a pipe cannot be read twice.
Result<void> LoadTool::verify_first(const ChainInput& input) {
    if (!input.is_of_files()) {
        return {};
    }
    auto same = ChainInput::open(sources());
    if (!same) {
        return std::unexpected(same.error());
    }
    return same->verify(progress_);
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
                "the progress file " + resume_ +
                    " belongs to another dump; remove it to load this one from the beginning");
        }
        return {};
    }
    const auto key = selection_.take(record.key);
    if (!key || (takes_sources_ && record.as_read().empty())) {
        return {};
    }
    if (takes_sources_ && record.source) {
        record.state = *record.source;
    }
    limit_.count(1);
    roots_.push_back(std::move(root));
    loader_->start(*key, record, window_.open({record.number, *key, record.state, {}}));
    return {};
}

/// Starts records as long as there is room, and waits briefly for answers.
Result<void> LoadTool::pump(Client& client, ChainInput& input, ResumeNote& note) {
    using std::chrono::milliseconds;
    const auto full = [this] { return !window_.has_room(); };
    const auto idle = [this] { return window_.empty(); };
    auto pause = milliseconds(1);
    while (!full() && !interrupted()) {
        const auto until_due = time_to_next();
        if (until_due.count() > 0) {
            pause = until_due;
            break;
        }
        // Neither a slow writer of the dump nor slow answers may block the other.
        auto record = input.next(milliseconds(idle() ? 100 : 0));
        if (!record) {
            return std::unexpected(record.error());
        }
        if (!*record) {
            break;
        }
        if (const auto begun = begin(std::move(**record), input.root(), note); !begun) {
            return begun;
        }
    }
    if (full()) {
        pause = milliseconds(50);
    }
    if (!idle() || time_to_next().count() > 0) {
        client.poll(std::min(pause, milliseconds(50)));
    }
    return take_answers(note);
}

/// Handles the result of one record. Returns an error if no other record can succeed either.
Result<void> LoadTool::end(const Result<Loaded>& answer, const std::string& key,
                           std::uint64_t number) {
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
        ++outcomes_[*answer];
        if (dry_run_ && *answer == Loaded::changed && !write_data(key_line(common_, key))) {
            return fail(Code::storage, "");
        }
    }
    done_ = number;
    if (!roots_.empty()) {
        done_root_ = std::move(roots_.front());
    }
    return {};
}

/// Handles answers in the order of the records, so all records before the first fatal error are in
/// the cluster.
Result<void> LoadTool::take_answers(ResumeNote& note) {
    while (const auto slot = window_.take()) {
        const Result<Loaded>& answer = *slot->answer;
        if (answer ? *answer == Loaded::changed && !dry_run_
                   : answer.error().applied != Applied::no) {
            may_have_changed_ = true;
        }
        if (const auto ended = stopped_ ? Result<void>() : end(answer, slot->key, slot->number);
            !ended) {
            stopped_ = ended.error();
            stopped_key_ = slot->key;
        }
        roots_.pop_front();
    }
    return note.note(done_, done_root_, false);
}

Result<void> LoadTool::drain(Client& client, ResumeNote& note) {
    Result<void> taken = take_answers(note);
    while (taken && !window_.empty()) {
        client.poll(std::chrono::milliseconds(50));
        taken = take_answers(note);
    }
    return taken ? note.note(done_, done_root_, true) : taken;
}

Result<void> LoadTool::load(Client& client, ChainInput& input, ResumeNote& note) {
    Result<void> went;
    while (went && !stopped_ && !interrupted() && !input.at_end()) {
        went = pump(client, input, note);
        progress_.show(done_, failed_, input.share_read());
    }
    // Wait for requests in flight, even if the rest of the dump is damaged.
    const auto drained = drain(client, note);
    progress_.clear();
    return went ? drained : went;
}

std::string LoadTool::summary_text(const ChainInput& input) const {
    const std::uint64_t changed = count_of(Loaded::changed);
    if (verify_) {
        return fmt::format("{} records, root {}: sound", input.records(),
                           input.root().substr(0, 16));
    }
    if (restore_ != Restore::none) {
        const std::uint64_t kept = count_of(Loaded::kept);
        return fmt::format(
            "{} of {} {}, {} failed{}", changed, count_text(merged_ + failed_, "key"),
            dry_run_ ? "would be restored" : "restored", failed_,
            kept > 0 ? fmt::format(", {} kept newer values (--restore all replaces them)", kept)
            : changed == 0 && failed_ == 0
                ? " (keys that the dump has as deleted need an older one)"
                : "");
    }
    const std::uint64_t away = count_of(Loaded::kept_away);
    return (dry_run_ ? fmt::format("{} of {} records would change something", changed, merged_)
                     : fmt::format("{} records merged, {} changed something, {} failed", merged_,
                                   changed, failed_)) +
           (away == 0 ? ""
                      : fmt::format(
                            ", {} kept away by newer deletes (--restore deleted brings them back)",
                            away));
}

int LoadTool::summarise(const ChainInput& input) const {
    const std::uint64_t changed = count_of(Loaded::changed);
    const auto missing = selection_.missing();
    const auto& tail = input.tail();
    const bool whole = tail && tail->complete();
    const std::chrono::duration<double> seconds = std::chrono::steady_clock::now() - begun_;
    if (common_.json()) {
        nlohmann::ordered_json object = {{"schema", common_.reporter().schema()},
                                         {"records", input.records()},
                                         {"root", input.root()},
                                         {"merged", dry_run_ ? 0 : merged_},
                                         {dry_run_ ? "would_change" : "changed", changed},
                                         {"failed", failed_},
                                         {"passed_over", passed_},
                                         {"dump_complete", whole},
                                         {"seconds", seconds.count()},
                                         {"kept_away", count_of(Loaded::kept_away)},
                                         {"kept_newer", count_of(Loaded::kept)},
                                         {"keys_not_in_dump", missing.size()},
                                         {"rules_missing", rules_json(missing_rules_)}};
        put_head(object, input.head());
        // With --dry-run the keys are on standard output.
        const std::string line = dumped(object) + "\n";
        dry_run_ ? write_note(line) : static_cast<void>(write_out(line));
    } else {
        if (verify_) {
            write_note(head_text(input.head()));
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
        common_.reporter().remark(text);
    }
    if (failed_ > 0 || !whole || !missing.empty()) {
        return exits::partial;
    }
    return dry_run_ && changed > 0 ? exits::no : exits::done;
}

/// Says how much was loaded before the load ended early.
std::string LoadTool::how_far() const {
    if (dry_run_) {
        return "";
    }
    if (done_ == 0) {
        return may_have_changed_ ? "some records may be loaded" : "nothing was loaded";
    }
    return fmt::format("{} records are loaded{}", passed_ + merged_ + failed_,
                       resume_.empty() ? "" : "; run the command again to continue");
}

int LoadTool::run_directory() const {
    if (!operands_.empty()) {
        return common_.reporter().usage(
            Error{Code::bad_request, "--from-dir and a dump exclude each other"});
    }
    const auto prefix = prefix_from_text(common_, selected_.prefix.value_or(""));
    if (!prefix) {
        return common_.reporter().error(prefix.error());
    }
    return load_directory(common_, {.directory = from_directory_,
                                    .prefix = *prefix,
                                    .w = w_,
                                    .max_rate = max_rate_,
                                    .dry_run = dry_run_});
}

Result<void> LoadTool::check_options() const {
    const auto names = sources();
    const bool reads_stdin = std::ranges::count(names, "-") > 0;
    if (reads_stdin && ::isatty(STDIN_FILENO) == 1) {
        return fail(Code::bad_request, "name a dump, or pipe one to standard input");
    }
    if (reads_stdin && (names.size() > 1 || selected_.keys_from == "-")) {
        return fail(Code::bad_request,
                    "standard input can only be read alone; name the dump's file");
    }
    return {};
}

/// An incremental dump without its full one needs a cluster that has loaded the dumps before it.
Result<void> LoadTool::check_chain(Client& client, const RingView& ring,
                                   const DumpHead& oldest) const {
    const std::string name = operands_.size() == 1 ? operands_[0].text : "the oldest dump";
    if (restore_ != Restore::none) {
        return missing_link(name, *oldest.since,
                            "--restore needs the whole chain; name all its dumps");
    }
    for (const DumpRecord& witness : oldest.since->witnesses) {
        // The versions of a consistent key get new dots when they are loaded.
        if (ring.is_consistent(witness.key)) {
            continue;
        }
        const auto held = client.state(witness.key);
        if (!held && held.error().code != Code::lost) {
            return std::unexpected(held.error());
        }
        if (!has_loaded(held.value_or(KeyState{}), witness.state)) {
            return missing_link(name, *oldest.since,
                                "this cluster lacks some of that; name all dumps of the chain");
        }
    }
    return {};
}

Result<void> LoadTool::prepare(Client& client, CommonOptions::Operator& with,
                               const ChainInput& input) {
    if (w_ > with.ring.copies) {
        return fail(
            Code::bad_request,
            fmt::format(
                "-w is {0}, but this cluster keeps {1} copies of a key (N); choose at most {1}", w_,
                with.ring.copies));
    }
    const DumpHead& head = input.head();
    const bool is_whole = !input.oldest_head().is_incremental();
    if (auto linked =
            is_whole ? Result<void>() : check_chain(client, with.ring, input.oldest_head());
        !linked) {
        return linked;
    }
    // Its own cluster gets from a chain what a full dump would have, without made-up deletes.
    takes_sources_ = is_whole && head.cluster_id == with.ring.cluster_id;
    const bool is_plain = !dry_run_ && !selected_.to_prefix;
    DumpHead selected = head;
    selected.prefix = std::max(head.prefix, selection_.prefix());
    auto missing =
        adopt_settings(common_, with, selected,
                       is_plain || rules_ == RuleChoice::apply ? rules_ : RuleChoice::skip);
    if (!missing) {
        return fail(missing.error().code,
                    "the rules of the dump cannot be set: " + missing.error().message +
                        "; --rules skip does without them");
    }
    missing_rules_ = std::move(*missing);
    loader_.emplace(client, with.ring, head, RecordLoader::Settings{restore_, dry_run_, w_});
    return {};
}

int LoadTool::run_dump(ChainInput& input, ResumeNote& note) {
    const Reporter reporter = common_.reporter();
    auto with = common_.open_with_ring();
    if (!with) {
        return reporter.error(with.error());
    }
    auto client = common_.open_client();
    if (!client) {
        return reporter.error(client.error());
    }
    if (const auto prepared = prepare(*client, *with, input); !prepared) {
        return reporter.error(prepared.error(), {}, how_far());
    }
    begun_ = std::chrono::steady_clock::now();
    limit_ = RateLimit(max_rate_);
    const auto loaded = load(*client, input, note);
    const std::string further = how_far();
    if (!loaded) {
        return reporter.error(loaded.error(), {}, further);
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
        return reporter.error(Error{Code::bad_request, "the progress file " + resume_ +
                                                           " belongs to another, longer dump"});
    }
    if (const auto forgotten = note.forget(); !forgotten) {
        return reporter.error(forgotten.error());
    }
    return summarise(input);
}

int LoadTool::run() {
    const Reporter reporter = common_.reporter();
    if (!from_directory_.empty()) {
        return run_directory();
    }
    if (const auto good = check_options(); !good) {
        return reporter.usage(good.error());
    }
    // The dots of one key mean nothing for another, so they cannot be merged into it.
    if (selected_.to_prefix && restore_ == Restore::none) {
        restore_ = Restore::deleted;
    }
    catch_interrupt();
    auto note = ResumeNote::open(resume_);
    auto selection = Selection::from(common_, selected_);
    if (!note || !selection) {
        return reporter.error(note ? selection.error() : note.error());
    }
    selection_ = std::move(*selection);
    auto input = ChainInput::open(sources());
    const auto verified = !input    ? std::unexpected(input.error())
                          : verify_ ? input->verify(progress_)
                                    : verify_first(*input);
    progress_.clear();
    if (interrupted()) {
        return reporter.partial(verify_ ? "interrupted" : "interrupted; nothing was loaded");
    }
    if (!verified) {
        return reporter.error(verified.error(), {}, verify_ ? "" : "nothing was loaded");
    }
    return verify_ ? summarise(*input) : run_dump(*input, *note);
}

}  // namespace

int load_main(int count, char** words) {
    LoadTool tool;
    return run_tool(tool.spec(), count, words);
}

}  // namespace dynamo::cli
