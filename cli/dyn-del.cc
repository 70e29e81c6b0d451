// dyn-del: deletes keys.
#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cli/common/bulk/batch.h"
#include "cli/common/bulk/bulk_client.h"
#include "cli/common/bulk/each_key.h"
#include "cli/common/bulk/key_pages.h"
#include "cli/common/bulk/lookup.h"
#include "cli/common/bulk/write_options.h"
#include "cli/common/io/interrupt.h"
#include "cli/common/io/terminal.h"
#include "cli/common/kv/key_list.h"
#include "cli/common/kv/key_scope.h"
#include "cli/common/tool/only_seed.h"
#include "cli/common/tool/options.h"
#include "cli/common/tool/spec.h"
#include "libdynamo/text/phrases.h"

namespace dynamo::cli {
namespace {

class DelTool {
  public:
    Spec spec();

  private:
    void build(App& app);
    int run();
    int run_batch();
    void list_key(Client& client, const std::string& key, const Batch::Finish& finish) const;
    [[nodiscard]] std::string listed(const std::string& key) const;
    int delete_keys(const std::vector<std::string>& keys);
    int say(const std::string& key, const Result<Stored>& stored) const;
    int delete_prefix();
    int delete_pages(Client& client, const KeyScope& scope);
    bool delete_page(Client& client, const KeyPage& page);
    bool list_page(const KeyPage& page) const;
    int summarise_prefix() const;
    [[nodiscard]] Result<void> check_options() const;
    [[nodiscard]] DelOptions del_options() const;

    CommonOptions common_{"dyn-del"};
    WriteOptions write_;
    std::vector<Operand> operands_;
    bool if_present_ = false;
    std::vector<std::string> prefixes_;
    bool dry_run_ = false;
    bool yes_ = false;
    std::uint64_t deleted_ = 0;
    std::uint64_t failed_ = 0;  ///< keys of --prefix
};

Spec DelTool::spec() {
    return {
        .name = "dyn-del",
        .brief = "delete keys",
        .about =
            "A delete removes the versions that it has seen: all siblings of the key, or with "
            "--context exactly those that were read. A concurrent write that it has not seen "
            "survives.",
        .build = [this](App& app) { build(app); },
        .common = {"-w", "--batch", "--prefix", "--context", "--dry-run", "--yes"},
        .examples = {{"dyn-del cart:7", "Delete a key."},
                     {"dyn-del --if-present cart:7 cart:8", "Delete keys that may be absent."},
                     {"dyn-get -C cart.ctx cart:7 && dyn-del -C cart.ctx cart:7",
                      "Delete exactly the value that was read."},
                     {"printf 'cart:7\\ncart:8\\n' | dyn-del --batch -", "Delete many keys."},
                     {"dyn-del --prefix cart: --dry-run",
                      "List the keys that --yes would delete."}},
        .exits =
            with_failures({{exits::done, "deleted"},
                           {exits::no, "a key had no value"},
                           {exits::refused, "refused by a safety rule; --prefix needs --yes"},
                           {exits::partial,
                            "some keys of a batch or a prefix were not deleted, or may be lost"}}),
    };
}

void DelTool::build(App& app) {
    app.operands({.name = "KEY...",
                  .help = "the keys to delete",
                  .least = 0,
                  .most = 1'000'000,
                  .keys = 1'000'000},
                 operands_);
    write_.declare(app);
    app.flag({.letter = "", .name = "--if-present", .help = "exit 0 even if a key has no value"},
             if_present_);
    write_.declare_batch(app,
                         "delete a list of keys from stdin (-) or a file, one per line. Each item "
                         "that fails is printed as a JSON line",
                         ListKind::keys);
    app.option(
           {.letter = "",
            .name = "--prefix",
            .help =
                "delete every key with this prefix; each key that fails is printed as a JSON line",
            .value = "P"},
           prefixes_)
        .excludes = {"--batch"};
    app.flag({.letter = "",
              .name = "--dry-run",
              .help = "print the keys that have a value, and delete nothing"},
             dry_run_);
    app.flag({.letter = "", .name = "--yes", .help = "confirm the deletion"}, yes_).excludes = {
        "--dry-run"};
    common_.declare(app, {.formats = {"human", "json", "ndjson", "tsv", "csv"},
                          .format_help = "how to print; tsv and csv are for the list of --batch",
                          .keys = true,
                          .lists = true,
                          .writes = true});
    app.modes().define("KEY", [this] { return !write_.is_batch() && prefixes_.empty(); });
    app.modes().only_with({"--prefix", "--batch"}, Elsewhere::refused, {"--dry-run"});
    app.modes().only_with({"--prefix"}, Elsewhere::warned, {"--yes"});
    // KEY may be a prefix without its option.
    app.modes().not_with({"KEY"}, Elsewhere::refused, {"--yes"});
    app.modes().only_with({"KEY"}, Elsewhere::warned, {"--if-present"});
    app.modes().only_with({"--batch"}, Elsewhere::refused, {"--format tsv", "--format csv"});
    app.modes().only_with({"--batch", "--dry-run"}, Elsewhere::refused, {"-0"});
    app.modes().not_with({"--dry-run"}, Elsewhere::warned, {"--no-resend", "--resend-unknown"});
    explain_only_seed(app, common_, [this] { return !prefixes_.empty(); });
    app.action([this] { return run(); });
}

Result<void> DelTool::check_options() const {
    if (write_.is_batch()) {
        return operands_.empty()
                   ? Result<void>{}
                   : fail(Code::bad_request, "a batch takes its keys from the list only");
    }
    if (!prefixes_.empty()) {
        return operands_.empty() ? Result<void>{}
                                 : fail(Code::bad_request, "--prefix and KEY exclude each other");
    }
    if (operands_.empty()) {
        return fail(Code::bad_request, "KEY is missing");
    }
    if (operands_.size() > 1 && write_.names_context()) {
        return fail(Code::bad_request, "--context goes with one KEY");
    }
    return {};
}

int DelTool::run() {
    const Reporter reporter = common_.reporter();
    if (const auto good = check_options(); !good) {
        return reporter.usage(good.error());
    }
    if (write_.is_batch()) {
        return run_batch();
    }
    if (!prefixes_.empty()) {
        return delete_prefix();
    }
    std::vector<std::string> keys;
    for (const Operand& operand : operands_) {
        auto key = common_.key_from_text(operand.text);
        if (!key) {
            return reporter.error(key.error());
        }
        keys.push_back(std::move(*key));
    }
    if (const auto loaded = write_.load_context(); !loaded) {
        return reporter.error(loaded.error());
    }
    return delete_keys(keys);
}

DelOptions DelTool::del_options() const {
    DelOptions options;
    options.w = write_.w();
    options.trace = write_.trace();
    if (write_.has_context()) {
        options.mode = PutMode::context;
        options.context = write_.context();
    }
    return options;
}

int DelTool::delete_keys(const std::vector<std::string>& keys) {
    auto client = common_.open_client(write_.in_flight());
    if (!client) {
        return common_.reporter().error(client.error());
    }
    int worst = exits::done;
    bool is_in_doubt = false;
    for_each_key(*client, keys, [&](const std::string& key, KeyDone done) {
        client->del_async(key, del_options(), [&, done = std::move(done)](Result<Stored> stored) {
            done({[&, stored = std::move(stored)] {
                worst = std::max(worst, say(key, stored));
                deleted_ += stored && stored->existed ? 1 : 0;
                is_in_doubt = is_in_doubt || (!stored && stored.error().applied != Applied::no);
            }});
        });
    });
    if (worst <= exits::no || worst == exits::maybe_applied || worst == exits::server) {
        return worst;
    }
    // The other codes say that nothing was deleted.
    return is_in_doubt ? exits::maybe_applied : deleted_ > 0 ? exits::partial : worst;
}

int DelTool::say(const std::string& key, const Result<Stored>& stored) const {
    if (!stored) {
        return common_.reporter().error(stored.error(), key);
    }
    const int finished = write_.finish(common_, key, *stored);
    if (finished == exits::done && !stored->existed && !if_present_) {
        return common_.reporter().no(fmt::format("{}: no such key", printable(key)));
    }
    return finished;
}

int DelTool::run_batch() {
    Batch batch(common_, write_.batch_settings(dry_run_ ? "would be deleted" : "deleted"));
    return batch.run([&](Client& client, const Line& line, const Batch::Finish& finish) {
        const auto key = key_of(common_, line);
        if (!key) {
            finish(failed_item(line, "", key.error()));
            return;
        }
        if (dry_run_) {
            list_key(client, *key, finish);
            return;
        }
        // One after the other for each key, so that a key listed twice is deleted once and absent
        // once.
        batch.in_turn(*key, finish, [this, &client, key = *key](Batch::Finish done) {
            client.del_async(key, del_options(),
                             [key, done = std::move(done)](const Result<Stored>& stored) {
                                 done(stored ? Outcome{.absent = !stored->existed}
                                             : failed_item({}, key, stored.error()));
                             });
        });
    });
}

void DelTool::list_key(Client& client, const std::string& key, const Batch::Finish& finish) const {
    look_up(client, key, {.w = write_.w()}, [this, key, finish](const Result<Got>& got) {
        if (!got) {
            finish(failed_item({}, key, got.error()));
        } else if (got->values().empty()) {
            finish({.absent = true});
        } else {
            finish({.line = listed(key), .is_whole = true});
        }
    });
}

/// Returns what --dry-run prints for a key, with its separator.
std::string DelTool::listed(const std::string& key) const {
    if (!common_.json()) {
        return key_line(common_, key);
    }
    nlohmann::ordered_json object;
    put_bytes(object, "key", key);
    return dumped(object) + "\n";
}

int DelTool::delete_prefix() {
    const Reporter reporter = common_.reporter();
    if (std::ranges::count(prefixes_, "") > 0) {
        return reporter.usage(Error{Code::bad_request,
                                    "an empty prefix matches every key; to delete all keys, write "
                                    "dyn-keys | dyn-del --batch -"});
    }
    const auto scope = KeyScope::from(common_, prefixes_);
    if (!scope) {
        return reporter.error(scope.error());
    }
    if (!dry_run_ && !yes_) {
        return reporter.error(
            Error{Code::refused,
                  "this deletes every key with this prefix; nothing was deleted yet"},
            join_texts(prefixes_, " "), "check with --dry-run, then add --yes");
    }
    auto client = open_bulk_client(common_, write_.in_flight());
    if (!client) {
        return reporter.error(client.error());
    }
    warn_if_limited(reporter, *client, *scope);
    return delete_pages(*client, *scope);
}

int DelTool::delete_pages(Client& client, const KeyScope& scope) {
    const Reporter reporter = common_.reporter();
    catch_interrupt();
    KeyPager pager({.prefix = scope.common_prefix(), .allow_lost = true});
    while (!pager.at_end() && !interrupted()) {
        auto page = look_up_page(client, pager, write_.w());
        if (!page) {
            reporter.error(
                page.error(), join_texts(prefixes_, " "),
                fmt::format("{} keys were deleted; run the command again for the rest", deleted_));
            return deleted_ + failed_ > 0 ? exits::partial : exit_code_of(page.error().code);
        }
        scope.filter(*page);
        if (!(dry_run_ ? list_page(*page) : delete_page(client, *page))) {
            return exits::server;
        }
    }
    return conclude_listing(pager, reporter, summarise_prefix());
}

int DelTool::summarise_prefix() const {
    if (!dry_run_ && common_.json()) {
        const nlohmann::ordered_json object = {{"schema", "dyn.batch/1"},
                                               {"done", deleted_},
                                               {"failed", failed_},
                                               {"interrupted", interrupted()}};
        write_note(dumped(object) + "\n");
    } else if (!dry_run_) {
        common_.reporter().remark(
            fmt::format("{} deleted, {} failed{}", deleted_, failed_,
                        interrupted() ? "; interrupted, run the command again" : ""));
    }
    return failed_ > 0 || interrupted() ? exits::partial : exits::done;
}

bool DelTool::list_page(const KeyPage& page) const {
    std::string out;
    for (const KeyInfo& info : page.keys) {
        if (info.values > 0) {
            out += listed(info.key);
        }
    }
    return out.empty() || write_data(out);
}

/// Returns false if standard output cannot be written.
bool DelTool::delete_page(Client& client, const KeyPage& page) {
    std::string out;
    for_each_key(client, live_keys(page), [&](const std::string& key, KeyDone done) {
        client.del_async(key, del_options(), [&, done = std::move(done)](Result<Stored> stored) {
            deleted_ += stored && stored->existed ? 1 : 0;
            failed_ += stored ? 0 : 1;
            done({[&, stored = std::move(stored)] {
                out += stored ? "" : *failed_item({}, key, stored.error()).line + "\n";
            }});
        });
    });
    return out.empty() || write_out(out);
}

}  // namespace

int del_main(int count, char** words) {
    DelTool tool;
    return run_tool(tool.spec(), count, words);
}

}  // namespace dynamo::cli
