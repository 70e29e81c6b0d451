// Keys that become files, and files that become keys.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <filesystem>
#include <fstream>

#include "cli/common/io/files.h"
#include "cli/get/directory_writer.h"
#include "cli/load/file_walk.h"

namespace dynamo::cli {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;
using testing::UnorderedElementsAre;

class Directory : public testing::Test {
  protected:
    void SetUp() override { ASSERT_TRUE(writer_.open(root_)); }
    [[nodiscard]] std::string content(const std::string& name) const {
        return read_file(scratch_->path() / name, 1000).value_or("(none)");
    }

    Result<ScratchDirectory> scratch_ = ScratchDirectory::make();
    std::string root_ = scratch_->path() / "out";
    DirectoryWriter writer_;
};
using directory = Directory;

TEST_F(directory, gets_a_file_for_each_name) {
    EXPECT_EQ(writer_.write("a", "1"), true);
    EXPECT_EQ(writer_.write("b/c d/\xFF\n", ""), true);
    EXPECT_EQ(content("out/a"), "1");
    EXPECT_EQ(content("out/b/c d/\xFF\n"), "");
    EXPECT_TRUE(writer_.sync());
}

TEST_F(directory, keeps_files_that_have_not_changed_and_their_permissions) {
    ASSERT_TRUE(writer_.write("a", "1"));
    const std::string path = root_ + "/a";
    ASSERT_EQ(::chmod(path.c_str(), 0640), 0);
    struct stat before{};
    struct stat after{};
    ASSERT_EQ(::stat(path.c_str(), &before), 0);
    EXPECT_EQ(writer_.write("a", "1"), false);
    ASSERT_EQ(::stat(path.c_str(), &after), 0);
    EXPECT_EQ(after.st_ino, before.st_ino);
    EXPECT_EQ(writer_.write("a", "2"), true);
    ASSERT_EQ(::stat(path.c_str(), &after), 0);
    EXPECT_EQ(after.st_mode & 0777, 0640u);
    EXPECT_EQ(content("out/a"), "2");
}

TEST_F(directory, is_never_left) {
    std::ofstream(scratch_->path() / "precious") << "old";
    std::filesystem::create_directory(scratch_->path() / "elsewhere");
    std::filesystem::create_directory_symlink(scratch_->path() / "elsewhere",
                                              scratch_->path() / "out/link");
    std::filesystem::create_symlink(scratch_->path() / "precious", scratch_->path() / "out/file");
    const std::string outside = scratch_->path() / "precious";
    for (const std::string& name :
         {std::string("../precious"), outside, std::string("a/../../precious"), std::string("a//b"),
          std::string("a/"), std::string("."), std::string(""), std::string("a\0b", 3)}) {
        const auto written = writer_.write(name, "new");
        ASSERT_FALSE(written) << name;
        EXPECT_EQ(written.error().code, Code::bad_request);
    }
    const auto through = writer_.write("link/a", "new");
    ASSERT_FALSE(through);
    EXPECT_THAT(through.error().message, HasSubstr("a link, which is not followed"));
    // A link in the place of the file is replaced itself.
    EXPECT_EQ(writer_.write("file", "new"), true);
    EXPECT_EQ(content("precious"), "old");
    EXPECT_TRUE(std::filesystem::is_empty(scratch_->path() / "elsewhere"));
}

TEST_F(directory, has_no_file_below_a_file) {
    ASSERT_TRUE(writer_.write("a", "1"));
    EXPECT_FALSE(writer_.write("a/b", "2"));
    ASSERT_TRUE(writer_.write("c/d", "1"));
    EXPECT_FALSE(writer_.write("c", "2"));
    EXPECT_EQ(content("out/a"), "1");
    EXPECT_EQ(content("out/c/d"), "1");
}

TEST_F(directory, is_walked_without_following_links) {
    ASSERT_TRUE(writer_.write("a", ""));
    ASSERT_TRUE(writer_.write("b/.c", ""));
    std::filesystem::create_directory(root_ + "/empty");
    std::filesystem::create_directory_symlink(root_, root_ + "/b/root");
    for (const std::string& root : {root_, root_ + "/"}) {
        FileWalk walk(root);
        std::vector<std::string> names;
        for (auto path = walk.next(); path && *path; path = walk.next()) {
            names.push_back(walk.name_of(**path));
        }
        EXPECT_THAT(names, UnorderedElementsAre("a", "b/.c"));
        EXPECT_EQ(walk.take_left_out().size(), 1u);
        EXPECT_THAT(walk.take_left_out(), IsEmpty());
    }
}

}  // namespace
}  // namespace dynamo::cli
