// dyn-repair: repairs replicas on request, and monitors how they repair themselves.
#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <numeric>
#include <set>
#include <string>
#include <vector>

#include "cli/common/bulk/losses.h"
#include "cli/common/cluster/pace.h"
#include "cli/common/cluster/pairs.h"
#include "cli/common/io/interrupt.h"
#include "cli/common/io/progress.h"
#include "cli/common/io/terminal.h"
#include "cli/common/kv/ambiguous_line.h"
#include "cli/common/kv/key_list.h"
#include "cli/common/kv/list_audit.h"
#include "cli/common/lists/lines.h"
#include "cli/common/tool/only_seed.h"
#include "cli/common/tool/options.h"
#include "cli/common/tool/spec.h"
#include "cli/repair/gc.h"
#include "cli/repair/jobs.h"
#include "cli/repair/key_run.h"
#include "cli/repair/lost.h"
#include "cli/repair/restraint.h"
#include "cli/repair/salvage.h"
#include "cli/repair/scopes.h"
#include "cli/repair/scrub.h"
#include "cli/repair/upkeep.h"
#include "libdynamo/text/phrases.h"

namespace dynamo::cli {
namespace {

constexpr std::size_t keys_at_once = 1024;

class RepairTool {
  public:
    Spec spec();

  private:
    void build(App& app);
    int run();
    [[nodiscard]] int conclude(int exit) const;
    [[nodiscard]] Result<void> repair_scopes(KeyRun& keys, const RingView& ring,
                                             const RepairScopes& scopes);
    [[nodiscard]] Result<void> repair_list(KeyRun& run, const RingView& ring,
                                           const std::string& source);
    [[nodiscard]] Result<void> repair_keys(KeyRun& keys, const RingView& ring,
                                           std::vector<std::string> some);
    [[nodiscard]] KeyJob key_job() const;
    void tell(const std::string& key);
    void tell_failed(const std::string& about, const Error& error);
    void tell_absent(const KeyRun& run, const RingView& ring, const std::set<std::string>& absent,
                     const std::vector<std::string>& keys);
    [[nodiscard]] int finish(const KeyRun& keys);

    CommonOptions common_{"dyn-repair"};
    std::vector<std::string> scopes_;
    std::vector<std::string> keys_from_;
    bool dry_run_ = false;
    Restraint restraint_;
    Upkeep upkeep_{common_};
    Throttle throttle_{common_};
    Scrub scrub_{common_};
    Lost lost_{common_};
    SalvageCommand salvage_{common_};
    Gc gc_{common_};
    Jobs jobs_{common_};

    Progress progress_{"keys"};
    std::uint64_t failed_ = 0;
};

Spec RepairTool::spec() {
    return {
        .name = "dyn-repair",
        .brief = "repair replicas now, and monitor how they repair themselves",
        .about =
            "Replicas compare and repair themselves continuously: status shows how up to date that "
            "is, and throttle limits its rate. run repairs all keys or some of them now. For whole "
            "partitions that is a job, which the nodes finish on their own, even after restarts; "
            "list, show, wait, pause, resume and cancel manage jobs. Comparing equal replicas "
            "costs next to nothing. scrub finds damage on disks; lost lists the partitions that "
            "have lost data; salvage saves the records of a stopped node; gc removes tombstones.",
        .build = [this](App& app) { build(app); },
        .common = {"run", "list", "status", "hints", "throttle", "scrub", "lost", "salvage", "gc",
                   "run --scope", "run --dry-run", "run --detach", "run --max-rate",
                   "run --pause-if"},
        .examples = {{"dyn-repair run", "Repair all differences between replicas."},
                     {"dyn-repair status || mail -s 'replicas are late' operator < /dev/null",
                      "Send a mail from cron when comparisons are late."},
                     {"dyn-repair run --scope node=n2 --max-rate 500",
                      "Repair what n2 owns, at most 500 keys per second."},
                     {"dyn-repair wait $(dyn-repair run --detach)",
                      "Start a repair, and wait for it separately."},
                     {"dyn-repair run --scope prefix=cart: --dry-run",
                      "Print what would be repaired."},
                     {"dyn-merkle-diff n1 n3 --keys -0 | dyn-repair run --keys-from - -0",
                      "Repair the keys in which two nodes differ."},
                     {"dyn-repair scrub --window 22:00-06:00 --pause-if 'p99>50ms'",
                      "Verify all stored data at night, while requests are fast."},
                     {"dyn-repair lost", "List the partitions that have lost data."},
                     {"dyn-repair salvage /var/lib/dynamo -o saved.dump",
                      "Save what is left on a damaged disk, for dyn-load."},
                     {"dyn-repair gc --dry-run", "Show why tombstones still exist."},
                     {"dyn-repair hints flush --wait 5m",
                      "Deliver all hints, before a node is removed."},
                     {"dyn-repair throttle 4MiB", "Limit the rate of background work."}},
        .exits = with_failures(
            {{exits::done, "replicas are equal, comparisons are in time, or the command is done"},
             {exits::no,
              "run --dry-run: keys differ; run and wait: the job was cancelled; pause, resume and "
              "cancel: the job has ended; status: comparisons or scrubs are late, or copies are "
              "being rebuilt; scrub: damage was found; status, scrub and lost: a partition is "
              "lost; rebuild-tree --check: a tree was wrong; hints flush: some hints are left; gc: "
              "records from before its start are kept, even if a node did not answer"},
             {exits::refused, "refused by a safety rule; lost accept needs --yes"},
             {exits::partial,
              "some keys could not be repaired or salvaged, some nodes did not answer, or the "
              "command was interrupted; run: a partition is lost"}}),
    };
}

void RepairTool::build(App& app) {
    App& run_verb = app.verb("run", "repair the differences between replicas");
    run_verb.option({.letter = "",
                     .name = "--scope",
                     .help = "what to repair: all (the default), node=NAME, partition=N, "
                             "range=N..M of partitions, prefix=P or key=K",
                     .value = "SCOPE"},
                    scopes_);
    run_verb
        .option({.letter = "",
                 .name = "--keys-from",
                 .help = "repair the keys of a list: - for standard input, or @FILE",
                 .value = "SOURCE"},
                keys_from_)
        .excludes = {"--scope"};
    run_verb.flag({.letter = "",
                   .name = "--dry-run",
                   .help = "print what would be repaired, and change nothing"},
                  dry_run_);
    jobs_.declare_detach(run_verb);
    restraint_.declare(run_verb, "most keys to repair");
    common_.declare(run_verb, {.formats = {}, .keys = true, .lists = true, .network = false});
    run_verb.modes().define("a --scope of keys", [this] {
        return std::ranges::any_of(scopes_, [](const std::string& scope) {
            return scope.starts_with("key=") || scope.starts_with("prefix=");
        });
    });
    run_verb.modes().not_with({"--dry-run", "--keys-from"}, Elsewhere::refused, {"--detach"});
    run_verb.modes().only_with({"--keys-from", "--dry-run"}, Elsewhere::warned, {"-0"});
    run_verb.modes().only_with({"--keys-from", "--dry-run", "a --scope of keys"}, Elsewhere::warned,
                               {"--key-encoding"});
    run_verb.action([this] { return conclude(run()); });
    jobs_.build(app);
    upkeep_.build(app);
    throttle_.build(app);
    scrub_.build(app);
    lost_.build(app);
    salvage_.build(app);
    gc_.build(app);
    common_.declare(app, {.formats = {"human", "json", "ndjson", "tsv"}});
    app.modes().not_with({"run", "wait", "pause", "resume", "cancel", "scrub", "salvage"},
                         Elsewhere::warned, {"--format tsv"});
    app.modes().not_with({"salvage"}, Elsewhere::warned, network_options());
    explain_only_seed(app, common_);
}

void RepairTool::tell(const std::string& key) {
    if (!dry_run_) {
        return;
    }
    std::string line = key_line(common_, key);
    if (common_.json()) {
        nlohmann::ordered_json object;
        put_bytes(object, "key", key);
        line = dumped(object) + "\n";
    }
    progress_.clear();
    static_cast<void>(write_data(line));
}

void RepairTool::tell_failed(const std::string& about, const Error& error) {
    ++failed_;
    progress_.clear();
    static_cast<void>(common_.reporter().error(error, about));
}

/// Reports owners that were not compared: for each key of a list, or once.
void RepairTool::tell_absent(const KeyRun& run, const RingView& ring,
                             const std::set<std::string>& absent,
                             const std::vector<std::string>& keys) {
    if (keys.empty()) {
        for (const std::string& id : absent) {
            tell_failed({}, run.why_absent(id));
        }
    }
    for (const std::string& key : keys) {
        const auto& owners = ring.owners.at(ring.partition_of(key));
        const auto owner = std::ranges::find_if(
            owners, [&](unsigned at) { return absent.contains(ring.nodes[at].id); });
        if (owner != owners.end()) {
            tell_failed(common_.key_text(key), run.why_absent(ring.nodes[*owner].id));
        }
    }
}

KeyJob RepairTool::key_job() const {
    KeyJob job;
    job.dry_run = dry_run_;
    job.terms = restraint_.terms();
    return job;
}

Result<void> RepairTool::repair_keys(KeyRun& keys, const RingView& ring,
                                     std::vector<std::string> some) {
    if (some.empty()) {
        return {};
    }
    std::set<unsigned> partitions;
    for (const std::string& key : some) {
        partitions.insert(ring.partition_of(key));
    }
    KeyJob job = key_job();
    job.partitions.assign(partitions.begin(), partitions.end());
    job.keys = std::move(some);
    const auto absent = keys.run(job, progress_);
    if (!absent) {
        return std::unexpected(absent.error());
    }
    tell_absent(keys, ring, *absent, job.keys);
    return {};
}

Result<void> RepairTool::repair_list(KeyRun& run, const RingView& ring, const std::string& source) {
    auto reader = LineReader::open(source, common_.separator(), max_key_line, ListKind::keys);
    if (!reader) {
        return std::unexpected(reader.error());
    }
    std::vector<std::string> keys;
    ListAudit audit(common_.nul());
    while (!reader->at_end() && !interrupted()) {
        const auto line = reader->next();
        if (!line) {
            if (auto done = repair_keys(run, ring, std::exchange(keys, {})); !done) {
                return done;
            }
            if (const auto filled = reader->fill(std::chrono::milliseconds(200)); !filled) {
                return filled;
            }
            continue;
        }
        audit.note(*line);
        auto key = listed_key(common_, *line);
        if (!key) {
            ++failed_;
            static_cast<void>(
                common_.reporter().error(key.error(), fmt::format("line {}", line->number)));
            continue;
        }
        // A repair changes no value, so it need not ask which of the two keys exists.
        if (const auto ambiguous = AmbiguousLine::from(common_, *line)) {
            key = ambiguous->choose(false, false);
        }
        keys.push_back(std::move(*key));
        if (keys.size() < keys_at_once) {
            continue;
        }
        if (auto done = repair_keys(run, ring, std::exchange(keys, {})); !done) {
            return done;
        }
    }
    audit.conclude(common_.reporter());
    return repair_keys(run, ring, std::move(keys));
}

Result<void> RepairTool::repair_scopes(KeyRun& keys, const RingView& ring,
                                       const RepairScopes& scopes) {
    std::vector<KeyJob> jobs;
    if (!scopes.partitions.empty()) {
        jobs.push_back(key_job());
        jobs.back().partitions.assign(scopes.partitions.begin(), scopes.partitions.end());
    }
    for (const std::string& prefix : scopes.prefixes) {
        KeyJob& job = jobs.emplace_back(key_job());
        job.prefix = prefix;
        job.partitions.resize(ring.partitions);
        std::iota(job.partitions.begin(), job.partitions.end(), 0U);
    }
    for (const KeyJob& job : jobs) {
        const auto absent = keys.run(job, progress_);
        if (!absent) {
            return std::unexpected(absent.error());
        }
        tell_absent(keys, ring, *absent, {});
    }
    return repair_keys(keys, ring, scopes.keys);
}

int RepairTool::finish(const KeyRun& keys) {
    progress_.clear();
    const std::uint64_t different = keys.different();
    if (common_.json()) {
        const nlohmann::ordered_json object = {{"schema", common_.reporter().schema()},
                                               {"different", different},
                                               {"failed", failed_},
                                               {"octets", keys.octets()},
                                               {"dry_run", dry_run_}};
        static_cast<void>(write_out(dumped(object) + "\n"));
    } else if (dry_run_) {
        std::string text = fmt::format("{} {} to repair, {} to send", different,
                                       different == 1 ? "key" : "keys", bytes_text(keys.octets()));
        if (const unsigned rate = restraint_.rate(); rate > 0) {
            text += fmt::format(", {} at {} per second",
                                age_text(static_cast<std::int64_t>(different * 1000 / rate)), rate);
        }
        common_.reporter().remark(interrupted() ? "interrupted; so far " + text : text);
    } else {
        common_.reporter().remark(fmt::format("{} repaired, {} failed", different, failed_));
    }
    if (failed_ > 0 || interrupted()) {
        return exits::partial;
    }
    return dry_run_ && different > 0 ? exits::no : exits::done;
}

int RepairTool::conclude(int exit) const {
    return exit == exits::done && !jobs_.detached() ? check_losses(common_, exit) : exit;
}

void warn_of_full_disks(const CommonOptions& common, const RingView& ring) {
    auto admin = common.open_prompt_admin();
    if (!admin) {
        return;
    }
    const auto statuses = admin->statuses_at(addresses_of(ring));
    for (std::size_t at = 0; at < statuses.size(); ++at) {
        if (statuses[at] && statuses[at]->writes_refused) {
            common.reporter().warn("the disk of " + ring.nodes[at].name +
                                   " is full, so its share of the job waits; make room there");
        }
    }
}

int RepairTool::run() {
    const Reporter reporter = common_.reporter();
    auto with = common_.open_with_ring();
    if (!with) {
        return reporter.error(with.error());
    }
    catch_interrupt();
    const RingView& ring = with->ring;
    if (scopes_.empty() && keys_from_.empty()) {
        scopes_ = {"all"};
    }
    const auto scopes = read_scopes(common_, ring, scopes_);
    if (!scopes) {
        return reporter.error(scopes.error());
    }
    if (!scopes->partitions.empty() || !scopes->prefixes.empty()) {
        warn_of_pause(common_, ring);
    }
    const bool by_key = !keys_from_.empty() || !scopes->keys.empty() || !scopes->prefixes.empty();
    if (!by_key && !dry_run_) {
        warn_of_full_disks(common_, ring);
        constexpr std::size_t max_scope_bytes = 256;
        return jobs_.run(with->admin, ring, {scopes->partitions.begin(), scopes->partitions.end()},
                         join_texts(scopes_, " ").substr(0, max_scope_bytes), restraint_);
    }
    if (jobs_.detached()) {
        return reporter.usage(Error{Code::bad_request,
                                    "--detach works for whole partitions only; the nodes forget a "
                                    "job about keys when this command ends"});
    }
    auto client = common_.open_client();
    if (!client) {
        return reporter.error(client.error());
    }
    KeyRun keys(
        *client, with->admin, ring, [this](const std::string& key) { tell(key); },
        [this](const std::string& key, const Error& error) {
            tell_failed(common_.key_text(key), error);
        });
    auto done = repair_scopes(keys, ring, *scopes);
    for (const std::string& source : keys_from_) {
        done = done ? repair_list(keys, ring, source) : done;
    }
    if (!done) {
        progress_.clear();
        return reporter.error(done.error());
    }
    return finish(keys);
}

}  // namespace

int repair_main(int count, char** words) {
    RepairTool tool;
    return run_tool(tool.spec(), count, words);
}

}  // namespace dynamo::cli
