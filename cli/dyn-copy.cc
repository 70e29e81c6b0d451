// dyn-copy: copies or moves a key, or all keys of a prefix.
#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/bulk/batch.h"
#include "cli/common/bulk/bulk_client.h"
#include "cli/common/bulk/key_pages.h"
#include "cli/common/io/interrupt.h"
#include "cli/common/io/progress.h"
#include "cli/common/io/terminal.h"
#include "cli/common/kv/key_list.h"
#include "cli/common/kv/key_scope.h"
#include "cli/common/tool/only_seed.h"
#include "cli/common/tool/options.h"
#include "cli/common/tool/spec.h"
#include "libdynamo/recipes/key_copier.h"

namespace dynamo::cli {
namespace {

class CopyTool {
  public:
    Spec spec();

  private:
    void build(App& app);
    int run();
    int copy_key(Client& client, recipes::KeyCopier& copier, const std::string& from,
                 const std::string& to);
    int copy_prefix(Client& client, recipes::KeyCopier& copier, const std::string& from,
                    const std::string& to);
    /// Counts and prints the result of one key. Returns its exit code.
    int take(const std::string& from, const std::string& to, const Result<recipes::Copied>& copied);
    void print_pair(const std::string& from, const std::string& to) const;
    [[nodiscard]] std::string summary_text() const;
    void print_json_summary(bool is_complete) const;

    CommonOptions common_{"dyn-copy"};
    std::vector<Operand> operands_;
    recipes::CopySettings settings_;
    bool is_prefix_ = false;
    unsigned in_flight_ = default_in_flight;
    Progress progress_{"keys"};
    std::uint64_t copied_ = 0;
    std::uint64_t unchanged_ = 0;
    std::uint64_t conflicts_ = 0;
    std::uint64_t failed_ = 0;
    bool may_have_written_ = false;
};

Spec CopyTool::spec() {
    return {
        .name = "dyn-copy",
        .brief = "copy or rename a key, or all keys of a prefix",
        .about =
            "Expiry, siblings and counters arrive as they are. A target that has another value is "
            "left alone and reported, unless --overwrite is given. After an interruption, run the "
            "same command again.",
        .build = [this](App& app) { build(app); },
        .common = {"--prefix", "--move", "--overwrite", "--dry-run"},
        .examples = {{"dyn-copy cart:7 saved:7", "Copy a key."},
                     {"dyn-copy --move cart:8 order:8", "Rename a key."},
                     {"dyn-copy --prefix --dry-run cart: old/cart:",
                      "List what a copy of a prefix would write."},
                     {"dyn-copy --prefix --overwrite cart: old/cart:",
                      "Copy a prefix, and replace what the targets have."}},
        .exits = with_failures(
            {{exits::done, "each target has the values of its source"},
             {exits::no, "the source has no value, or no key has the prefix"},
             {exits::conflict, "the target has another value, or the source changed during a move"},
             {exits::refused,
              "the prefixes overlap, or the target cannot hold a key; nothing was written"},
             {exits::partial,
              "some keys of a prefix were not copied, or a source was copied but not deleted"}}),
    };
}

void CopyTool::build(App& app) {
    app.operands(
        {.name = "FROM TO", .help = "the source and the target", .least = 2, .most = 2, .keys = 2},
        operands_);
    app.flag({.letter = "",
              .name = "--prefix",
              .help = "copy every key that begins with FROM, with TO in the place of FROM"},
             is_prefix_);
    app.flag({.letter = "",
              .name = "--move",
              .help = "delete the copied versions of the source, after they are stored"},
             settings_.move);
    app.flag({.letter = "",
              .name = "--overwrite",
              .help = "replace other values of the target; a move of a prefix replaces no counter "
                      "by another"},
             settings_.overwrite);
    app.flag(
        {.letter = "",
         .name = "--dry-run",
         .help = "print source and target of each key that would be copied, and write nothing"},
        settings_.dry_run);
    app.count({.letter = "-r",
               .name = "",
               .help = "replicas that must answer each read; default: the cluster's R",
               .value = "N"},
              settings_.r);
    app.count({.letter = "-w",
               .name = "",
               .help = "replicas that must store each write durably; default: the cluster's W",
               .value = "N"},
              settings_.w);
    declare_in_flight(app, in_flight_);
    common_.declare(app, {.formats = {"human", "json", "ndjson"}, .keys = true, .writes = true});
    app.modes().only_with({"--prefix"}, Elsewhere::warned, {"--in-flight"});
    app.modes().not_with({"--dry-run"}, Elsewhere::warned,
                         {"-w", "--no-resend", "--resend-unknown"});
    explain_only_seed(app, common_, [this] { return is_prefix_; });
    app.action([this] { return run(); });
}

int CopyTool::run() {
    const Reporter reporter = common_.reporter();
    const auto decode = [this](const Operand& operand) {
        return is_prefix_ ? prefix_from_text(common_, operand.text, "")
                          : common_.key_from_text(operand.text);
    };
    const auto from = decode(operands_[0]);
    const auto to = decode(operands_[1]);
    if (!from || !to) {
        return reporter.error(from ? to.error() : from.error());
    }
    auto client = is_prefix_ ? open_bulk_client(common_, in_flight_) : common_.open_client();
    const auto ring = client ? client->cached_ring() : std::unexpected(client.error());
    if (!ring) {
        return reporter.error(ring.error());
    }
    recipes::KeyCopier copier(*client, **ring, settings_);
    return is_prefix_ ? copy_prefix(*client, copier, *from, *to)
                      : copy_key(*client, copier, *from, *to);
}

int CopyTool::copy_key(Client& client, recipes::KeyCopier& copier, const std::string& from,
                       const std::string& to) {
    const auto copying = copier.copy(from, to);
    client.run();
    const int exit = take(from, to, copying.take());
    print_json_summary(true);
    if (exit != exits::no) {
        return exit;
    }
    return common_.reporter().no(
        fmt::format("{}: no such key; to copy all keys that begin with "
                    "it, give --prefix",
                    printable(common_.key_text(from))));
}

int CopyTool::copy_prefix(Client& client, recipes::KeyCopier& copier, const std::string& from,
                          const std::string& to) {
    const Reporter reporter = common_.reporter();
    warn_if_limited(reporter, client, KeyScope({from}));
    catch_interrupt();
    KeyPager pager({.prefix = from, .allow_lost = true, .r = settings_.r});
    std::optional<int> denied;  // the other keys would only repeat that error
    const auto listed = copier.copy_prefix(
        pager, to, [&] { return denied || interrupted(); },
        [&](const std::string& source, const std::string& target,
            const Result<recipes::Copied>& copied) {
            const bool is_denied = !copied && copied.error().code == Code::not_permitted;
            if (is_denied && denied) {
                ++failed_;
                return;
            }
            const int exit = take(source, target, copied);
            if (is_denied) {
                denied = exit;
            }
            progress_.show(copied_ + unchanged_, conflicts_ + failed_, std::nullopt);
        });
    progress_.clear();
    const std::optional<int> stopped = listed ? denied : reporter.error(listed.error());
    if (stopped && !may_have_written_) {
        return *stopped;
    }
    const bool is_complete = !stopped && !interrupted();
    print_json_summary(is_complete);
    int exit = exits::done;
    if (!is_complete) {
        exit = reporter.partial(summary_text() + "; stopped early, run the command again");
    } else if (conflicts_ + failed_ > 0) {
        exit = reporter.partial(summary_text());
    } else if (copied_ + unchanged_ == 0) {
        exit = reporter.no(
            fmt::format("no key has the prefix '{}'", printable(common_.key_text(from))));
    } else {
        reporter.remark(summary_text());
    }
    return conclude_listing(pager, reporter, exit);
}

int CopyTool::take(const std::string& from, const std::string& to,
                   const Result<recipes::Copied>& copied) {
    if (!copied) {
        ++failed_;
        const Error& error = copied.error();
        may_have_written_ = may_have_written_ || error.applied != Applied::no;
        progress_.clear();
        const int exit = common_.reporter().error(error, common_.key_text(from));
        return error.applied == Applied::yes && exit != exits::conflict ? exits::partial : exit;
    }
    if (*copied == recipes::Copied::no_source) {
        return exits::no;
    }
    if (*copied == recipes::Copied::kept) {
        ++conflicts_;
        progress_.clear();
        return common_.reporter().error(
            {Code::exists, "the target has another value or expiry, and is left alone"},
            common_.key_text(to), "--overwrite replaces it");
    }
    if (*copied == recipes::Copied::kept_total) {
        ++conflicts_;
        progress_.clear();
        return common_.reporter().error(
            {Code::exists, "the target has a total of its own, and is left alone"},
            common_.key_text(to),
            "the source may have only what was added since an earlier move, so see 'Move counters' "
            "in dyn-copy(1)");
    }
    if (*copied == recipes::Copied::same) {
        ++unchanged_;
        return exits::done;
    }
    ++copied_;
    if (settings_.dry_run) {
        print_pair(from, to);
    } else {
        may_have_written_ = true;
    }
    return exits::done;
}

void CopyTool::print_pair(const std::string& from, const std::string& to) const {
    nlohmann::ordered_json object;
    put_bytes(object, "key", from);
    put_bytes(object, "to", to);
    write_data(common_.json() ? dumped(object) + "\n"
                              : key_cell(common_, from) + "\t" + key_cell(common_, to) + "\n");
}

std::string CopyTool::summary_text() const {
    return fmt::format("{} {}{}, {} unchanged, {} left alone, {} failed", copied_,
                       settings_.dry_run ? "would be " : "", settings_.move ? "moved" : "copied",
                       unchanged_, conflicts_, failed_);
}

void CopyTool::print_json_summary(bool is_complete) const {
    if (!common_.json()) {
        return;
    }
    const std::string line = dumped({{"schema", common_.reporter().schema()},
                                     {settings_.dry_run ? "would_copy" : "copied", copied_},
                                     {"unchanged", unchanged_},
                                     {"conflicts", conflicts_},
                                     {"failed", failed_},
                                     {"interrupted", !is_complete}}) +
                             "\n";
    // With --dry-run the keys are on standard output.
    settings_.dry_run ? write_note(line) : static_cast<void>(write_out(line));
}

}  // namespace

int copy_main(int argc, char** argv) {
    CopyTool tool;
    return run_tool(tool.spec(), argc, argv);
}

}  // namespace dynamo::cli
