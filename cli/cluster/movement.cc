#include "cli/cluster/movement.h"

#include <fmt/format.h>
#include <unistd.h>

#include <filesystem>
#include <sstream>
#include <string>
#include <system_error>

#include "cli/cluster/process.h"

namespace dynamo::cli {
namespace {

using std::chrono::milliseconds;

constexpr auto longest_rest = std::chrono::seconds(10);
// Less activity than this within that time counts as no progress.
constexpr milliseconds least_processor{100};
constexpr std::uint64_t least_bytes = 1u << 20;

/// Returns the fields after the name in a stat file: the state and numbers, see proc(5).
std::istringstream behind_name(const std::filesystem::path& path) {
    const std::string text = contents_of(path);
    const auto name_end = text.rfind(')');
    return std::istringstream(name_end == std::string::npos ? "" : text.substr(name_end + 1));
}

std::uint64_t number_after(const std::string& text, const std::string& name) {
    std::uint64_t number = 0;
    if (const auto at = text.find("\n" + name + ": "); at != std::string::npos) {
        std::istringstream(text.substr(at + name.size() + 3)) >> number;
    }
    return number;
}

}  // namespace

Movement::Movement(pid_t process)
    : process_(process),
      first_(look()),
      last_(first_),
      moved_(first_),
      moved_at_(std::chrono::steady_clock::now()) {}

Movement::Sample Movement::look() const {
    const std::filesystem::path directory = fmt::format("/proc/{}", process_);
    Sample sample;
    auto fields = behind_name(directory / "stat");
    constexpr int before_times = 11;
    std::string skipped;
    for (int field = 0; field < before_times; ++field) {
        fields >> skipped;
    }
    std::int64_t user = 0;
    std::int64_t system = 0;
    if (fields >> user >> system) {
        sample.processor = milliseconds((user + system) * 1000 / ::sysconf(_SC_CLK_TCK));
    }
    const std::string io = contents_of(directory / "io");
    sample.read = number_after(io, "read_bytes");
    sample.written = number_after(io, "write_bytes");
    return sample;
}

bool Movement::waits_for_disk() const {
    std::error_code error;
    const std::filesystem::path threads = fmt::format("/proc/{}/task", process_);
    for (std::filesystem::directory_iterator thread(threads, error), end; !error && thread != end;
         thread.increment(error)) {
        char state = ' ';
        behind_name(thread->path() / "stat") >> state;
        if (state == 'D') {
            return true;
        }
    }
    return false;
}

bool Movement::goes_on() {
    last_ = look();
    const auto now = std::chrono::steady_clock::now();
    if (last_.processor - moved_.processor >= least_processor ||
        last_.read + last_.written - moved_.read - moved_.written >= least_bytes ||
        waits_for_disk()) {
        moved_ = last_;
        moved_at_ = now;
    }
    return now - moved_at_ < longest_rest;
}

}  // namespace dynamo::cli
