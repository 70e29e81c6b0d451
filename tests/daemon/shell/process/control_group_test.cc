#include "daemon/shell/process/control_group.h"

#include <gtest/gtest.h>

#include <fstream>
#include <limits>
#include <sstream>
#include <string>

#include "tests/daemon/shell/temporary_directory.h"

namespace dynamo {
namespace {

constexpr std::uint64_t none = std::numeric_limits<std::uint64_t>::max();

class MemoryLimit : public testing::Test {
  protected:
    void write(const std::string& file, const std::string& text) {
        const auto path = root_.path() / file;
        std::filesystem::create_directories(path.parent_path());
        std::ofstream(path) << text << "\n";
    }
    [[nodiscard]] std::uint64_t limit(const std::string& groups) const {
        std::istringstream lines(groups);
        return memory_limit(lines, root_.path());
    }

  private:
    TemporaryDirectory root_;
};

TEST_F(MemoryLimit, is_that_of_the_service) {
    write("system.slice/dynamod.service/memory.max", "1000");
    EXPECT_EQ(limit("0::/system.slice/dynamod.service\n"), 1000u);
    EXPECT_EQ(limit("0::/system.slice/other.service\n"), none);
}

TEST_F(MemoryLimit, of_a_slice_binds_its_services) {
    write("system.slice/memory.max", "500");
    write("system.slice/dynamod.service/memory.max", "max");
    EXPECT_EQ(limit("0::/system.slice/dynamod.service\n"), 500u);
}

TEST_F(MemoryLimit, is_where_the_kernel_begins_to_throttle) {
    write("unit/memory.max", "1000");
    write("unit/memory.high", "800");
    EXPECT_EQ(limit("0::/unit\n"), 800u);
}

TEST_F(MemoryLimit, is_found_in_a_container) {
    write("memory.max", "700");
    EXPECT_EQ(limit("0::/\n"), 700u);
}

TEST_F(MemoryLimit, is_found_in_a_container_of_the_first_version) {
    write("memory/memory.limit_in_bytes", "300");
    EXPECT_EQ(limit("5:cpu,cpuacct:/docker/12ab\n4:memory:/docker/12ab\n"), 300u);
}

TEST_F(MemoryLimit, is_unknown_without_control_groups) {
    EXPECT_EQ(limit(""), none);
    EXPECT_EQ(limit("nonsense\n0::/\n"), none);
}

}  // namespace
}  // namespace dynamo
