// dyn-incr: adds to a counter, or to many.
#include <fmt/format.h>

#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/bulk/batch.h"
#include "cli/common/bulk/write_options.h"
#include "cli/common/io/terminal.h"
#include "cli/common/kv/key_io.h"
#include "cli/common/kv/key_list.h"
#include "cli/common/kv/pair_line.h"
#include "cli/common/kv/ttl.h"
#include "cli/common/lists/json_item.h"
#include "cli/common/lists/printed_lists.h"
#include "cli/common/tool/options.h"
#include "cli/common/tool/spec.h"
#include "dynamo/admin.h"

namespace dynamo::cli {
namespace {

struct Addition {
    std::int64_t amount = 1;
    std::optional<std::chrono::milliseconds> ttl;
};

/// Returns what an item adds: its second cell, or "value" of its JSON object.
Result<std::int64_t> amount_of(const Line& line, const nlohmann::json& object) {
    if (const auto value = object.find("value"); value != object.end()) {
        return whole_number(value->is_string() ? value->get<std::string>() : value->dump());
    }
    // What dyn-keys prints has no amount. Any other field may be meant as one.
    if (object.size() > 1 + object.count("ttl") && !object.contains("partition")) {
        return fail(Code::bad_request, "the item has no \"value\" with the amount");
    }
    return whole_number(line.value.value_or("1"));
}

Result<Addition> addition_of(const Line& line, bool is_exact) {
    if (!is_exact && !line.is_key && !line.value && is_comment(line.text)) {
        return fail(Code::bad_request,
                    "the line looks like a comment; to count it as a key, give it an amount");
    }
    // As a key, damaged JSON would count somewhere else, without a word.
    if (line.object.empty() && line.text.starts_with("{\"key")) {
        return fail(
            Code::bad_request,
            "the item is incomplete JSON, or JSON that a NUL ends; write one object a line");
    }
    const auto object =
        line.value || line.object.empty() ? nlohmann::json::object() : object_from(line.object);
    if (!object) {
        return std::unexpected(object.error());
    }
    const auto amount = amount_of(line, *object);
    const auto ttl = ttl_in(*object);
    if (!amount || !ttl) {
        return std::unexpected(amount ? ttl.error() : amount.error());
    }
    return Addition{*amount, *ttl};
}

class IncrTool {
  public:
    Spec spec();

  private:
    void build(App& app);
    int run();
    int run_batch();
    int print(const std::string& key, const Added& added) const;
    [[nodiscard]] AddOptions add_options() const;

    CommonOptions common_{"dyn-incr"};
    std::vector<Operand> operands_;
    unsigned w_ = 0;
    bool trace_ = false;
    std::optional<std::chrono::milliseconds> ttl_;
    std::optional<std::string> batch_;
    std::optional<std::string> total_;
    TableColumns columns_;
    unsigned in_flight_ = default_in_flight;
};

Spec IncrTool::spec() {
    return {
        .name = "dyn-incr",
        .brief = "add to a counter",
        .about =
            "Adds N, by default 1, to the number under KEY, and prints the new total. An absent "
            "key counts as 0. Any number of processes can add to one counter at the same time, and "
            "every addition counts once. dyn-get prints the total, dyn-del removes the counter.",
        .build = [this](App& app) { build(app); },
        .common = {"--ttl", "--batch", "--set"},
        .examples = {{"dyn-incr visits", "Count one."},
                     {"dyn-incr stock:7 -3", "Subtract three."},
                     {"dyn-incr --set 0 visits", "Start again at 0."},
                     {"test \"$(dyn-incr --ttl 1m \"calls:$user\")\" -le 100",
                      "Allow 100 calls a minute."},
                     {"cut -f1 access.log | dyn-incr --batch -", "Count the lines of each key."}},
        .exits = with_failures(
            {{exits::done, "added"},
             {exits::refused, "the key has a value that is no counter; nothing was written"},
             {exits::partial, "some items of a batch were not added; each of them is reported"}}),
    };
}

void IncrTool::build(App& app) {
    app.operands({.name = "KEY [N]",
                  .help = "the counter, and what to add; a negative number subtracts",
                  .least = 0,
                  .most = 2,
                  .keys = 1,
                  .takes_numbers = true},
                 operands_);
    declare_w(app, w_);
    declare_ttl(app, "; a counter that has an expiry keeps it, except with --set", ttl_);
    declare_trace(app, trace_);
    app.option({.letter = "",
                .name = "--set",
                .help = "replace what the key has by a counter with this total",
                .value = "N"},
               total_);
    app.option(
        {.letter = "",
         .name = "--batch",
         .help =
             "add to a list of counters from stdin (-) or a file: lines with KEY, or "
             "with KEY TAB N, or JSON lines {\"key\", \"value\", \"ttl\"}. Each item that fails "
             "is printed as a JSON line",
         .value = "-|@FILE",
         .single = true},
        batch_);
    declare_columns(app, ListKind::amounts, columns_);
    declare_in_flight(app, in_flight_);
    common_.declare(app, {.formats = {"human", "json", "ndjson", "tsv", "csv"},
                          .keys = true,
                          .lists = true,
                          .writes = true});
    app.modes().define("KEY", [this] { return !batch_; });
    app.modes().only_with({"KEY"}, Elsewhere::refused, {"--set", "--trace"});
    app.modes().only_with({"--batch"}, Elsewhere::refused, {"--format csv", "-0"});
    app.modes().only_with({"--batch"}, Elsewhere::warned, {"--in-flight"});
    app.action([this] { return run(); });
}

AddOptions IncrTool::add_options() const {
    return {.w = w_, .trace = trace_, .ttl = ttl_.value_or(std::chrono::milliseconds(0))};
}

int IncrTool::run() {
    const Reporter reporter = common_.reporter();
    if (batch_) {
        return operands_.empty()
                   ? run_batch()
                   : reporter.usage(
                         Error{Code::bad_request, "a batch takes its keys from the list only"});
    }
    if (operands_.empty()) {
        return reporter.usage(Error{Code::bad_request, "KEY is missing"});
    }
    if (total_ && operands_.size() > 1) {
        return reporter.usage(Error{Code::bad_request, "--set takes no N to add"});
    }
    const auto by = whole_number(operands_.size() > 1 ? operands_[1].text : total_.value_or("1"));
    if (!by) {
        return reporter.usage(by.error());
    }
    const auto key = common_.key_from_text(operands_[0].text);
    if (!key) {
        return reporter.error(key.error());
    }
    auto client = common_.open_client();
    if (!client) {
        return reporter.error(client.error());
    }
    const auto added = total_ ? client->set_counter(*key, *by, add_options())
                              : client->add(*key, *by, add_options());
    return added ? print(*key, *added) : reporter.error(added.error(), *key);
}

int IncrTool::print(const std::string& key, const Added& added) const {
    const auto trace = trace_ ? named_trace(common_, added.trace) : std::vector<TraceStep>{};
    if (trace_ && !common_.json()) {
        write_error(trace_text(trace));
    }
    std::string out = std::to_string(added.total) + "\n";
    if (common_.json()) {
        nlohmann::ordered_json object = {{"schema", common_.reporter().schema()}};
        put_bytes(object, "key", key);
        object["total"] = added.total;
        if (trace_) {
            object["trace"] = trace_json(trace);
        }
        out = dumped(object) + "\n";
    } else if (common_.format() == Format::tsv) {
        const auto line = pair_line(common_, key, std::to_string(added.total));
        if (!line) {
            return common_.reporter().error_after_write(line.error(), key,
                                                        "the addition itself succeeded");
        }
        out = *line;
    }
    return write_out(out) ? exits::done : exits::server;
}

int IncrTool::run_batch() {
    Batch batch(common_, {.source = *batch_,
                          .in_flight = in_flight_,
                          .verb = "added",
                          .list = ListKind::amounts,
                          .columns = columns_});
    std::optional<std::shared_ptr<const RingView>> ring;  // null: it cannot be had
    unsigned started = 0;
    return batch.run([&](Client& client, const Line& line, const Batch::Finish& finish) {
        const Line pair = as_pair(common_, line);
        const auto key = key_of(common_, pair);
        const auto addition = addition_of(pair, common_.nul());
        if (!key || !addition) {
            finish(failed_item(line, "", key ? addition.error() : key.error()));
            return;
        }
        AddOptions options = add_options();
        options.ttl = addition->ttl.value_or(options.ttl);
        const auto add = [&client, key = *key, amount = addition->amount,
                          options](const Batch::Finish& done) {
            client.add_async(key, amount, options, [key, done](const Result<Added>& added) {
                done(added ? Outcome{} : failed_item({}, key, added.error()));
            });
        };
        if (!ring) {
            ring = client.cached_ring().value_or(nullptr);
        }
        // The nodes make them one after the other, and waiting there would use up their timeout.
        if (*ring && (*ring)->is_consistent(*key)) {
            constexpr unsigned max_per_key = 4;
            batch.in_turn(*key + std::to_string(started++ % max_per_key), finish, add);
        } else {
            add(finish);
        }
    });
}

}  // namespace

int incr_main(int count, char** words) {
    IncrTool tool;
    return run_tool(tool.spec(), count, words);
}

}  // namespace dynamo::cli
