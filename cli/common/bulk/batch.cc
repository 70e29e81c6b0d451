#include "cli/common/bulk/batch.h"

#include <fmt/format.h>

#include <chrono>
#include <nlohmann/json.hpp>
#include <utility>

#include "cli/common/bulk/resolve_line.h"
#include "cli/common/io/interrupt.h"
#include "cli/common/io/terminal.h"
#include "cli/common/lists/json_item.h"
#include "cli/common/lists/printed_lists.h"

namespace dynamo::cli {
namespace {

// Fits a value of the usual size limit with every byte escaped.
constexpr std::size_t longest_line = 16u << 20;

/// Fails if the line that was taken for the titles of a CSV file is a key too. For a tool that
/// changes data, it also fails if that cannot be found out.
Result<void> check_titles(Client& client, const std::string& titles,
                          const Batch::Settings& settings) {
    Result<Got> got;
    look_up(client, titles, settings.quorums, [&got](const Result<Got>& answer) { got = answer; });
    client.run();
    if (!got && !settings.is_read_only && !rules_out_key(got.error())) {
        Error error = got.error();
        error.message = fmt::format(
            "cannot tell if the first line, '{}', is a key: {}; for a table, give --key-column key",
            titles, error.message);
        return std::unexpected(std::move(error));
    }
    if (!got || got->values().empty()) {
        return {};
    }
    return fail(Code::bad_request,
                fmt::format("the first line, '{}', is both a key and the titles of a table; for "
                            "whole lines, end them in NUL and give -0; for a table, give "
                            "--key-column key",
                            titles));
}

/// A key may look like damaged JSON, so such a line fails only if no key has that name.
Batch::Finish failing_damaged_json(const Line& line, Batch::Finish finish) {
    if (line.is_key || line.is_row || !line.text.starts_with('{') || !line.text.contains("\"key")) {
        return finish;
    }
    const auto object = object_from(line.text);
    if (object) {
        return finish;
    }
    return [failed = failed_item(line, "", object.error()),
            finish = std::move(finish)](Outcome outcome) {
        if (outcome.absent) {
            outcome = failed;
        }
        finish(std::move(outcome));
    };
}

}  // namespace

Outcome failed_item(const Line& line, const std::string& key, const Error& error) {
    nlohmann::ordered_json object;
    if (key.empty()) {
        object["line"] = line.number;
    } else {
        put_bytes(object, "key", key);
    }
    object["error"] = error_fields(error);
    return {.line = dumped(object), .failed = true};
}

void declare_in_flight(App& app, unsigned& target) {
    constexpr unsigned most = 65536;
    app.count({.letter = "",
               .name = "--in-flight",
               .help = "max requests in flight at the same time; default: 256",
               .value = "N"},
              target, most);
}

void declare_columns(App& app, ListKind list, TableColumns& columns) {
    app.option({.letter = "",
                .name = "--key-column",
                .help = "the list is a CSV or TSV table, with the keys in the column of this "
                        "title, or number from 1",
                .value = "COLUMN"},
               columns.key);
    if (list != ListKind::keys) {
        app.option({.letter = "",
                    .name = "--value-column",
                    .help = "the column with the values",
                    .value = "COLUMN"},
                   columns.value);
    }
    if (list == ListKind::pairs) {
        app.flag({.letter = "",
                  .name = "--row-json",
                  .help = "the value is the whole row: a JSON object with a string for each title"},
                 columns.row_as_json)
            .excludes = {"--value-column"};
    }
    app.flag({.letter = "",
              .name = "--header",
              .help = "the first row has titles, although no column is named by its title"},
             columns.has_header);
    const Modes::Names all = {"--key-column", "--value-column", "--row-json", "--header"};
    app.modes().only_with({"--batch"}, Elsewhere::refused, all);
    app.modes().not_with(all, Elsewhere::refused, {"-0"});
}

ListFormat Batch::list_format() const {
    return {.is_csv = common_.format() == Format::csv,
            .is_tsv = common_.format() == Format::tsv && !settings_.omits_absent,
            .columns = settings_.columns};
}

Result<void> Batch::audit(const LineReader& reader) const {
    const Reporter reporter = common_.reporter();
    if (const std::string remark = reader.remark(); !remark.empty()) {
        reporter.advise(remark);
    }
    if (reader.has_listing_as_values()) {
        reporter.warn(
            "the values look like the columns of dyn-keys; dyn-get --prefix prints keys with "
            "values");
    }
    if (reader.lacks_header()) {
        reporter.remark("the first row was an item too; if it has titles, give --header");
    }
    auto audited = audit_.conclude(
        reporter, settings_.list == ListKind::keys && absent_ == done_ && failed_ == 0);
    if (audited && settings_.omits_absent && absent_ > 0) {
        reporter.warn("this format has no line for " + count_text(absent_, "absent key"));
    }
    return audited;
}

void Batch::begin(Client& client, Line& line, const Start& start) {
    if (settings_.list == ListKind::keys && common_.nul() && common_.format() == Format::tsv) {
        line.text.resize(without_listing_tail(line.text).size());
        if (line.text.contains('\t')) {
            line.wrong = Error{Code::bad_request,
                               "with -0 a TAB may be in a key or end it; use --format json"};
        }
    }
    auto ambiguous = AmbiguousLine::from(common_, line);
    if (ambiguous && !ambiguous->is_valid_row()) {
        line.text = ambiguous->whole;
        if (settings_.is_read_only) {
            ambiguous.reset();
        }
    }
    audit_.note(line);
    if (settings_.list == ListKind::pairs && settings_.columns.are_given() && !line.text.empty()) {
        audit_.note_key(line.text);
    }
    last_line_ = line.number;
    Finish finish = pipeline_->begin(line.text.size() + (line.value ? line.value->size() : 0));
    // TSV and CSV output has no place for a failed item, and warns of absent keys.
    if (settings_.list == ListKind::keys && !common_.nul() && !settings_.omits_absent) {
        finish = failing_damaged_json(line, std::move(finish));
    }
    if (!ambiguous) {
        start(client, line, std::move(finish));
        return;
    }
    const auto on_key = [&client, line, start, finish](Result<std::string> key) {
        if (!key) {
            key.error().message += "; for the first cells, give --key-column 1";
            finish(failed_item(line, "", key.error()));
            return;
        }
        start(client, {.number = line.number, .text = std::move(*key), .is_key = true}, finish);
    };
    resolve_line(client, *ambiguous, settings_.quorums, on_key);
}

void Batch::count(const Outcome& outcome) {
    failed_ += outcome.failed ? 1 : 0;
    absent_ += outcome.absent ? 1 : 0;
    conflicts_ += outcome.conflict ? 1 : 0;
    done_ += outcome.failed ? 0 : 1;
}

void Batch::print_finished() {
    std::string out;
    while (const auto outcome = pipeline_->take()) {
        count(*outcome);
        if (outcome->line) {
            out += *outcome->line + (outcome->is_whole ? "" : "\n");
        }
        if (outcome->complaint) {
            progress_.clear();
            outcome->complaint();
        }
    }
    if (!out.empty()) {
        write_data(out);
    }
}

Result<Feed> Batch::feed(Client& client, LineReader& reader, const Start& start) {
    using std::chrono::milliseconds;
    if (interrupted()) {
        return Feed::end();
    }
    auto line = reader.next();
    if (const auto titles = reader.take_guessed_titles()) {
        if (auto checked = check_titles(client, *titles, settings_); !checked) {
            return std::unexpected(checked.error());
        }
    }
    if (line) {
        has_read_ = false;
        begin(client, *line, start);
        return Feed::more();
    }
    if (reader.at_end()) {
        return Feed::end();
    }
    // Neither a slow writer of the list nor slow answers may block the other.
    if (std::exchange(has_read_, false)) {
        return Feed::later(milliseconds(pipeline_->empty() ? 0 : 1));
    }
    has_read_ = true;
    const auto filled = reader.fill(milliseconds(pipeline_->empty() ? 100 : 0));
    return filled ? Result<Feed>(Feed::more()) : std::unexpected(filled.error());
}

int Batch::run(const Start& start) {
    auto reader = LineReader::open(settings_.source, common_.separator(), longest_line,
                                   settings_.list, list_format());
    if (!reader) {
        return common_.reporter().error(reader.error(), "--batch");
    }
    auto client = open_bulk_client(common_, settings_.in_flight);
    if (!client) {
        return common_.reporter().error(client.error());
    }
    pipeline_.emplace(*client);
    catch_interrupt();
    const auto begun = std::chrono::steady_clock::now();
    const Start limit_line = [&](Client& to, const Line& line, Finish finish) {
        if (line.too_long) {
            finish(failed_item(line, "", Error{Code::too_large, "the line is longer than 16 MiB"}));
        } else {
            start(to, line, std::move(finish));
        }
    };
    const auto pumped = pipeline_->run([&] { return feed(*client, *reader, limit_line); },
                                       [&] {
                                           print_finished();
                                           progress_.show(done_, failed_, reader->share_read());
                                           return Result<void>();
                                       });
    progress_.clear();
    if (!pumped) {
        const int exit = common_.reporter().error(pumped.error(), "--batch");
        if (last_line_ == 0) {
            return exit;
        }
    }
    if (const auto audited = audit(*reader); !audited) {
        return common_.reporter().error(audited.error(), "--batch");
    }
    const std::chrono::duration<double> seconds = std::chrono::steady_clock::now() - begun;
    const int exit = summarise(seconds.count(), interrupted());
    return pumped ? exit : exits::partial;
}

int Batch::summarise(double seconds, bool stopped) const {
    const double rate = seconds > 0 ? static_cast<double>(done_) / seconds : 0;
    if (common_.format_given() && common_.json()) {
        const nlohmann::ordered_json object = {
            {"schema", "dyn.batch/1"}, {"done", done_},           {"failed", failed_},
            {"absent", absent_},       {"conflicts", conflicts_}, {"last_line", last_line_},
            {"interrupted", stopped},  {"seconds", seconds},      {"rate", rate}};
        stopped ? write_error(dumped(object) + "\n") : write_note(dumped(object) + "\n");
    } else {
        // An absent key was not read, deleted or merged.
        std::string text = fmt::format("{} {}", done_ - absent_, settings_.verb);
        text += conflicts_ > 0 ? fmt::format(" ({} with several siblings)", conflicts_) : "";
        text += absent_ > 0 ? fmt::format(", {} absent", absent_) : "";
        text += fmt::format(", {} failed in {:.1f} s ({:.0f}/s)", failed_, seconds, rate);
        text += stopped ? fmt::format("; interrupted after line {}", last_line_) : "";
        if (stopped) {
            return common_.reporter().partial(text);
        }
        common_.reporter().remark(text);
    }
    return failed_ > 0 || stopped ? exits::partial : exits::done;
}

}  // namespace dynamo::cli
