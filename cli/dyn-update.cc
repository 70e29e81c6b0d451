// dyn-update: changes a value with a command; concurrent updates wait for each other.
#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "cli/common/bulk/write_options.h"
#include "cli/common/io/filter.h"
#include "cli/common/io/terminal.h"
#include "cli/common/kv/key_io.h"
#include "cli/common/kv/ttl.h"
#include "cli/common/tool/options.h"
#include "cli/common/tool/spec.h"

namespace dynamo::cli {
namespace {

class UpdateTool {
  public:
    Spec spec();

  private:
    void build(App& app);
    int run();
    [[nodiscard]] Result<void> take_command();
    [[nodiscard]] Result<std::string> filtered(const std::optional<std::string>& value) const;
    [[nodiscard]] Result<std::string> resolved(const Values& siblings) const;
    [[nodiscard]] int print(const std::string& key, const Updated& updated) const;

    CommonOptions common_{"dyn-update"};
    std::vector<Operand> operands_;
    UpdateOptions settings_;
    std::vector<std::string> command_;    ///< empty: only the TTL changes
    std::optional<std::string> resolve_;  ///< "newest" or "cmd:CMD"
    bool allow_empty_ = false;
    bool print_ = false;
    bool persist_ = false;
};

Spec UpdateTool::spec() {
    return {
        .name = "dyn-update",
        .brief = "change a value with a command",
        .about =
            "CMD gets the value on its standard input, and its output becomes the new value. An "
            "absent key gives empty input. Updates of one key wait for each other, so that none is "
            "lost; CMD runs again if the value has changed meanwhile. If CMD fails or prints "
            "nothing, nothing is written.",
        .build = [this](App& app) { build(app); },
        .common = {"--resolve", "--ttl", "--persist", "--print", "--if-present"},
        .examples = {{"dyn-update visits -- awk '{n=$1} END {print n+1}'",
                      "Count, from any number of processes and machines."},
                     {"dyn-update note -- sed s/milk/tea/", "Edit a text."},
                     {"dyn-update --ttl 1h note", "Let a value expire in an hour."},
                     {"dyn-update --if-present --print note -- tr a-z A-Z",
                      "Change an existing value and print the new one."},
                     {"dyn-update --resolve 'cmd:sort -u' cart:7 -- sed '$a tea'",
                      "Add a line, and merge siblings if there are any."}},
        .exits = with_failures(
            {{exits::done, "the value was changed, and the key has no siblings"},
             {exits::no, "the key has no value (--if-present, or no CMD); CMD was not run"},
             {exits::usage, "usage error, or CMD failed; nothing was written"},
             {exits::conflict,
              "the key has siblings: either it had them before, and nothing was written; or "
              "another client wrote at the same time, and the new value is one of them"}}),
    };
}

void UpdateTool::build(App& app) {
    app.operands({.name = "KEY [-- CMD...]",
                  .help = "the key, and the command with its arguments, which is run without a "
                          "shell; without CMD, --ttl or --persist changes only the expiry",
                  .least = 1,
                  .most = 100'000,
                  .keys = 1,
                  .last_is_optional = true},
                 operands_);
    app.flag({.letter = "",
              .name = "--if-present",
              .help = "exit 1 without running CMD if the key has no value"},
             settings_.if_present);
    app.option({.letter = "",
                .name = "--resolve",
                .help = "of several siblings give CMD the newest, or the output of cmd:CMD, which "
                        "gets their files as arguments; the new value replaces them all",
                .value = "newest|cmd:CMD"},
               resolve_);
    app.option(
        {.letter = "",
         .name = "--retries",
         .help = "how often to start over because of siblings or a node that refuses; default: 5",
         .value = "N"},
        settings_.retries);
    app.option({.letter = "",
                .name = "--patience",
                .help = "how long to wait for an earlier update that does not end, for example "
                        "because its process was killed; default: 2s",
                .value = "TIME"},
               settings_.patience);
    declare_ttl(app, "; without this option the new value ends when the old one would have",
                settings_.ttl);
    app.flag({.letter = "", .name = "--persist", .help = "remove the expiry"}, persist_)
        .excludes = {"--ttl"};
    app.flag({.letter = "", .name = "--print", .help = "print the new value"}, print_);
    app.flag({.letter = "",
              .name = "--allow-empty",
              .help = "store the value even if CMD prints nothing"},
             allow_empty_);
    app.count({.letter = "-r",
               .name = "",
               .help = "replicas that must answer; default: the cluster's R",
               .value = "N"},
              settings_.r);
    declare_w(app, settings_.w);
    common_.declare(app, {.formats = {"human", "json", "ndjson"}, .keys = true, .writes = true});
    app.modes().define("CMD", [this] { return operands_.size() > 1; });
    app.modes().only_with({"CMD"}, Elsewhere::warned, {"--if-present", "--allow-empty"});
    app.action([this] { return run(); });
}

Result<void> UpdateTool::take_command() {
    // After `-- KEY` a second -- is one more operand.
    const bool again = operands_.size() > 1 && operands_[0].literal && operands_[1].text == "--";
    for (std::size_t at = again ? 2 : 1; at < operands_.size(); ++at) {
        if (!operands_[at].literal) {
            return fail(Code::bad_request,
                        fmt::format("'{}' stands before --; write dyn-update KEY -- CMD...",
                                    printable(operands_[at].text)));
        }
        command_.push_back(operands_[at].text);
    }
    if (persist_) {
        settings_.ttl.emplace(0);
    }
    if (command_.empty() && !settings_.ttl) {
        return fail(Code::bad_request, "CMD is missing; write dyn-update KEY -- CMD...");
    }
    if (resolve_ && *resolve_ != "newest" && !resolve_->starts_with("cmd:")) {
        return fail(Code::bad_request,
                    fmt::format("--resolve: write newest or cmd:CMD, not '{}'", *resolve_));
    }
    return {};
}

Result<std::string> UpdateTool::filtered(const std::optional<std::string>& value) const {
    auto result = run_filter(command_, value.value_or(""));
    if (result && result->empty() && !allow_empty_) {
        return fail(Code::bad_request,
                    fmt::format("'{}' printed nothing (see --allow-empty)", command_.front()));
    }
    return result;
}

Result<std::string> UpdateTool::resolved(const Values& siblings) const {
    if (*resolve_ == "newest") {
        return newest(siblings).value;
    }
    return run_on_values(resolve_->substr(4), bytes_of(siblings));
}

int UpdateTool::run() {
    const Reporter reporter = common_.reporter();
    if (const auto taken = take_command(); !taken) {
        return reporter.usage(taken.error());
    }
    const auto key = common_.key_from_text(operands_[0].text);
    if (!key) {
        return reporter.error(key.error());
    }
    auto client = common_.open_client();
    if (!client) {
        return reporter.error(client.error(), *key, "nothing was written");
    }
    if (resolve_) {
        settings_.resolve = [this](const Values& siblings) { return resolved(siblings); };
    }
    const UpdateFunction function = [this](const auto& value) { return filtered(value); };
    auto updated = client->update(*key, command_.empty() ? nullptr : function, settings_);
    if (!updated) {
        const bool is_unchanged = updated.error().applied == Applied::no;
        if (is_unchanged && updated.error().code == Code::conflict) {
            // The message may end with a command.
            std::string& message = updated.error().message;
            message.insert(std::min(message.find("; if "), message.size()), ", or use --resolve");
        }
        const bool failed = is_unchanged && updated.error().code == Code::bad_request;
        return reporter.error(updated.error(), *key, failed ? "nothing was written" : "");
    }
    if (updated->absent) {
        return reporter.no(fmt::format("{}: no such key", printable(*key)));
    }
    return print(*key, *updated);
}

int UpdateTool::print(const std::string& key, const Updated& updated) const {
    std::string out;
    if (common_.json()) {
        nlohmann::ordered_json object = {{"schema", common_.reporter().schema()}};
        put_bytes(object, "key", key);
        put_bytes(object, "value", updated.value);
        object["runs"] = updated.runs;
        object["context"] = to_text(updated.context);
        out = dumped(object) + "\n";
    } else if (print_) {
        out = updated.value;
    }
    return out.empty() || write_value(out) ? exits::done : exits::server;
}

}  // namespace

int update_main(int count, char** words) {
    UpdateTool tool;
    return run_tool(tool.spec(), count, words);
}

}  // namespace dynamo::cli
