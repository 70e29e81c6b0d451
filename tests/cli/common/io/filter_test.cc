#include "cli/common/io/filter.h"

#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>

#include "cli/common/io/files.h"

namespace dynamo::cli {
namespace {

TEST(commands, are_given_files_after_their_words) {
    const auto scratch = ScratchDirectory::make();
    ASSERT_TRUE(scratch);
    const auto names = write_values(scratch->path() / "s", {"b\na\n", "c\na\n"});
    ASSERT_TRUE(names);
    EXPECT_EQ(run_command("sort -u", *names), "a\nb\nc\n");
    EXPECT_EQ(run_command("cat \"$2\" \"$1\" | head -1", *names), "c\n");
    EXPECT_EQ(run_command("cat \"$@\" | sort -u", *names), "a\nb\nc\n");
    EXPECT_EQ(run_command("printf 'a\\0b' #", *names), std::string("a\0b", 3));
}

TEST(commands, that_fail_give_no_output) {
    const auto failed = run_command("echo half; exit 3 #", {});
    ASSERT_FALSE(failed);
    EXPECT_NE(failed.error().message.find("exited with 3"), std::string::npos);
    EXPECT_NE(run_command("kill -9 $$ #", {}).error().message.find("signal 9"), std::string::npos);
    EXPECT_NE(run_filter({"/no/such/program"}, "x").error().message.find("cannot be run"),
              std::string::npos);
}

TEST(commands, may_read_all_some_or_none_of_their_input) {
    const std::string input(1'000'000, 'x');
    EXPECT_EQ(run_filter({"cat"}, input), input);
    EXPECT_EQ(run_filter({"head", "-c", "3"}, input), "xxx");
    EXPECT_EQ(run_filter({"sh", "-c", "exec <&-; echo done"}, input), "done\n");
    EXPECT_EQ(run_filter({"cat"}, ""), "");
    EXPECT_EQ(run_command("cat #", {}, CommandInput::nothing), "");
}

TEST(commands, that_print_without_end_are_stopped) {
    for (const std::string command :
         {"exec yes #", "yes #", "trap '' TERM PIPE; while :; do echo x; done 2>/dev/null #"}) {
        const auto endless = run_command(command, {}, CommandInput::nothing, 100'000);
        ASSERT_FALSE(endless) << command;
        EXPECT_EQ(endless.error().code, Code::too_large) << endless.error().message;
    }
}

TEST(commands, that_close_their_output_are_waited_for) {
    EXPECT_FALSE(run_command("echo early; exec >&-; sleep 0.2; exit 5 #", {}));
    EXPECT_EQ(run_command("echo early; exec >&-; sleep 0.2 #", {}), "early\n");
}

TEST(commands, that_leave_a_process_behind_do_not_hang) {
    // What it prints soon after still counts: tee >(sort) does so.
    EXPECT_EQ(run_command("(sleep 0.3; echo late) & echo soon #", {}), "soon\nlate\n");
    EXPECT_EQ(run_command("timeout 20 sleep 20 >/dev/null 2>&1 & echo one #", {}), "one\n");
    const auto begun = std::chrono::steady_clock::now();
    const auto held = run_command("timeout 60 sleep 60 2>/dev/null & echo one #", {});
    ASSERT_FALSE(held);
    EXPECT_NE(held.error().message.find("background process"), std::string::npos);
    EXPECT_LT(std::chrono::steady_clock::now() - begun, std::chrono::seconds(50));
}

}  // namespace
}  // namespace dynamo::cli
