// dyn-keys: lists the keys that are stored.
#include <fmt/format.h>

#include <limits>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "cli/common/bulk/key_pages.h"
#include "cli/common/io/interrupt.h"
#include "cli/common/io/terminal.h"
#include "cli/common/kv/key_list.h"
#include "cli/common/kv/key_scope.h"
#include "cli/common/lists/csv.h"
#include "cli/common/tool/only_seed.h"
#include "cli/common/tool/options.h"
#include "cli/common/tool/spec.h"
#include "cli/keys/level.h"
#include "cli/keys/sizes.h"
#include "libdynamo/admin/run_listing.h"

namespace dynamo::cli {
namespace {

class KeysTool {
  public:
    Spec spec();

  private:
    void build(App& app);
    void build_order(App& app);
    void build_sizes(App& app);
    [[nodiscard]] int list(Client& client, KeyQuery query, const std::string& delimiter) const;
    int run();
    [[nodiscard]] Result<KeyQuery> query() const;
    [[nodiscard]] bool wanted(const KeyInfo& info) const;
    [[nodiscard]] std::string line_of(const KeyInfo& info) const;
    [[nodiscard]] std::string line_of_group(const std::string& beginning) const;
    [[nodiscard]] std::string cursor_suffix() const;
    [[nodiscard]] int finish(const KeyPager& pager) const;
    [[nodiscard]] int print_count(std::uint64_t count, bool is_whole) const;

    CommonOptions common_{"dyn-keys"};
    std::vector<std::string> prefixes_;
    std::set<unsigned> partitions_;
    KeyScope scope_;
    bool conflicts_only_ = false;
    bool tombstones_ = false;
    bool count_ = false;
    std::string cursor_;
    std::optional<unsigned> limit_;
    unsigned rate_ = 0;
    unsigned r_ = 0;
    unsigned largest_ = 0;
    bool by_prefix_ = false;
    std::string delimiters_ = ":/";
    bool sorted_ = false;
    bool reverse_ = false;
    std::optional<std::string> after_;
    std::string from_;
    std::string to_;
    std::string delimiter_;
};

Spec KeysTool::spec() {
    return {
        .name = "dyn-keys",
        .brief = "list the keys that are stored",
        .about =
            "Keys are printed while they are read, partition by partition or sorted, so a list "
            "needs little memory. Deleted keys are left out unless --tombstones is given. A key "
            "that is written or deleted during the listing may or may not be listed.",
        .build = [this](App& app) { build(app); },
        .common = {"--prefix", "--count", "--sorted", "--limit", "--largest", "--by-prefix",
                   "--format"},
        .examples = {{"dyn-keys --prefix cart:", "List the keys with a prefix."},
                     {"dyn-keys --conflicts-only -0 | dyn-merge --batch - -0 --with 'sort -u'",
                      "Merge all conflicts."},
                     {"dyn-keys --count --prefix cart:", "Count the keys with a prefix."},
                     {"dyn-keys --from log/2026-03 --to log/2026-04",
                      "List a range of keys, sorted."},
                     {"dyn-keys --prefix log/ --delimiter /", "List one level, like a directory."},
                     {"dyn-keys --prefix log/ --reverse --limit 10", "List the last ten keys."},
                     {"dyn-keys --largest 10", "Show the ten largest keys."},
                     {"dyn-keys --by-prefix", "Show which kinds of keys take the room."},
                     {"dyn-keys --limit 1000 --format ndjson >page.ndjson",
                      "Take a page; its last line holds the cursor of the next page."},
                     {"dyn-keys -0 --rate 500 | dyn-get --batch - -0 >all.ndjson",
                      "Read all values slowly."}},
        .exits = with_failures({{exits::done, "listed, up to --limit; the list may be empty"},
                                {exits::partial,
                                 "a partition is lost, or -r let few owners suffice, so keys may "
                                 "be missing; or interrupted, and "
                                 "standard error names the --cursor to continue with"}}),
    };
}

void KeysTool::build(App& app) {
    app.option({.letter = "",
                .name = "--prefix",
                .help = "only keys with this prefix, in the given encoding",
                .value = "P"},
               prefixes_);
    app.option({.letter = "", .name = "--partition", .help = "only this partition", .value = "N"},
               partitions_);
    app.flag({.letter = "",
              .name = "--conflicts-only",
              .help = "only keys with several differing siblings"},
             conflicts_only_);
    app.flag({.letter = "",
              .name = "--tombstones",
              .help = "only deleted keys whose tombstones still exist"},
             tombstones_)
        .excludes = {"--conflicts-only"};
    app.flag({.letter = "", .name = "--count", .help = "print only how many there are"}, count_);
    app.option({.letter = "",
                .name = "--cursor",
                .help = "continue an earlier listing with the same --prefix and --partition",
                .value = "CURSOR"},
               cursor_);
    app.option({.letter = "",
                .name = "--limit",
                .help = "stop after about N keys and print the cursor",
                .value = "N"},
               limit_);
    app.option(
        {.letter = "", .name = "--rate", .help = "most keys to read per second", .value = "N"},
        rate_);
    app.count({.letter = "-r",
               .name = "",
               .help = "owners of a partition that suffice if no more answer; default: N-W+1",
               .value = "N"},
              r_);
    build_order(app);
    build_sizes(app);
    common_.declare(app, {.formats = {"human", "json", "ndjson", "tsv", "csv"},
                          .keys = true,
                          .lists = true,
                          .bom = true});
    app.modes().define("a listing", [this] { return !count_ && largest_ == 0 && !by_prefix_; });
    app.modes().define("a table of sizes", [this] {
        return (largest_ > 0 || by_prefix_) && common_.format() == Format::human;
    });
    app.modes().only_with({"a listing"}, Elsewhere::refused, {"--cursor", "--limit", "--reverse"});
    app.modes().only_with({"a listing"}, Elsewhere::warned, {"--sorted"});
    app.modes().not_with({"--largest", "--by-prefix"}, Elsewhere::refused, {"--sorted"});
    app.modes().only_with({"--by-prefix"}, Elsewhere::refused, {"--delimiters"});
    app.modes().not_with({"--count"}, Elsewhere::refused, {"--format csv"});
    app.modes().not_with({"--count", "--format json", "--format ndjson", "a table of sizes"},
                         Elsewhere::warned, {"-0"});
    explain_only_seed(app, common_);
    app.action([this] { return run(); });
}

void KeysTool::build_order(App& app) {
    app.flag({.letter = "", .name = "--sorted", .help = "in the order of the keys' bytes"}, sorted_)
        .excludes = {"--partition"};
    app.flag({.letter = "",
              .name = "--reverse",
              .help = "the same keys as --sorted, the last one first"},
             reverse_)
        .excludes = {"--partition"};
    app.option({.letter = "",
                .name = "--after",
                .help = "only what follows this key in the listing, so with --reverse only lower "
                        "keys; implies --sorted",
                .value = "KEY"},
               after_)
        .excludes = {"--partition"};
    app.option({.letter = "",
                .name = "--from",
                .help = "only this key and later ones; implies --sorted",
                .value = "KEY"},
               from_)
        .excludes = {"--partition"};
    app.option({.letter = "",
                .name = "--to",
                .help = "only keys before this one; implies --sorted",
                .value = "KEY"},
               to_)
        .excludes = {"--partition"};
    app.option({.letter = "",
                .name = "--delimiter",
                .help = "print keys only up to the first TEXT after --prefix, and each such "
                        "beginning once; implies --sorted",
                .value = "TEXT"},
               delimiter_)
        .excludes = {"--partition", "--by-prefix", "--largest", "--limit", "--cursor"};
}

void KeysTool::build_sizes(App& app) {
    app.count({.letter = "",
               .name = "--largest",
               .help = "print only the N keys, or prefixes, with the most bytes of values",
               .value = "N"},
              largest_)
        .excludes = {"--count"};
    app.flag(
           {.letter = "",
            .name = "--by-prefix",
            .help = "print bytes and keys for each prefix up to the next delimiter after --prefix"},
           by_prefix_)
        .excludes = {"--count"};
    app.option({.letter = "",
                .name = "--delimiters",
                .help = "the characters that end a prefix; default: :/",
                .value = "CHARS"},
               delimiters_);
}

bool KeysTool::wanted(const KeyInfo& info) const {
    return tombstones_       ? info.values == 0 && info.tombstone
           : conflicts_only_ ? info.values > 1
                             : info.values > 0;
}

std::string KeysTool::line_of(const KeyInfo& info) const {
    if (common_.json()) {
        nlohmann::ordered_json object;
        put_bytes(object, "key", info.key);
        object["siblings"] = info.values;
        object["tombstone"] = info.tombstone;
        object["partition"] = info.partition;
        return dumped(object) + "\n";
    }
    if (common_.format() == Format::csv) {
        return csv_line({common_.key_text(info.key), std::to_string(info.values),
                         info.tombstone ? "1" : "0", std::to_string(info.partition)});
    }
    if (common_.format() != Format::tsv) {
        return key_line(common_, info.key);
    }
    if (!can_list(common_, info.key)) {
        return "";
    }
    return fmt::format("{}\t{}\t{}\t{}{}", key_cell(common_, info.key), info.values,
                       info.tombstone ? 1 : 0, info.partition, common_.separator());
}

/// It is no key, so the other fields stay empty.
std::string KeysTool::line_of_group(const std::string& beginning) const {
    if (common_.json()) {
        nlohmann::ordered_json object;
        put_bytes(object, "key", beginning);
        object["group"] = true;
        return dumped(object) + "\n";
    }
    if (common_.format() == Format::csv) {
        return csv_line({common_.key_text(beginning), "", "", ""});
    }
    return common_.format() == Format::tsv
               ? fmt::format("{}\t\t\t{}", key_cell(common_, beginning), common_.separator())
               : key_line(common_, beginning);
}

/// A cursor of the library knows only what several prefixes or partitions have in common.
std::string KeysTool::cursor_suffix() const {
    constexpr std::size_t digits = 8;
    return scope_.has_several() ? "." + RingView::position_of(scope_.text()).substr(0, digits) : "";
}

int KeysTool::finish(const KeyPager& pager) const {
    if (pager.at_end()) {
        return exits::done;
    }
    if (!delimiter_.empty()) {
        return common_.reporter().partial("interrupted; continue with --after and the last line");
    }
    if (common_.json()) {
        const nlohmann::ordered_json object = {{"schema", common_.reporter().schema()},
                                               {"cursor", pager.query().cursor + cursor_suffix()}};
        static_cast<void>(write_out(dumped(object) + "\n"));
    } else {
        common_.reporter().partial(
            fmt::format("there is more: --cursor {}{}", pager.query().cursor, cursor_suffix()));
    }
    return interrupted() ? exits::partial : exits::done;
}

int KeysTool::print_count(std::uint64_t count, bool is_whole) const {
    if (!is_whole) {
        return exits::partial;
    }
    const nlohmann::ordered_json object = {{"schema", common_.reporter().schema()},
                                           {"count", count}};
    return print(common_.json() ? dumped(object) + "\n" : fmt::format("{}\n", count));
}

Result<KeyQuery> KeysTool::query() const {
    KeyQuery query{.prefix = scope_.common_prefix(),
                   .partition = scope_.only_partition(),
                   .cursor = cursor_,
                   .allow_lost = true,
                   .r = r_};
    if (const std::string suffix = cursor_suffix(); !cursor_.empty()) {
        if (!cursor_.ends_with(suffix)) {
            return fail(Code::bad_request,
                        "the cursor is of another listing; give the same --prefix and --partition");
        }
        query.cursor.resize(cursor_.size() - suffix.size());
    }
    query.sorted =
        sorted_ || reverse_ || after_ || !from_.empty() || !to_.empty() || !delimiter_.empty();
    for (const auto& [text, bytes] : {std::pair(&from_, &query.from), {&to_, &query.to}}) {
        auto decoded = prefix_from_text(common_, *text);
        if (!decoded) {
            return std::unexpected(decoded.error());
        }
        *bytes = std::move(*decoded);
    }
    if (!query.to.empty() && query.to < query.from) {
        return fail(Code::bad_request, "--to is before --from in the order of bytes; swap them");
    }
    return query;
}

int KeysTool::run() {
    const Reporter reporter = common_.reporter();
    auto scope = KeyScope::from(common_, prefixes_, partitions_);
    if (!scope) {
        return reporter.error(scope.error());
    }
    scope_ = std::move(*scope);
    auto query = this->query();
    if (!query) {
        return reporter.error(query.error());
    }
    const auto delimiter = prefix_from_text(common_, delimiter_);
    if (!delimiter) {
        return reporter.error(delimiter.error());
    }
    if (limit_ && *limit_ == 0) {
        return reporter.usage(Error{Code::bad_request, "--limit is at least 1"});
    }
    auto client = common_.open_client();
    if (!client) {
        return reporter.error(client.error());
    }
    // The daemon checks a single one.
    if (partitions_.size() > 1) {
        const auto with = common_.open_with_ring();
        const auto exist = with ? check_partitions(partitions_, with->ring.partitions)
                                : std::unexpected(with.error());
        if (!exist) {
            return reporter.error(exist.error());
        }
    }
    warn_if_limited(reporter, *client, scope_);
    return list(*client, std::move(*query), *delimiter);
}

int KeysTool::list(Client& client, KeyQuery query, const std::string& delimiter) const {
    const Reporter reporter = common_.reporter();
    const bool adds_up = largest_ > 0 || by_prefix_;
    KeySizes sizes({largest_, by_prefix_, scope_, delimiters_});
    if (!adds_up && common_.format() == Format::csv &&
        !write_data(common_.csv_titles({"key", "siblings", "tombstone", "partition"}))) {
        return exits::server;
    }
    catch_interrupt();
    KeyLevel level(scope_, delimiter);
    auto after = prefix_from_text(common_, after_.value_or(""), "--after ");
    if (!after) {
        return reporter.error(after.error());
    }
    const bool is_inside = scope_.has_key(*after);
    KeyPager pager(std::move(query), {.is_reversed = reverse_});
    RateLimit rate(rate_);
    pager.skip_past(*after, false);
    // What follows a group begins after all its keys.
    if (is_inside && after->ends_with(delimiter)) {
        static_cast<void>(level.take(*after));
    }
    RunListing runs(client);
    const bool takes_runs = RunListing::suits(pager.query()) && rate_ == 0 && !limit_;
    std::uint64_t counted = 0;
    std::size_t left = limit_ ? *limit_ : std::numeric_limits<std::size_t>::max();
    while (!pager.at_end() && left > 0 && !interrupted()) {
        auto page = takes_runs ? pager.advance(runs.keys(pager.query()))
                               : next_at_rate(pager, client, rate, left);
        if (!page) {
            const bool takes_cursor = !adds_up && !count_ && delimiter.empty();
            return reporter.error(page.error(), {},
                                  pager.query().cursor.empty() || !takes_cursor ||
                                          page.error().code == Code::bad_request
                                      ? ""
                                      : fmt::format("continue with --cursor {}{}",
                                                    pager.query().cursor, cursor_suffix()));
        }
        scope_.filter(*page);
        std::string out;
        for (KeyInfo& info : page->keys) {
            if (!wanted(info) || !level.take(info.key)) {
                continue;
            }
            ++counted;
            if (adds_up) {
                sizes.add(info);
            } else if (!count_) {
                out += level.is_group(info.key) ? line_of_group(info.key) : line_of(info);
                left -= left > 0 ? 1 : 0;
            }
        }
        pager.skip_past(level.last_group(), true);
        if (!out.empty() && !write_data(out)) {
            return exits::server;
        }
    }
    if (adds_up) {
        return conclude_listing(pager, reporter,
                                !pager.at_end()                   ? exits::partial
                                : write_data(sizes.text(common_)) ? exits::done
                                                                  : exits::server);
    }
    return conclude_listing(pager, reporter,
                            count_ ? print_count(counted, pager.at_end()) : finish(pager));
}

}  // namespace

int keys_main(int count, char** words) {
    KeysTool tool;
    return run_tool(tool.spec(), count, words);
}

}  // namespace dynamo::cli
