#include "cli/repair/salvage.h"

#include <fmt/format.h>
#include <unistd.h>

#include <filesystem>
#include <nlohmann/json.hpp>

#include "cli/common/io/interrupt.h"
#include "daemon/salvage/directory.h"

namespace dynamo::cli {
namespace {

bool is_within(const std::string& file, const std::string& directory) {
    std::error_code ignored;
    const auto inner = std::filesystem::weakly_canonical(
        std::filesystem::absolute(behind_links(file), ignored), ignored);
    const auto outer = std::filesystem::canonical(directory, ignored);
    return !ignored && std::ranges::mismatch(outer, inner).in1 == outer.end();
}

}  // namespace

void SalvageCommand::build(App& app) {
    App& command = app.verb("salvage", "write a dump of what is left in a stopped node's files");
    command.operands({.name = "DIR",
                      .help = "a data directory, or one shard in it; it is not changed",
                      .least = 1,
                      .most = 1},
                     directory_);
    command.option(
        {.letter = "-o",
         .name = "--output",
         .help = "write the dump to this file; an incomplete one does not replace an existing "
                 "file, and is then kept as FILE.incomplete; -: standard output",
         .value = "FILE"},
        output_);
    command.after_run([](int) {});  // no node is asked
    command.action([this] { return run(); });
}

Result<void> SalvageCommand::write_dump(OutputFile& file) {
    const Reporter reporter = common_.reporter();
    const auto done = salvage_directory(
        directory_.front().text,
        {.head = [&](const DumpHead& head,
                     const DumpOrigin& origin) { return file.write(writer_.head(head, origin)); },
         .record = [&](std::string_view key,
                       const KeyState& state) { return file.write(writer_.record(key, state)); },
         .damaged_key =
             [&](std::string_view key, const std::string& why) {
                 progress_.clear();
                 unread_.key(common_.key_text(std::string(key)), {Code::corrupt, why}, reporter);
             },
         .incomplete_partition =
             [&](unsigned partition, const std::string& why) {
                 progress_.clear();
                 unread_.partition(partition, {Code::corrupt, "keys may be missing: " + why},
                                   reporter);
             },
         .remark = [&](const std::string& text) { reporter.remark(text); },
         .progress = [&](double share) -> Result<void> {
             progress_.show(writer_.records(), unread_.keys(), share);
             return interrupted() ? fail(Code::internal, "interrupted") : Result<void>{};
         }});
    progress_.clear();
    if (!done) return done;
    const auto ended = file.write(writer_.tail(unread_.keys(), unread_.partitions()));
    if (!ended) return ended;
    // The file may be the last good backup.
    std::error_code missing;
    if (unread_.none() || std::filesystem::file_size(output_, missing) == 0 || missing)
        return file.keep();
    const auto kept = file.keep_incomplete();
    if (!kept) return std::unexpected(kept.error());
    if (!kept->empty()) reporter.remark(output_ + " is unchanged; the new dump is " + *kept);
    return {};
}

int SalvageCommand::summarize() const {
    if (common_.json()) {
        const std::string line = dumped({{"schema", common_.reporter().schema()},
                                         {"records", writer_.records()},
                                         {"root", writer_.root()},
                                         {"unread_keys", unread_.keys()},
                                         {"unread_partitions", unread_.partitions()},
                                         {"complete", unread_.none()}}) +
                                 "\n";
        // Standard output may be the dump.
        output_ == "-" ? write_note(line) : static_cast<void>(write_out(line));
        return unread_.none() ? exits::done : exits::partial;
    }
    const std::string text = fmt::format("{} {} salvaged", writer_.records(),
                                         writer_.records() == 1 ? "record" : "records");
    if (!unread_.none())
        return common_.reporter().partial(text + "; " + unread_.text() +
                                          "; dyn-load loads the rest");
    common_.reporter().remark(text + "; nothing is missing");
    return exits::done;
}

int SalvageCommand::run() {
    const Reporter reporter = common_.reporter();
    if (output_.empty() || (output_ == "-" && ::isatty(STDOUT_FILENO) == 1))
        return reporter.usage({Code::bad_request, "name the file for the dump with -o FILE"});
    if (output_ != "-" && is_within(output_, directory_.front().text))
        return reporter.usage(
            {Code::bad_request,
             output_ +
                 " is in the damaged directory; write the dump elsewhere, best to another disk"});
    catch_interrupt();
    auto file = OutputFile::open(output_, OutputFile::Readers::owner);
    if (!file) return reporter.error(file.error());
    // The partial file has to go before a signal ends the process.
    const auto written = [&] {
        OutputFile dump = std::move(*file);
        return write_dump(dump);
    }();
    if (written) return summarize();
    return interrupted() ? reporter.partial("interrupted; nothing is kept")
                         : reporter.error(written.error());
}

}  // namespace dynamo::cli
