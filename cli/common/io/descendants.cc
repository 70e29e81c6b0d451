#include "cli/common/io/descendants.h"

#include <fmt/format.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/common/io/output.h"

namespace dynamo::cli {
namespace {

pid_t process_in(std::string_view text) {
    pid_t process = 0;
    std::from_chars(text.data(), text.data() + text.size(), process);
    return process;
}

/// Returns the parent of a process; 0 if there is no such process.
pid_t parent_of(const std::filesystem::path& process) {
    // PID (NAME) STATE PARENT ...; the name can contain anything, so search its last parenthesis.
    std::ifstream file(process / "stat", std::ios::binary);
    std::string text;
    std::getline(file, text, '\0');
    const auto name_end = text.rfind(')');
    return name_end == std::string::npos || name_end + 4 >= text.size()
               ? 0
               : process_in(std::string_view(text).substr(name_end + 4));
}

/// Returns the children of this process, and with `is_deep` all below them, parents first.
std::vector<pid_t> processes_below(bool is_deep) {
    std::map<pid_t, std::vector<pid_t>> children;
    std::error_code error;
    std::filesystem::directory_iterator at("/proc", error);
    for (; !error && at != std::filesystem::directory_iterator(); at.increment(error)) {
        if (const pid_t process = process_in(at->path().filename().native()); process > 0) {
            children[parent_of(at->path())].push_back(process);
        }
    }
    std::vector<pid_t> found = std::exchange(children[::getpid()], {});
    for (std::size_t next = 0; is_deep && next < found.size(); ++next) {
        const auto more = std::exchange(children[found[next]], {});
        found.insert(found.end(), more.begin(), more.end());
    }
    return found;
}

}  // namespace

Descendants::Descendants() { ::prctl(PR_SET_CHILD_SUBREAPER, 1); }

void Descendants::terminate() {
    for (const pid_t process : processes_below(terminated_.empty())) {
        if (terminated_.insert(process).second) {
            send(process, SIGTERM);
            send(process, SIGCONT);
        }
    }
}

void Descendants::kill() {
    if (terminated_.empty()) {
        terminate();
    }
    for (const pid_t process : processes_below(true)) {
        send(process, SIGKILL);
    }
}

void Descendants::signal_other_groups(int signal, pid_t group) {
    for (const pid_t process : processes_below(true)) {
        if (::getpgid(process) != group) {
            send(process, signal);
            // A stopped process would not handle it.
            send(process, SIGCONT);
        }
    }
}

void Descendants::send(pid_t process, int signal) {
    if (::kill(process, signal) != 0 && errno == EPERM && !std::exchange(has_complained_, true)) {
        write_error(
            fmt::format("{}: process {} of the command belongs to another user and cannot be "
                        "ended; waiting for it\n",
                        program_invocation_short_name, process));
    }
}

}  // namespace dynamo::cli
