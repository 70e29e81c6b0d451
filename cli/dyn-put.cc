// dyn-put: stores a value under a key, or a list of keys and values.
#include <fmt/format.h>
#include <unistd.h>

#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/args/time_option.h"
#include "cli/common/bulk/batch.h"
#include "cli/common/bulk/write_options.h"
#include "cli/common/io/files.h"
#include "cli/common/kv/key_list.h"
#include "cli/common/kv/ttl.h"
#include "cli/common/lists/json_item.h"
#include "cli/common/tool/options.h"
#include "cli/common/tool/spec.h"
#include "cli/put/counter.h"
#include "cli/put/last_write.h"
#include "dynamo/state.h"
#include "libdynamo/os/cluster_clock.h"

namespace dynamo::cli {
namespace {

/// One item of a batch.
struct Item {
    std::string key;
    std::optional<std::string> value;  ///< none: the key was absent when the list was made
    std::optional<ContextToken> context = {};
    std::optional<std::chrono::milliseconds> ttl = {};
    std::optional<std::int64_t> total = {};  ///< of a counter
};

/// Handles an item that dyn-get --batch printed for a key without exactly one value.
Result<Item> item_without_value(std::string key, const nlohmann::json& object) {
    if (object.contains("error")) {
        return fail(Code::bad_request,
                    "the item has an error instead of a value; read its key again with dyn-get");
    }
    const auto siblings = object.find("siblings");
    const auto count = siblings != object.end() && siblings->is_number_unsigned()
                           ? siblings->get<std::uint64_t>()
                           : 1;
    if (count > 1) {
        return fail(Code::conflict,
                    fmt::format("the item has {} siblings and no single value; merge them with "
                                "dyn-merge in the source cluster, or set \"value\"",
                                count));
    }
    if (count == 0) {
        return Item{std::move(key), std::nullopt};
    }
    return std::unexpected(bytes_in(object, "value").error());
}

Result<Item> item_from_json(const std::string& text, Batch& batch) {
    const auto object = object_from(text);
    if (!object) {
        return std::unexpected(object.error());
    }
    batch.note_unknown(unknown_fields(*object));
    auto key = bytes_in(*object, "key");
    if (!key) {
        return std::unexpected(key.error());
    }
    if (key->empty()) {
        return fail(Code::bad_request, "a key has at least one byte");
    }
    auto value = bytes_in(*object, "value");
    if (!value) {
        return item_without_value(std::move(*key), *object);
    }
    const auto ttl = ttl_in(*object);
    if (!ttl) {
        return std::unexpected(ttl.error());
    }
    Item item{.key = std::move(*key), .value = std::move(*value), .ttl = *ttl};
    if (const auto flag = object->find("is_counter"); flag != object->end() && *flag == true) {
        const auto total = whole_number(*item.value);
        item.total = total ? std::optional(*total) : std::nullopt;
    }
    if (const auto context = object->find("context");
        context != object->end() && !context->is_null()) {
        auto token = context->is_string()
                         ? context_from_text(context->get_ref<const std::string&>())
                         : fail(Code::bad_context, "\"context\" is not a string");
        if (!token) {
            return std::unexpected(token.error());
        }
        item.context = std::move(*token);
    }
    return item;
}

class PutTool {
  public:
    Spec spec();

  private:
    void build(App& app);
    void build_expiry(App& app);
    [[nodiscard]] Result<void> check_expiry() const;
    int run();
    int run_batch();
    [[nodiscard]] Result<std::string> read_value() const;
    [[nodiscard]] Result<Item> item_from_line(const Line& line, Batch& batch) const;
    [[nodiscard]] bool is_foreign(const ContextToken& context);
    [[nodiscard]] PutOptions options_for(const Item& item);
    void put(Client& client, const std::string& key, std::string value, const PutOptions& options,
             std::function<void(Result<Stored>)> done) const;
    [[nodiscard]] PutOptions put_options() const;
    [[nodiscard]] ListKind list_kind() const {
        return common_.in_cells() || write_.batch_settings("").columns.are_given()
                   ? ListKind::pairs
                   : ListKind::objects;
    }

    CommonOptions common_{"dyn-put"};
    WriteOptions write_;
    std::vector<Operand> operands_;
    bool create_ = false;
    bool blind_ = false;
    bool has_warned_of_blind_ = false;
    bool overwrite_ = false;
    bool last_wins_ = false;
    bool allow_empty_ = false;
    std::optional<std::chrono::milliseconds> ttl_;
    bool keeps_ttl_ = false;
    std::optional<std::int64_t> expiry_ms_;
    std::optional<std::string>
        cluster_id_;  ///< our own cluster, read when the first item has a context; may be empty
    std::uint64_t foreign_ = 0;  ///< number of contexts from another cluster
};

Spec PutTool::spec() {
    return {
        .name = "dyn-put",
        .brief = "store a value under a key",
        .about =
            "VALUE is the text to store, @FILE, or - for standard input, the default. After -- it "
            "is taken literally. Without --context, --create or --blind the write replaces what "
            "the key holds, so repeated puts leave one value. If the key has several differing "
            "siblings, nothing is written and the exit status is 3.",
        .build = [this](App& app) { build(app); },
        .common = {"-w", "--create", "--overwrite", "--ttl", "--batch", "--context"},
        .examples = {{"dyn-put cart:7 milk", "Store a value."},
                     {"dyn-put photo:1 @photo.jpg", "Store a file."},
                     {"dyn-get -C cart.ctx cart:7 | sed s/milk/tea/ | dyn-put -C cart.ctx "
                      "--keep-ttl cart:7 -",
                      "Change a value and keep its expiry; if any step fails, nothing is written."},
                     {"printf 'a\\tone\\nb\\ttwo\\n' | dyn-put --batch - --format tsv",
                      "Store many values, with hundreds of requests in flight."},
                     {"printf 'Name,Team,Room\\nAnna,Sales,2.01\\n' | dyn-put --batch - "
                      "--key-column Name --row-json",
                      "Store each row of a table as a JSON object."},
                     {"dyn-put --ttl 30m session:4f2a alice", "Store a value for half an hour."},
                     {"dyn-put -- note -draft-", "Store a value that looks like an option."}},
        .exits = with_failures(
            {{exits::done, "stored durably by W replicas"},
             {exits::conflict,
              "the key has several siblings, or --create found a value; nothing was written"},
             {exits::partial, "some items of a batch were not stored; each of them is reported"}}),
    };
}

void PutTool::build(App& app) {
    app.operands({.name = "KEY [VALUE|-|@FILE]",
                  .help = "the key, and its value: text, standard input or a file",
                  .least = 0,
                  .most = 2,
                  .keys = 1,
                  .last_is_optional = true},
                 operands_);
    write_.declare(app);
    app.flag({.letter = "",
              .name = "--create",
              .help = "fail if the key has a value. Two concurrent creates may both succeed, as "
                      "siblings, unless the prefix is consistent (dyn-ring prefix)"},
             create_)
        .excludes = {"--context"};
    app.flag({.letter = "",
              .name = "--blind",
              .help = "do not read the key first: an existing value becomes a sibling"},
             blind_)
        .excludes = {"--context", "--create"};
    app.flag({.letter = "",
              .name = "--overwrite",
              .help = "replace several differing siblings too; with --batch, whatever the contexts "
                      "of the items say"},
             overwrite_)
        .excludes = {"--context", "--create", "--blind"};
    app.flag(
           {.letter = "",
            .name = "--lww",
            .help = "last write wins: leave one value, also if other clients write the key at the "
                    "same time. Siblings and all concurrent writes but the newest are lost"},
           last_wins_)
        .excludes = {"--context", "--create", "--blind"};
    app.flag({.letter = "",
              .name = "--allow-empty",
              .help = "store an empty standard input or file too"},
             allow_empty_);
    build_expiry(app);
    write_.declare_batch(
        app,
        "store a list from stdin (-) or a file: JSON lines {\"key\", \"value\", \"context\", "
        "\"ttl\"}, with key_b64 and value_b64 for data that is not UTF-8; with --format tsv, KEY "
        "TAB VALUE; with --format csv, a spreadsheet with the columns key and value. Each item "
        "that "
        "fails is printed as a JSON line",
        ListKind::pairs);
    common_.declare(app, {.formats = {"human", "json", "ndjson", "tsv", "csv"},
                          .format_help = "how to print, and the input format of --batch",
                          .keys = true,
                          .lists = true,
                          .writes = true});
    app.modes().define("KEY", [this] { return !write_.is_batch(); });
    app.modes().define("a list of JSON objects",
                       [this] { return write_.is_batch() && list_kind() == ListKind::objects; });
    app.modes().only_with({"KEY"}, Elsewhere::warned, {"--allow-empty"});
    app.modes().only_with({"--batch"}, Elsewhere::refused, {"--format csv", "-0"});
    app.modes().only_with({"--batch"}, Elsewhere::warned, {"--in-flight"});
    app.modes().not_with({"a list of JSON objects"}, Elsewhere::warned, {"--key-encoding"});
    app.action([this] { return run(); });
}

void PutTool::build_expiry(App& app) {
    declare_ttl(app, "", ttl_);
    app.flag({.letter = "",
              .name = "--keep-ttl",
              .help = "the value expires with the one that it replaces"},
             keeps_ttl_)
        .excludes = {"--ttl", "--create", "--blind"};
    app.option({.letter = "",
                .name = "--expire-at",
                .help = "the value expires at this time, such as '2036-12-28 14:30' or "
                        "2036-12-28T14:30:05Z",
                .value = "DATE"},
               [this](const std::string& text) -> Result<void> {
                   const auto time = time_from_text(text);
                   expiry_ms_ = time.value_or(0);
                   return time ? Result<void>() : std::unexpected(time.error());
               })
        .excludes = {"--ttl", "--keep-ttl"};
}

/// A put with an expiry in the past would delete the key.
Result<void> PutTool::check_expiry() const {
    if (!expiry_ms_) {
        return {};
    }
    // The answer brings the cluster's time.
    if (const auto with = common_.open_with_ring(); !with) {
        return std::unexpected(with.error());
    }
    if (std::chrono::milliseconds(*expiry_ms_ - cluster_now_ms()) > std::chrono::years(100)) {
        return fail(Code::bad_request,
                    "--expire-at: that time is more than 100 years away; name an earlier one, or "
                    "leave the option out; nothing was written");
    }
    if (*expiry_ms_ > cluster_now_ms()) {
        return {};
    }
    return fail(Code::bad_request,
                "--expire-at: that time has passed; name a later one, or delete the key with "
                "dyn-del; nothing was written");
}

PutOptions PutTool::put_options() const {
    PutOptions options;
    options.mode = blind_ ? PutMode::blind : PutMode::observe;
    options.w = write_.w();
    options.trace = write_.trace();
    options.overwrite = overwrite_ || last_wins_;
    options.if_absent = create_;
    options.ttl = keeps_ttl_ ? keep_ttl : ttl_.value_or(expire_at(expiry_ms_.value_or(0)));
    return options;
}

Result<std::string> PutTool::read_value() const {
    constexpr std::size_t most = 64u << 20;
    const Operand source = operands_.size() > 1 ? operands_[1] : Operand{"-", false};
    const bool from_stdin = !source.literal && source.text == "-";
    const bool from_file = !source.literal && source.text.starts_with("@");
    if (!from_stdin && !from_file) {
        return source.text;
    }
    if (operands_.size() == 1 && ::isatty(STDIN_FILENO) == 1) {
        return fail(Code::bad_request, "VALUE is missing; write - to type it in");
    }
    auto value = from_stdin ? read_stdin(most) : read_file(source.text.substr(1), most);
    if (value && value->empty() && !allow_empty_) {
        return fail(
            Code::bad_request,
            fmt::format("{} is empty, so nothing was written; --allow-empty stores an empty value",
                        from_stdin ? "stdin" : source.text.substr(1)));
    }
    return value;
}

int PutTool::run() {
    const Reporter reporter = common_.reporter();
    if (const auto good = check_expiry(); !good) {
        return reporter.error(good.error());
    }
    if (write_.is_batch()) {
        return run_batch();
    }
    if (operands_.empty()) {
        return reporter.usage(Error{Code::bad_request, "KEY is missing"});
    }
    const auto key = common_.key_from_text(operands_[0].text);
    if (!key) {
        return reporter.error(key.error());
    }
    auto value = read_value();
    if (!value) {
        return reporter.error(value.error(), *key);
    }
    if (const auto loaded = write_.load_context(); !loaded) {
        return reporter.error(loaded.error(), *key);
    }
    PutOptions options = put_options();
    if (write_.has_context()) {
        options.mode = PutMode::context;
        options.context = write_.context();
    }
    auto client = common_.open_client();
    if (!client) {
        return reporter.error(client.error());
    }
    std::optional<Result<Stored>> stored;
    put(*client, *key, std::move(*value), options,
        [&stored](Result<Stored> answer) { stored = std::move(answer); });
    client->run();
    if (!*stored) {
        return reporter.error(stored->error(), *key);
    }
    return write_.finish(common_, *key, **stored);
}

void PutTool::put(Client& client, const std::string& key, std::string value,
                  const PutOptions& options, std::function<void(Result<Stored>)> done) const {
    if (last_wins_) {
        put_last(client, key, std::move(value), options, std::move(done));
    } else {
        client.put_async(key, std::move(value), options, std::move(done));
    }
}

Result<Item> PutTool::item_from_line(const Line& line, Batch& batch) const {
    if (!common_.in_cells() && !line.is_row) {
        return item_from_json(line.text, batch);
    }
    Line pair = as_pair(common_, line);
    if (!pair.value && !pair.wrong) {
        const bool is_csv = common_.format() == Format::csv;
        const bool is_json = line.is_key || line.text.starts_with('{');
        return fail(
            Code::bad_request,
            fmt::format("the line has no {} between key and value{}", is_csv ? "separator" : "TAB",
                        is_json ? "; a list of JSON objects needs no --format" : ""));
    }
    auto key = key_of(common_, pair);
    if (!key) {
        return std::unexpected(key.error());
    }
    return Item{std::move(*key), std::move(pair.value)};
}

/// Whether the context is from another cluster, where it means nothing.
bool PutTool::is_foreign(const ContextToken& context) {
    if (!cluster_id_) {
        auto admin = common_.open_admin();
        const auto ring = admin ? admin->ring() : std::unexpected(admin.error());
        cluster_id_ = ring ? ring->cluster_id : "";
    }
    const std::string theirs = cluster_of(context);
    return !cluster_id_->empty() && !theirs.empty() && theirs != *cluster_id_;
}

PutOptions PutTool::options_for(const Item& item) {
    PutOptions options = put_options();
    options.ttl = item.ttl.value_or(options.ttl);
    if (last_wins_ || overwrite_) {
        return options;
    }
    if (item.context && is_foreign(*item.context)) {
        ++foreign_;
    } else if (item.context) {
        if (blind_ && !std::exchange(has_warned_of_blind_, true)) {
            common_.reporter().advise("--blind has no effect on items with a context");
        }
        options.mode = PutMode::context;
        options.context = *item.context;
    }
    return options;
}

int PutTool::run_batch() {
    if (!operands_.empty()) {
        return common_.reporter().usage(
            Error{Code::bad_request, "a batch takes its keys from the list only"});
    }
    Batch::Settings settings = write_.batch_settings("stored");
    settings.list = list_kind();
    Batch batch(common_, std::move(settings));
    const int exit = batch.run([&](Client& client, const Line& line, const Batch::Finish& finish) {
        auto item = item_from_line(line, batch);
        if (!item) {
            finish(failed_item(line, "", item.error()));
            return;
        }
        if (!item->value) {
            finish({.absent = true});
            return;
        }
        if (item->total) {
            batch.in_turn(
                item->key, finish,
                [&client, key = item->key, total = *item->total,
                 options = options_for(*item)](const Batch::Finish& done) {
                    put_counter(client, key, total, options,
                                [key, done](const Result<void>& stored) {
                                    done(stored ? Outcome{} : failed_item({}, key, stored.error()));
                                });
                });
            return;
        }
        batch.in_turn(item->key, finish,
                      [this, &client, key = item->key, value = std::move(*item->value),
                       options = options_for(*item)](const Batch::Finish& done) mutable {
                          put(client, key, std::move(value), options,
                              [key, done](const Result<Stored>& stored) {
                                  done(stored ? Outcome{} : failed_item({}, key, stored.error()));
                              });
                      });
    });
    if (foreign_ > 0) {
        common_.reporter().remark(fmt::format(
            "{} items had a context of another cluster; they were stored without it", foreign_));
    }
    return exit;
}

}  // namespace

int put_main(int count, char** words) {
    PutTool tool;
    return run_tool(tool.spec(), count, words);
}

}  // namespace dynamo::cli
