#include "daemon/shell/process/control_group.h"

#include <algorithm>
#include <fstream>
#include <limits>
#include <string>

namespace dynamo {
namespace {

constexpr std::uint64_t no_limit = std::numeric_limits<std::uint64_t>::max();

/// `path` begins with '/' and is below `root`.
std::uint64_t lowest_limit(const std::filesystem::path& root, const std::string& path,
                           const char* name) {
    std::uint64_t lowest = no_limit;
    std::filesystem::path group = root.native() + path;
    for (; group.native().size() >= root.native().size(); group = group.parent_path()) {
        std::ifstream file(group / name);
        std::uint64_t limit = 0;  // the file may say "max"
        if (file >> limit) lowest = std::min(lowest, limit);
    }
    return lowest;
}

}  // namespace

std::uint64_t memory_limit(std::istream& groups, const std::filesystem::path& root) {
    std::uint64_t lowest = no_limit;
    // "0::/system.slice/dynamod.service", or "4:memory:/docker/1234" in the first version.
    for (std::string line; std::getline(groups, line);) {
        const auto first = line.find(':');
        const auto second = line.find(':', first + 1);
        if (first == std::string::npos || second == std::string::npos) continue;
        const std::string controller = line.substr(first + 1, second - first - 1);
        const std::string path = line.substr(second + 1);
        if (controller.empty())
            lowest = std::min({lowest, lowest_limit(root, path, "memory.max"),
                               lowest_limit(root, path, "memory.high")});
        if (controller == "memory")
            lowest = std::min(lowest, lowest_limit(root / "memory", path, "memory.limit_in_bytes"));
    }
    return lowest;
}

}  // namespace dynamo
