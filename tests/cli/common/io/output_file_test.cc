#include "cli/common/io/output_file.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <future>

#include "cli/common/io/files.h"

namespace dynamo::cli {
namespace {

class OutputFiles : public testing::Test {
  protected:
    std::string path(const std::string& name) const { return scratch_->path() / name; }
    std::string file(const std::string& name, const std::string& text) const {
        std::ofstream(path(name), std::ios::binary) << text;
        return path(name);
    }
    std::string text(const std::string& name) const { return read_file(path(name), 1000).value(); }
    unsigned mode(const std::string& name) const {
        struct stat status{};
        EXPECT_EQ(::stat(path(name).c_str(), &status), 0);
        return status.st_mode & 07777u;
    }
    std::size_t count() const {
        return static_cast<std::size_t>(
            std::distance(std::filesystem::directory_iterator(scratch_->path()),
                          std::filesystem::directory_iterator()));
    }

    Result<ScratchDirectory> scratch_ = ScratchDirectory::make();
};

using output_file = OutputFiles;

TEST_F(output_file, replaces_the_old_one_only_when_it_is_complete) {
    file("f", "old");
    {
        auto broken_off = OutputFile::open(path("f"));
        ASSERT_TRUE(broken_off);
        ASSERT_TRUE(broken_off->write("half"));
        EXPECT_EQ(text("f"), "old");
    }
    EXPECT_EQ(text("f"), "old");
    EXPECT_EQ(count(), 1u);
    ASSERT_TRUE(write_file(path("f"), "new"));
    EXPECT_EQ(text("f"), "new");
    EXPECT_EQ(count(), 1u);
}

TEST_F(output_file, keeps_what_is_incomplete_beside_the_old_one) {
    file("f", "old");
    auto part = OutputFile::open(path("f"));
    ASSERT_TRUE(part && part->write("part"));
    EXPECT_EQ(part->keep_incomplete().value(), path("f.incomplete"));
    EXPECT_EQ(text("f"), "old");
    EXPECT_EQ(text("f.incomplete"), "part");
    auto whole = OutputFile::open(path("f"));
    ASSERT_TRUE(whole && whole->write("whole") && whole->keep());
    whole->remove_incomplete();
    EXPECT_EQ(text("f"), "whole");
    EXPECT_EQ(count(), 1u);
}

TEST_F(output_file, has_the_permissions_of_the_one_that_it_replaces) {
    const mode_t before = ::umask(027);
    ASSERT_TRUE(write_file(path("new"), "x"));
    EXPECT_EQ(mode("new"), 0640u);
    {
        auto dump = OutputFile::open(path("dump"), OutputFile::Readers::owner);
        ASSERT_TRUE(dump && dump->keep());
    }
    EXPECT_EQ(mode("dump"), 0600u);
    ASSERT_EQ(::chmod(path("new").c_str(), 0664), 0);
    ASSERT_TRUE(write_file(path("new"), "y"));
    EXPECT_EQ(mode("new"), 0664u);
    ::umask(before);
    if (::geteuid() == 0) {
        ASSERT_EQ(::chown(path("new").c_str(), 12, 34), 0);
        ASSERT_TRUE(write_file(path("new"), "z"));
        struct stat status{};
        ASSERT_EQ(::stat(path("new").c_str(), &status), 0);
        EXPECT_EQ(std::pair(status.st_uid, status.st_gid), std::pair(12u, 34u));
    }
}

TEST_F(output_file, does_not_replace_one_that_must_not_be_written_to) {
    ASSERT_EQ(::chmod(file("f", "old").c_str(), 0444), 0);
    ASSERT_EQ(::chmod(path(".").c_str(), 0777), 0);
    // Root may write to everything, so a child process tries it as another user.
    const auto is_refused = [this] {
        constexpr uid_t nobody = 65534;
        if (::geteuid() == 0 && ::setuid(nobody) != 0) return false;
        if (!write_file(path("beside it"), "new")) return false;
        const auto written = write_file(path("f"), "new");
        return !written && written.error().code == Code::bad_request;
    };
    EXPECT_EXIT(::_exit(is_refused() ? 0 : 1), testing::ExitedWithCode(0), "");
    EXPECT_EQ(text("f"), "old");
}

TEST_F(output_file, follows_links_and_leaves_them) {
    std::filesystem::create_directory(path("other"));
    file("other/real", "old");
    std::filesystem::create_symlink("other/real", path("link"));
    std::filesystem::create_symlink(path("link"), path("link to link"));
    std::filesystem::create_symlink("other/none yet", path("dangling"));
    ASSERT_TRUE(write_file(path("link to link"), "new"));
    EXPECT_EQ(text("other/real"), "new");
    ASSERT_TRUE(write_file(path("dangling"), "made"));
    EXPECT_EQ(text("other/none yet"), "made");
    ASSERT_TRUE(remove_file(path("link")));
    EXPECT_FALSE(std::filesystem::exists(path("other/real")));
    for (const char* name : {"link", "link to link", "dangling"}) {
        EXPECT_TRUE(std::filesystem::is_symlink(path(name))) << name;
    }
}

TEST_F(output_file, writes_to_pipes_and_devices_as_they_are) {
    ASSERT_EQ(::mkfifo(path("pipe").c_str(), 0600), 0);
    auto reader = std::async(std::launch::async, [&] { return text("pipe"); });
    ASSERT_TRUE(remove_file(path("pipe")));
    ASSERT_TRUE(write_file(path("pipe"), "through"));
    EXPECT_EQ(reader.get(), "through");
    EXPECT_TRUE(std::filesystem::is_fifo(path("pipe")));

    // Like /dev/null and /dev/full, but expendable.
    constexpr unsigned null = 3;
    constexpr unsigned full = 7;
    if (::mknod(path("null").c_str(), S_IFCHR | 0600, ::makedev(1, null)) != 0 ||
        ::mknod(path("full").c_str(), S_IFCHR | 0600, ::makedev(1, full)) != 0 ||
        ::access(path("null").c_str(), W_OK) != 0) {
        GTEST_SKIP() << "no device can be made here";
    }
    const auto lost = write_file(path("full"), "x");
    if (lost || lost.error().code == Code::bad_request) {
        GTEST_SKIP() << "devices cannot be used here";
    }
    EXPECT_EQ(exit_code_of(lost.error().code), 8);
    ASSERT_TRUE(write_file(path("null"), "x"));
    ASSERT_TRUE(remove_file(path("null")));
    EXPECT_TRUE(std::filesystem::is_character_file(path("null")));
}

TEST_F(output_file, goes_on_where_an_open_descriptor_is) {
    const int open = ::open(file("log", "before ").c_str(), O_WRONLY | O_APPEND);
    ASSERT_GE(open, 0);
    ASSERT_TRUE(write_file("/dev/fd/" + std::to_string(open), "after"));
    ::close(open);
    EXPECT_EQ(text("log"), "before after");
}

TEST_F(output_file, takes_over_from_killed_writers_but_not_from_living_ones) {
    file("f.partial", "left by a killed one");
    file("f.partial-2", "by another");
    auto first = OutputFile::open(path("f"));
    ASSERT_TRUE(first && first->write("first"));
    EXPECT_EQ(count(), 1u);
    auto second = OutputFile::open(path("f"));
    ASSERT_TRUE(second && second->write("second"));
    EXPECT_EQ(count(), 2u);
    ASSERT_TRUE(first->keep());
    EXPECT_EQ(text("f"), "first");
    ASSERT_TRUE(second->keep());
    EXPECT_EQ(text("f"), "second");
    EXPECT_EQ(count(), 1u);
}

TEST_F(output_file, that_cannot_be_named_so_is_refused) {
    for (const std::string& name : {path("none/f"), scratch_->path().string(), std::string()}) {
        EXPECT_EQ(OutputFile::open(name).error().code, Code::bad_request) << name;
    }
}

}  // namespace
}  // namespace dynamo::cli
