// dyn-load: merges a dump into a cluster without replacing newer data.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cli/common/bulk/rate_limit.h"
#include "cli/common/dumps/input.h"
#include "cli/common/dumps/resume.h"
#include "cli/common/dumps/window.h"
#include "cli/common/io/interrupt.h"
#include "cli/common/io/terminal.h"
#include "cli/common/kv/key_list.h"
#include "cli/common/tool/options.h"
#include "cli/common/tool/spec.h"
#include "cli/load/from_directory.h"
#include "dynamo/state.h"

namespace dynamo::cli {
namespace {

/// Whether the error concerns only this record, so that other records can still be loaded.
bool is_of_the_record(Code code) {
    return code == Code::bad_request || code == Code::too_large || code == Code::object_full ||
           code == Code::refused;
}

class LoadTool {
  public:
    Spec spec();

  private:
    void build(App& app);
    int run();
    [[nodiscard]] std::string source() const { return operands_.empty() ? "-" : operands_[0].text; }
    [[nodiscard]] int run_directory() const;
    [[nodiscard]] Result<void> verify_first(const DumpInput& input);
    [[nodiscard]] Result<void> load(Client& client, DumpInput& input, ResumeNote& note);
    [[nodiscard]] Result<void> pump(Client& client, DumpInput& input, ResumeNote& note);
    [[nodiscard]] Result<void> begin(Client& client, DumpRecord record, std::string root,
                                     const ResumeNote& note);
    [[nodiscard]] Result<void> take_answers(ResumeNote& note);
    [[nodiscard]] Result<void> end(const Result<bool>& answer, const std::string& key,
                                   std::uint64_t number);
    [[nodiscard]] Result<void> drain(Client& client, ResumeNote& note);
    [[nodiscard]] std::chrono::milliseconds time_to_next() const;
    [[nodiscard]] std::string how_far() const;
    [[nodiscard]] int summarise(const DumpInput& input) const;

    CommonOptions common_{"dyn-load"};
    std::vector<Operand> operands_;
    unsigned w_ = 0;
    bool dry_run_ = false;
    bool verify_ = false;
    unsigned max_rate_ = 0;
    std::string resume_;
    std::string from_directory_;
    std::optional<std::string> prefix_;

    Window<Merged> merging_;
    Window<KeyState> reading_;  ///< with --dry-run
    Progress progress_;
    std::chrono::steady_clock::time_point begun_ = std::chrono::steady_clock::now();
    RateLimit limit_;
    std::uint64_t passed_ = 0;  ///< loaded by an earlier run
    std::uint64_t merged_ = 0;
    std::uint64_t changed_ = 0;
    std::uint64_t failed_ = 0;
    std::uint64_t done_ = 0;         ///< all records up to this one are finished
    std::string done_root_;          ///< root hash after record `done_`
    std::deque<std::string> roots_;  ///< root hash after each record that is not finished
    std::optional<Error> stopped_;   ///< the error that ended the load
    std::string stopped_key_;
};

Spec LoadTool::spec() {
    return {
        .name = "dyn-load",
        .brief = "merge a dump into the cluster",
        .about =
            "Each record is merged into its key: newer data stays, siblings stay siblings, deleted "
            "keys stay deleted, and loading a dump twice changes nothing. The cluster need not be "
            "the one that was dumped. A damaged or truncated dump is refused with the number of "
            "the first bad record; a file is checked completely before anything is loaded.",
        .build = [this](App& app) { build(app); },
        .examples = {{"dyn-load monday.dump", "Restore a backup."},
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
              "some records were refused, the dump itself lacks some, or the load was interrupted"},
             {exits::server, "the dump is damaged or truncated, or a node's storage failed"}}),
    };
}

void LoadTool::build(App& app) {
    app.operands({.name = "FILE",
                  .help = "a dump that dyn-dump wrote; default: -, standard input",
                  .least = 0,
                  .most = 1},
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
              .help = "check the dump without contacting a cluster"},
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
    app.option({.letter = "",
                .name = "--prefix",
                .help = "with --from-dir: beginning of the keys, such as site/; default: none",
                .value = "PREFIX"},
               prefix_);
    common_.declare(app, {.formats = {"human", "json"},
                          .format_help = "how to print the summary",
                          .keys = true,
                          .lists = true});
    app.action([this] { return run(); });
}

/// Checks a file completely before anything is loaded; a pipe cannot be read twice.
Result<void> LoadTool::verify_first(const DumpInput& input) {
    if (source() == "-" || !input.source().bytes_total()) {
        return {};
    }
    auto same = DumpInput::open(source());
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
Result<void> LoadTool::begin(Client& client, DumpRecord record, std::string root,
                             const ResumeNote& note) {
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
    limit_.count(1);
    roots_.push_back(std::move(root));
    if (dry_run_) {
        auto take = reading_.open({record.number, record.key, std::move(record.state), {}});
        client.state_async(
            std::move(record.key), 0, [take = std::move(take)](Result<KeyState> state) {
                // The cluster holds nothing of a lost key.
                take(!state && state.error().code == Code::lost ? KeyState{} : std::move(state));
            });
    } else {
        auto take = merging_.open({record.number, record.key, {}, {}});
        client.merge_async(std::move(record.key), std::move(record.state), w_, std::move(take));
    }
    return {};
}

/// Starts records as long as there is room, and waits briefly for answers.
Result<void> LoadTool::pump(Client& client, DumpInput& input, ResumeNote& note) {
    using std::chrono::milliseconds;
    const auto full = [this] { return !merging_.has_room() || !reading_.has_room(); };
    const auto idle = [this] { return merging_.empty() && reading_.empty(); };
    auto pause = milliseconds(1);
    while (!full()) {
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
        if (const auto begun = begin(client, std::move(**record), input.root(), note); !begun) {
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
Result<void> LoadTool::end(const Result<bool>& answer, const std::string& key,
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
        changed_ += *answer ? 1 : 0;
        if (dry_run_ && *answer && !write_data(key_line(common_, key))) {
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
    const auto take_one = [&](auto& window, const auto& changes) {
        auto slot = window.take();
        if (slot && !stopped_) {
            const auto answer = !*slot->answer
                                    ? Result<bool>(std::unexpected(slot->answer->error()))
                                    : changes(*slot);
            if (const auto ended = end(answer, slot->key, slot->number); !ended) {
                stopped_ = ended.error();
                stopped_key_ = slot->key;
            }
        }
        if (slot) {
            roots_.pop_front();
        }
        return slot.has_value();
    };
    while (take_one(merging_,
                    [](const auto& slot) { return Result<bool>((**slot.answer).changed); }) ||
           take_one(reading_,
                    [](const auto& slot) { return would_change(**slot.answer, slot.given); })) {
    }
    return note.note(done_, done_root_, false);
}

Result<void> LoadTool::drain(Client& client, ResumeNote& note) {
    Result<void> taken = take_answers(note);
    while (taken && !(merging_.empty() && reading_.empty())) {
        client.poll(std::chrono::milliseconds(50));
        taken = take_answers(note);
    }
    return taken ? note.note(done_, done_root_, true) : taken;
}

Result<void> LoadTool::load(Client& client, DumpInput& input, ResumeNote& note) {
    Result<void> went;
    while (went && !stopped_ && !interrupted() && !input.at_end()) {
        went = pump(client, input, note);
        progress_.show(done_, failed_, input.source().share_read());
    }
    // Wait for requests in flight, even if the rest of the dump is damaged.
    const auto drained = drain(client, note);
    progress_.clear();
    return went ? drained : went;
}

int LoadTool::summarise(const DumpInput& input) const {
    const auto& tail = input.tail();
    const bool whole = tail && tail->complete();
    const std::chrono::duration<double> seconds = std::chrono::steady_clock::now() - begun_;
    if (common_.json()) {
        nlohmann::ordered_json object = {{"schema", common_.reporter().schema()},
                                         {"records", input.records()},
                                         {"root", input.root()},
                                         {"merged", dry_run_ ? 0 : merged_},
                                         {dry_run_ ? "would_change" : "changed", changed_},
                                         {"failed", failed_},
                                         {"passed_over", passed_},
                                         {"dump_complete", whole},
                                         {"seconds", seconds.count()}};
        // With --dry-run the keys are on standard output.
        const std::string line = dumped(object) + "\n";
        dry_run_ ? write_note(line) : static_cast<void>(write_out(line));
    } else {
        std::string text =
            verify_    ? fmt::format("{} records, root {}: sound", input.records(),
                                     input.root().substr(0, 16))
            : dry_run_ ? fmt::format("{} of {} records would change something", changed_, merged_)
                       : fmt::format("{} records merged, {} changed something, {} failed", merged_,
                                     changed_, failed_);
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
    if (failed_ > 0 || !whole) {
        return exits::partial;
    }
    return dry_run_ && changed_ > 0 ? exits::no : exits::done;
}

/// Says how much was loaded before the load ended early.
std::string LoadTool::how_far() const {
    if (dry_run_) {
        return "";
    }
    if (done_ == 0) {
        return "nothing was loaded";
    }
    return fmt::format("{} records are loaded{}", done_,
                       resume_.empty() ? "" : "; run the command again to continue");
}

int LoadTool::run_directory() const {
    if (!operands_.empty()) {
        return common_.reporter().usage(
            Error{Code::bad_request, "--from-dir and a dump exclude each other"});
    }
    const auto prefix = prefix_from_text(common_, prefix_.value_or(""));
    if (!prefix) {
        return common_.reporter().error(prefix.error());
    }
    return load_directory(common_, {.directory = from_directory_,
                                    .prefix = *prefix,
                                    .w = w_,
                                    .max_rate = max_rate_,
                                    .dry_run = dry_run_});
}

int LoadTool::run() {
    const Reporter reporter = common_.reporter();
    if (!from_directory_.empty()) {
        return run_directory();
    }
    if (prefix_) {
        return reporter.usage(Error{Code::bad_request, "--prefix goes with --from-dir"});
    }
    if (source() == "-" && ::isatty(STDIN_FILENO) == 1) {
        return reporter.usage(
            Error{Code::bad_request, "name a dump, or pipe one to standard input"});
    }
    catch_interrupt();
    auto note = ResumeNote::open(resume_);
    if (!note) {
        return reporter.error(note.error());
    }
    auto input = DumpInput::open(source());
    if (!input) {
        return reporter.error(input.error());
    }
    if (verify_) {
        const auto verified = input->verify(progress_);
        progress_.clear();
        return verified ? summarise(*input) : reporter.error(verified.error());
    }
    const auto verified = verify_first(*input);
    progress_.clear();
    if (!verified) {
        return reporter.error(verified.error(), {}, "nothing was loaded");
    }
    begun_ = std::chrono::steady_clock::now();
    limit_ = RateLimit(max_rate_);
    const auto with = common_.open_with_ring();
    if (!with) {
        return reporter.error(with.error());
    }
    if (w_ > with->ring.copies) {
        return reporter.error(Error{
            Code::bad_request,
            fmt::format(
                "-w is {0}, but this cluster keeps {1} copies of a key (N); choose at most {1}", w_,
                with->ring.copies)});
    }
    auto client = common_.open_client();
    if (!client) {
        return reporter.error(client.error());
    }
    const auto loaded = load(*client, *input, *note);
    const std::string further = how_far();
    if (!loaded) {
        return reporter.error(loaded.error(), {}, further);
    }
    if (stopped_) {
        return reporter.error(*stopped_, common_.key_text(stopped_key_), further);
    }
    if (interrupted()) {
        return reporter.partial("interrupted" + (further.empty() ? "" : "; " + further));
    }
    if (note->done() > input->records()) {
        return reporter.error(Error{Code::bad_request, "the progress file " + resume_ +
                                                           " belongs to another, longer dump"});
    }
    if (const auto forgotten = note->forget(); !forgotten) {
        return reporter.error(forgotten.error());
    }
    return summarise(*input);
}

}  // namespace

int load_main(int count, char** words) {
    LoadTool tool;
    return run_tool(tool.spec(), count, words);
}

}  // namespace dynamo::cli
