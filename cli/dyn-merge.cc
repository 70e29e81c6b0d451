// dyn-merge: merges the siblings of a key with a command (paper section 4.4: the client merges).
#include <fmt/format.h>

#include <functional>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/bulk/batch.h"
#include "cli/common/bulk/write_options.h"
#include "cli/common/io/filter.h"
#include "cli/common/kv/key_io.h"
#include "cli/common/kv/key_list.h"
#include "cli/common/kv/siblings_advice.h"
#include "cli/common/tool/options.h"
#include "cli/common/tool/spec.h"
#include "libdynamo/recipes/blocking_io.h"
#include "libdynamo/recipes/merge_siblings.h"

namespace dynamo::cli {
namespace {

using recipes::MergeOutcome;
using Resolved = recipes::MergeSettings::Resolved;

Outcome outcome_of(const CommonOptions& common, const std::string& key,
                   const MergeOutcome& merged) {
    if (merged.error) {
        return failed_item({}, key, *merged.error);
    }
    if (merged.values_after <= 1) {
        return {.absent = merged.values_before == 0};
    }
    return failed_item({}, key,
                       {Code::conflict,
                        "merged, but the key has siblings again; run dyn-merge again" +
                            siblings_advice(common, key),
                        {},
                        Applied::yes});
}

class MergeTool {
  public:
    Spec spec();

  private:
    void build(App& app);
    int run();
    int run_batch();
    int merge(Client& client, const std::string& key);
    [[nodiscard]] Result<Resolved> resolve(const Values& values) const;
    [[nodiscard]] int report(const std::string& key, std::size_t siblings, std::size_t left) const;

    CommonOptions common_{"dyn-merge"};
    std::vector<Operand> operands_;
    std::string command_;
    unsigned r_ = 0;
    unsigned w_ = 0;
    bool allow_empty_ = false;
    std::optional<std::string> batch_;
    TableColumns columns_;
};

Spec MergeTool::spec() {
    return {
        .name = "dyn-merge",
        .brief = "merge the siblings of a key with a command",
        .about =
            "CMD is run by sh(1) with one file per sibling as arguments, or as \"$@\" if the "
            "command uses that itself. Its output becomes the value that replaces all siblings. If "
            "CMD fails or prints nothing, nothing is written. A write that arrives meanwhile "
            "survives as a sibling: the exit status is then 3, and another run merges it.",
        .build = [this](App& app) { build(app); },
        .common = {"--with", "--batch"},
        .examples = {{"dyn-merge cart:7 --with 'sort -u'", "Keep each line of any sibling once."},
                     {"dyn-merge cart:7 --with 'jq -s add'", "Merge JSON objects or arrays."},
                     {"dyn-merge note --with 'cat \"$1\"; :'",
                      "Keep only the first sibling, by its file name."},
                     {"dyn-keys --conflicts-only | dyn-merge --batch - --with 'sort -u'",
                      "Merge all conflicts."}},
        .exits = with_failures({{exits::done, "the key has one value, merged now or earlier"},
                                {exits::no, "the key has no value"},
                                {exits::usage, "usage error, or CMD failed; nothing was written"},
                                {exits::conflict, "merged, but new siblings have arrived"},
                                {exits::partial, "some keys of a batch were not merged"}}),
    };
}

void MergeTool::build(App& app) {
    app.operands({.name = "KEY", .help = "the key to merge", .least = 0, .most = 1, .keys = 1},
                 operands_);
    app.option({.letter = "",
                .name = "--with",
                .help = "command that merges the siblings; its output becomes the value",
                .value = "CMD"},
               command_);
    app.count({.letter = "-r",
               .name = "",
               .help = "replicas that must answer the read; default: the cluster's R",
               .value = "N"},
              r_);
    declare_w(app, w_);
    app.flag({.letter = "",
              .name = "--allow-empty",
              .help = "store the value even if CMD prints nothing"},
             allow_empty_);
    app.option({.letter = "",
                .name = "--batch",
                .help = "merge the keys of a list from stdin (-) or a file, one per line. Each key "
                        "that fails is printed as a JSON line",
                .value = "-|@FILE",
                .single = true},
               batch_);
    declare_columns(app, ListKind::keys, columns_);
    common_.declare(app, {.formats = {"human", "json", "ndjson", "tsv", "csv"},
                          .format_help = "how to print; tsv and csv are for the list of --batch",
                          .keys = true,
                          .lists = true,
                          .writes = true});
    app.modes().only_with({"--batch"}, Elsewhere::refused, {"--format tsv", "--format csv", "-0"});
    app.action([this] { return run(); });
}

int MergeTool::run() {
    const Reporter reporter = common_.reporter();
    if (command_.empty()) {
        return reporter.usage(Error{Code::bad_request, "--with CMD is missing"});
    }
    if (batch_) {
        return operands_.empty()
                   ? run_batch()
                   : reporter.usage(
                         Error{Code::bad_request, "a batch takes its keys from the list only"});
    }
    if (operands_.empty()) {
        return reporter.usage(Error{Code::bad_request, "KEY is missing"});
    }
    const auto key = common_.key_from_text(operands_[0].text);
    if (!key) {
        return reporter.error(key.error());
    }
    auto client = common_.open_client();
    if (!client) {
        return reporter.error(client.error());
    }
    return merge(*client, *key);
}

Result<Resolved> MergeTool::resolve(const Values& values) const {
    // In a batch, stdin may be the list of keys; keep the command from reading it.
    auto value = run_on_values(command_, bytes_of(values),
                               batch_ ? CommandInput::nothing : CommandInput::ours);
    if (!value) {
        return std::unexpected(value.error());
    }
    if (value->empty() && !allow_empty_) {
        return fail(Code::bad_request,
                    fmt::format("'{}' printed nothing (see --allow-empty)", command_));
    }
    return Resolved{std::move(*value)};
}

int MergeTool::merge(Client& client, const std::string& key) {
    const Reporter reporter = common_.reporter();
    std::string advice;
    std::size_t octets = 0;
    const auto run_command = [&](const Values& values) {
        auto resolved = resolve(values);
        advice = resolved ? "" : "nothing was written";
        octets = resolved ? resolved->value.size() : 0;
        return resolved;
    };
    recipes::BlockingIo io(client);
    const MergeOutcome merged =
        recipes::merge_siblings(io, key, {.resolve = run_command, .r = r_, .w = w_}).take();
    if (merged.error) {
        return reporter.error(
            *merged.error, key,
            merged.context ? "the merge itself succeeded; read the key again" : advice);
    }
    const std::size_t siblings = merged.values_before;
    const std::size_t left = merged.values_after;
    if (siblings == 0) {
        return reporter.no(fmt::format("{}: no such key", printable(key)));
    }
    if (left > 1) {
        static_cast<void>(report(key, siblings, left));
        return reporter.error(Error{Code::conflict,
                                    fmt::format("merged, but the key has {} siblings again", left),
                                    {},
                                    Applied::yes},
                              key, "run dyn-merge again" + siblings_advice(common_, key));
    }
    reporter.remark(siblings == 1 ? fmt::format("{}: one value, nothing to merge", printable(key))
                                  : fmt::format("{}: merged {} siblings into {} bytes",
                                                printable(key), siblings, octets));
    return report(key, siblings, left);
}

int MergeTool::run_batch() {
    // Only a few at a time: commands run one after the other, and values should be read shortly
    // before.
    Batch batch(common_, {.source = *batch_,
                          .in_flight = 16,
                          .verb = "merged",
                          .columns = columns_,
                          .quorums = {r_, w_}});
    return batch.run([&](Client& client, const Line& line, const Batch::Finish& finish) {
        const auto key = key_of(common_, line);
        if (!key) {
            finish(failed_item(line, "", key.error()));
            return;
        }
        batch.in_turn(*key, finish, [this, &client, key = *key](const Batch::Finish& done) {
            recipes::merge_siblings(
                client, key,
                {.resolve = std::bind_front(&MergeTool::resolve, this), .r = r_, .w = w_},
                [this, key, done](const MergeOutcome& merged) {
                    done(outcome_of(common_, key, merged));
                });
        });
    });
}

int MergeTool::report(const std::string& key, std::size_t siblings, std::size_t left) const {
    if (!common_.json()) {
        return exits::done;
    }
    nlohmann::ordered_json object = {{"schema", common_.reporter().schema()}};
    put_bytes(object, "key", key);
    object["siblings_before"] = siblings;
    object["siblings_after"] = left;
    return print(dumped(object) + "\n");
}

}  // namespace

int merge_main(int count, char** words) {
    MergeTool tool;
    return run_tool(tool.spec(), count, words);
}

}  // namespace dynamo::cli
