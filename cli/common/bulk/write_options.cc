#include "cli/common/bulk/write_options.h"

#include <nlohmann/json.hpp>

#include "cli/common/kv/key_io.h"
#include "cli/common/kv/pair_line.h"

namespace dynamo::cli {

void declare_w(App& app, unsigned& w) {
    app.count({.letter = "-w",
               .name = "",
               .help = "replicas that must store the write durably; default: the cluster's W",
               .value = "N"},
              w);
}

void WriteOptions::declare(App& app) {
    declare_w(app, w_);
    app.option(
        {.letter = "-C",
         .name = "--context",
         .help = "replace exactly the versions of this context: a file that dyn-get -C wrote, or "
                 "the token itself. After the write the file holds the new context",
         .value = "FILE|TOKEN"},
        context_);
    app.flag({.letter = "",
              .name = "--print-context",
              .help = "print the new context, for the next write"},
             print_context_);
    declare_trace(app, trace_);
}

void WriteOptions::declare_batch(App& app, const std::string& help, ListKind list) {
    app.option({.letter = "", .name = "--batch", .help = help, .value = "-|@FILE", .single = true},
               batch_);
    declare_columns(app, list, columns_);
    app.modes().only_with({"KEY"}, Elsewhere::refused, {"--context", "--print-context", "--trace"});
    declare_in_flight(app, in_flight_);
}

Result<void> WriteOptions::load_context() {
    if (!context_) {
        return {};
    }
    auto source = read_context(*context_);
    if (!source) {
        return std::unexpected(source.error());
    }
    source_ = std::move(*source);
    return {};
}

int WriteOptions::finish(const CommonOptions& common, const std::string& key,
                         const Stored& stored) const {
    if (source_ && source_->from_file) {
        if (const auto written = write_context(*context_, stored.context); !written) {
            return common.reporter().error_after_write(written.error(), key,
                                                       "the write itself succeeded");
        }
    }
    std::string out;
    if (common.json()) {
        nlohmann::ordered_json object = {{"schema", common.reporter().schema()}};
        put_bytes(object, "key", key);
        object["existed"] = stored.existed;
        object["context"] = to_text(stored.context);
        if (trace_) {
            object["trace"] = trace_json(named_trace(common, stored.trace));
        }
        out = dumped(object) + "\n";
    } else if (common.format() == Format::tsv) {
        const auto line = pair_line(common, key, to_text(stored.context));
        if (!line) {
            return common.reporter().error_after_write(line.error(), key,
                                                       "the write itself succeeded");
        }
        out = *line;
    } else if (print_context_) {
        out = to_text(stored.context) + "\n";
    }
    if (trace_ && !common.json()) {
        write_error(trace_text(named_trace(common, stored.trace)));
    }
    return out.empty() || write_out(out) ? exits::done : exits::server;
}

Batch::Settings WriteOptions::batch_settings(const std::string& verb) const {
    return {.source = *batch_,
            .in_flight = in_flight_,
            .verb = verb,
            .columns = columns_,
            .quorums = {.w = w_}};
}

}  // namespace dynamo::cli
