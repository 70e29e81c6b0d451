#include "cli/common/io/exit.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "cli/common/io/interrupt.h"
#include "cli/common/io/output.h"

namespace dynamo::cli {

int exit_status_of(const Error& error) {
    const int exit = exit_code_of(error.code);
    if (error.applied == Applied::no || exit == exits::server) {
        return exit;
    }
    if (error.applied == Applied::maybe) {
        return exits::maybe_applied;
    }
    // The write has succeeded, and a later step has failed.
    if (exit == exits::conflict || exit == exits::refused) {
        return exit;
    }
    return exit == exits::usage ? exits::server : exits::maybe_applied;
}

std::string advice_for(const Error& error) {
    if (error.applied != Applied::no && exit_status_of(error) == exits::maybe_applied) {
        return "it may have been applied: read the key before writing it again";
    }
    switch (error.code) {
        case Code::unreachable:
            return "name another node with --seed or $DYN_SEEDS, or start one with dynamod or "
                   "dyn-cluster";
        case Code::not_joined:
            return "run dyn-ring join ADDRESS, then dyn-ring commit";
        case Code::too_few_nodes:
            return "nothing was written; see dyn-ring status, or require fewer replicas with -w or "
                   "-r";
        case Code::busy:
            return "nothing was written; try again";
        case Code::quorum_not_met:
        case Code::timed_out:
            return "try again, or see dyn-ring status";
        case Code::conflict:
            return "list them with dyn-get --all, then merge them with dyn-merge or replace them "
                   "with dyn-put --overwrite";
        case Code::bad_context:
            return "get a new one with dyn-get -C FILE KEY";
        case Code::wrong_cluster:
            return "check --cluster and --seed";
        case Code::unknown_op:
            return "this node runs an older release than the tool; upgrade it first";
        case Code::stale_plan:
            return "make a new plan with dyn-ring plan";
        case Code::storage_full:
            return "free disk space on that node";
        case Code::storage:
        case Code::corrupt:
        case Code::internal:
            return error.node.empty() ? "" : "see that node's log";
        default:
            return "";
    }
}

int Reporter::error(const Error& error, const std::string& about, const std::string& advice) const {
    const int exit = exit_status_of(error);
    if (error.message.empty() && lost_output() != 0) {
        return exit;  // run_tool() prints the reason
    }
    // Many messages already say what to do, after a semicolon.
    const bool complete = error.message.find("; ") != std::string::npos;
    const std::string next = !advice.empty() ? advice : complete ? "" : advice_for(error);
    if (json_) {
        nlohmann::ordered_json object = {{"schema", "dyn.error/1"}, {"tool", program_}};
        object.update(error_fields(error));
        if (!about.empty()) {
            object["about"] = as_utf8(shortened(about));
        }
        if (!next.empty()) {
            object["next"] = next;
        }
        write_error(dumped(object) + "\n");
        return exit;
    }
    std::string line = program_ + ": ";
    line += about.empty() ? "" : printable(shortened(about)) + ": ";
    line += printable(error.message);
    // Most messages of the library contain the address.
    const bool named = error.node.empty() || error.message.find(error.node) != std::string::npos;
    line += named ? "" : fmt::format(" (node {})", printable(error.node));
    line += next.empty() ? "" : "; " + next;
    write_error(line + "\n");
    return exit;
}

int Reporter::error_after_write(Error error, const std::string& about,
                                const std::string& advice) const {
    error.applied = Applied::yes;
    return this->error(error, about, advice);
}

int Reporter::usage(const Error& error, const std::string& advice) const {
    return this->error(error, {}, advice.empty() ? fmt::format("see {} --help", program_) : advice);
}

void Reporter::remark(const std::string& text) const {
    if (!json_) {
        write_note(fmt::format("{}: {}\n", program_, text));
    }
}

std::string Reporter::warning_line(const std::string& text) const {
    if (json_) {
        return dumped({{"schema", "dyn.warning/1"}, {"tool", program_}, {"message", text}}) + "\n";
    }
    return fmt::format("{}: warning: {}\n", program_, printable(text));
}

void Reporter::warn(const std::string& text) const { write_error(warning_line(text)); }

void Reporter::advise(const std::string& text) const { write_note(warning_line(text)); }

int Reporter::no(const std::string& text) const {
    remark(text);
    return exits::no;
}

int Reporter::partial(const std::string& text) const {
    json_ ? warn(text) : write_error(fmt::format("{}: {}\n", program_, text));
    return exits::partial;
}

std::string Reporter::schema() const {
    std::string name = program_;
    std::ranges::replace(name, '-', '.');
    return name + "/1";
}

}  // namespace dynamo::cli
