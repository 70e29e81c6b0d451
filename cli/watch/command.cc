#include "cli/watch/command.h"

#include <fmt/format.h>

#include <cstdlib>

#include "cli/common/io/filter.h"
#include "cli/common/kv/key_io.h"

namespace dynamo::cli {
namespace {

Result<std::string> input_of(const Got& got, const std::optional<std::string>& resolve) {
    const Values values = got.values();
    if (values.size() <= 1) {
        return values.empty() ? std::string() : values.front()->value;
    }
    if (!resolve) {
        return fail(Code::conflict, fmt::format("{} siblings", values.size()));
    }
    if (*resolve == "newest") {
        return newest(values).value;
    }
    return run_on_values(resolve->substr(4), bytes_of(values), CommandInput::nothing);
}

}  // namespace

std::string kind_of(const Got& got) {
    const std::size_t values = got.values().size();
    return values == 0 ? "deleted" : values == 1 ? "value" : "conflict";
}

Result<void> run_for(const CommonOptions& common, const Change& change,
                     const WatchCommand& command) {
    const auto input = input_of(change.got, command.resolve);
    if (!input) {
        return std::unexpected(input.error());
    }
    const std::string key = common.key_text(change.key);
    if (key.find('\0') != std::string::npos) {
        return fail(Code::bad_request,
                    "the key has a NUL, which no variable can hold; use --key-encoding hex");
    }
    ::setenv("DYN_WATCH_KEY", key.c_str(), 1);
    ::setenv("DYN_WATCH_KIND", kind_of(change.got).c_str(), 1);
    ::setenv("DYN_WATCH_CURRENT", change.current ? "1" : "0", 1);
    ::setenv("DYN_WATCH_CONTEXT", to_text(change.got.context).c_str(), 1);
    return run_handler(command.words, *input);
}

}  // namespace dynamo::cli
