#include "cli/common/bulk/batch.h"

#include <fmt/format.h>

#include <chrono>
#include <nlohmann/json.hpp>
#include <utility>

#include "cli/common/io/interrupt.h"
#include "cli/common/io/terminal.h"

namespace dynamo::cli {
namespace {

// Fits a value of the usual size limit with every byte escaped.
constexpr std::size_t longest_line = 16u << 20;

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
               .help = "requests in flight at the same time; default: 256",
               .value = "N"},
              target, most);
}

void Batch::begin(Client& client, const Line& line, const Start& start) {
    last_line_ = line.number;
    start(client, line, requests_.begin(line.text.size() + (line.value ? line.value->size() : 0)));
}

void Batch::count(const Outcome& outcome) {
    failed_ += outcome.failed ? 1 : 0;
    absent_ += outcome.absent ? 1 : 0;
    conflicts_ += outcome.conflict ? 1 : 0;
    done_ += outcome.failed ? 0 : 1;
}

void Batch::print_finished() {
    std::string out;
    while (const auto outcome = requests_.take()) {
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

Result<void> Batch::pump(Client& client, LineReader& reader, const Start& start) {
    using std::chrono::milliseconds;
    while (requests_.has_room()) {
        const auto line = reader.next();
        if (!line) {
            break;
        }
        begin(client, *line, start);
    }
    if (requests_.has_room() && !reader.at_end()) {
        // Neither a slow writer of the list nor slow answers may block the other.
        if (const auto filled = reader.fill(milliseconds(requests_.running() > 0 ? 0 : 100));
            !filled) {
            return filled;
        }
        client.poll(milliseconds(0));
        if (requests_.running() > 0 && requests_.has_room()) {
            client.poll(milliseconds(1));
        }
        return {};
    }
    if (requests_.running() > 0) {
        client.poll(milliseconds(50));
    }
    return {};
}

int Batch::run(const Start& start) {
    if (common_.format() == Format::csv) {
        settings_.list =
            settings_.list == ListKind::pairs ? ListKind::csv_pairs : ListKind::csv_keys;
    }
    auto reader =
        LineReader::open(settings_.source, common_.separator(), longest_line, settings_.list);
    if (!reader) {
        return common_.reporter().error(reader.error(), "--batch");
    }
    auto client = common_.open_client();
    if (!client) {
        return common_.reporter().error(client.error());
    }
    catch_interrupt();
    const auto begun = std::chrono::steady_clock::now();
    Result<void> pumped;
    const auto limit_line = [&](Client& to, const Line& line, Finish finish) {
        if (line.too_long) {
            finish(failed_item(line, "", Error{Code::too_large, "the line is longer than 16 MiB"}));
        } else {
            start(to, line, std::move(finish));
        }
    };
    while (pumped && !interrupted() && !reader->at_end()) {
        pumped = pump(*client, *reader, limit_line);
        print_finished();
        progress_.show(done_, failed_, reader->share_read());
    }
    while (requests_.running() > 0) {
        client->poll(std::chrono::milliseconds(50));
        print_finished();
        progress_.show(done_, failed_, std::nullopt);
    }
    print_finished();
    progress_.clear();
    if (!pumped) {
        const int exit = common_.reporter().error(pumped.error(), "--batch");
        if (last_line_ == 0) {
            return exit;
        }
    }
    if (const std::string remark = reader->remark(); !remark.empty()) {
        common_.reporter().remark(remark);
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
