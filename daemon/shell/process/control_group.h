// How much memory the control group of this process may use (cgroups(7)).
//
// A limit of a group also binds the groups below it. In a container of the first version of control
// groups, the kernel names the path on the host, and only the container's own group can be seen. So
// files of all groups on the path are read, and those that are missing are ignored.
//
// Threads: thread-safe
// Errors:  none: an unknown limit counts as none
#pragma once

#include <cstdint>
#include <filesystem>
#include <istream>

namespace dynamo {

/// Returns the lowest limit in bytes; the highest number if there is none. `groups` is the content
/// of /proc/self/cgroup, and `root` is where the groups are mounted: /sys/fs/cgroup.
[[nodiscard]] std::uint64_t memory_limit(std::istream& groups, const std::filesystem::path& root);

}  // namespace dynamo
