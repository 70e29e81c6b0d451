// What the tests of Berkeley DB share: an environment in a directory of its own, opened and closed
// at will, and the bytes beneath it.
//
// Threads: one
#pragma once

#include <fcntl.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "daemon/fs/files.h"
#include "daemon/storage/open.h"
#include "tests/daemon/storage/opaque_rows.h"
#include "tests/daemon/storage/scratch.h"

namespace dynamo {

class BdbTest : public testing::Test {
  protected:
    BdbTest() {
        options_.directory = scratch_.path() / "environment";
        options_.cache_bytes = 4u << 20;
        options_.partitions = 8;
        options_.rules = &opaque_rows;
        options_.ballast_bytes = 1u << 20;
        options_.log = [this](StorageNotice, std::string text) {
            const std::lock_guard guard(notices_lock_);
            notices_ += text + "\n";
        };
    }

    void open() {
        auto opened = open_storage(options_);
        ASSERT_TRUE(opened) << opened.error().message << "\n" << notices_;
        storage_ = std::move(*opened);
    }
    void close() { storage_.reset(); }
    void reopen() {
        close();
        open();
    }
    /// Opening must fail; how it did.
    Error open_error() {
        const auto opened = open_storage(options_);
        EXPECT_FALSE(opened);
        return opened ? Error{Code::ok, ""} : opened.error();
    }

    /// Opens the closed store and reads all its files. Any damage is an error, also if the engine
    /// repairs it.
    Result<void> check() {
        const std::size_t earlier = notices().size();
        const auto opened = open_storage(options_);
        if (!opened) return std::unexpected(opened.error());
        Bytes next;
        do {
            auto read = (*opened)->scrub(next);
            if (!read) return std::unexpected(read.error());
            if (read->damaged_files > 0) return fail(Code::corrupt, notices().substr(earlier));
            next = std::move(read->next);
        } while (!next.empty());
        if (const std::string said = notices().substr(earlier);
            said.contains("is damaged") || said.contains("is missing"))
            return fail(Code::corrupt, said);
        return {};
    }
    std::string notices() {
        const std::lock_guard guard(notices_lock_);
        return notices_;
    }

    void put(Table table, BytesView key, BytesView value) {
        const auto stored = storage_->put(table, key, value);
        ASSERT_TRUE(stored) << stored.error().message;
    }
    void commit(Durability durability = Durability::os) {
        const auto committed = storage_->commit(durability);
        ASSERT_TRUE(committed) << committed.error().message;
    }
    std::optional<Bytes> get(Table table, BytesView key) {
        auto found = storage_->get(table, key);
        EXPECT_TRUE(found) << found.error().message;
        return found ? *found : std::nullopt;
    }
    std::size_t count(Table table) {
        std::size_t rows = 0;
        const auto scanned = storage_->scan(table, {}, {}, [&](BytesView, BytesView) {
            ++rows;
            return true;
        });
        EXPECT_TRUE(scanned) << scanned.error().message;
        return rows;
    }

    /// For what the engine's workers do.
    template <typename Condition>
    [[nodiscard]] static bool is_soon_true(const Condition& holds) {
        const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(1);
        while (!holds()) {
            if (std::chrono::steady_clock::now() >= deadline) return false;
            std::this_thread::sleep_for(std::chrono::milliseconds(1));
        }
        return true;
    }

    /// Runs `work` on an open environment in a child that then ends as kill -9 would end it.
    template <typename Work>
    void run_and_crash(const Work& work) {
        const pid_t child = ::fork();
        if (child == 0) {
            StorageOptions options = options_;
            options.log = nullptr;
            auto opened = open_storage(options);
            ::_exit(opened && work(**opened) ? 0 : 1);
        }
        int status = 0;
        ASSERT_EQ(::waitpid(child, &status, 0), child);
        ASSERT_TRUE(WIFEXITED(status) && WEXITSTATUS(status) == 0);
    }

    /// Runs `work` on an open environment again and again in a child, and kills that when it has
    /// done so often: in the middle of whatever it does next. `work` gets the number of the round,
    /// and returns false if anything fails.
    template <typename Work>
    void run_until_killed(std::uint64_t rounds, const Work& work) {
        int ends[2];
        ASSERT_EQ(::pipe(ends), 0);
        const pid_t child = ::fork();
        if (child == 0) {
            (void)::close(ends[0]);
            StorageOptions options = options_;
            options.log = nullptr;
            auto opened = open_storage(options);
            for (std::uint64_t round = 0; opened && work(**opened, round); ++round)
                if (::write(ends[1], "", 1) != 1) break;
            ::_exit(1);
        }
        (void)::close(ends[1]);
        char told = 0;
        while (rounds > 0 && ::read(ends[0], &told, 1) == 1) --rounds;
        EXPECT_EQ(::kill(child, SIGKILL), 0);
        (void)::close(ends[0]);
        int status = 0;
        EXPECT_EQ(::waitpid(child, &status, 0), child);
        EXPECT_TRUE(WIFSIGNALED(status)) << "the writer failed by itself";
    }

    [[nodiscard]] std::filesystem::path file(const std::string& name) const {
        return options_.directory / name;
    }
    [[nodiscard]] std::vector<std::filesystem::path> files_with(std::string_view part) const {
        std::vector<std::filesystem::path> found;
        for (const auto& entry : std::filesystem::directory_iterator(options_.directory))
            if (entry.path().filename().string().find(part) != std::string::npos)
                found.push_back(entry.path());
        return found;
    }

    static void flip_bit(const std::filesystem::path& path, std::uint64_t offset) {
        std::fstream stream(path, std::ios::in | std::ios::out | std::ios::binary);
        stream.seekg(static_cast<std::streamoff>(offset));
        const int octet = stream.get();
        ASSERT_TRUE(stream) << path;
        stream.seekp(static_cast<std::streamoff>(offset));
        stream.put(static_cast<char>(octet ^ 0x10));
        ASSERT_TRUE(stream) << path;
    }

    static bool mentions(const Error& error, std::string_view text) {
        return error.message.find(text) != std::string::npos;
    }

    Scratch scratch_;
    StorageOptions options_;
    std::mutex notices_lock_;
    std::string notices_;
    std::unique_ptr<Storage> storage_;
};

/// A small file system of its own, filled to the brim at will. Skips where none can be mounted.
class TmpfsTest : public BdbTest {
  protected:
    void SetUp() override {
        const auto disk = scratch_.path() / "disk";
        std::filesystem::create_directory(disk);
        if (::mount("tmpfs", disk.c_str(), "tmpfs", 0, size()) != 0)
            GTEST_SKIP() << "needs the right to mount a small tmpfs (root): "
                         << std::strerror(errno);
        disk_ = disk;
        options_.directory = disk / "environment";
        options_.partitions = 4;
        options_.cache_bytes = 1u << 20;
        options_.ballast_bytes = 0;
    }
    void TearDown() override {
        close();
        if (!disk_.empty()) (void)::umount2(disk_.c_str(), MNT_DETACH);
    }

    virtual const char* size() const { return "size=16m"; }

    // Takes what is free, but for `left` bytes.
    void fill(std::uint64_t left) {
        const auto room = free_bytes_at(disk_);
        ASSERT_TRUE(room);
        if (*room <= left) return;
        const Descriptor handle(
            ::open((disk_ / "filler").c_str(), O_WRONLY | O_CREAT | O_TRUNC, 0600));
        ASSERT_EQ(::posix_fallocate(handle.get(), 0, static_cast<off_t>(*room - left)), 0);
    }
    void make_room() { std::filesystem::remove(disk_ / "filler"); }

    std::filesystem::path disk_;
};

}  // namespace dynamo
