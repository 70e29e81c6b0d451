#include "daemon/shell/process/long_step.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <string>

namespace dynamo {
namespace {

TEST(long_step, asks_systemd_for_more_time_while_it_works) {
    const auto directory =
        std::filesystem::path(testing::TempDir()) / ("long-step-" + std::to_string(::getpid()));
    std::filesystem::create_directories(directory);
    const std::string path = directory / "notify";
    const Descriptor systemd(::socket(AF_UNIX, SOCK_DGRAM, 0));
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    ASSERT_LT(path.size(), sizeof address.sun_path);
    std::strcpy(address.sun_path, path.c_str());
    ASSERT_EQ(::bind(systemd.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address),
              0);
    ::setenv("NOTIFY_SOCKET", path.c_str(), 1);

    const Descriptor signals(::eventfd(0, EFD_CLOEXEC));  // none comes
    Log log(Severity::error);
    std::array<char, 128> message{};
    {
        const LongStep stop(LongStep::Kind::stop, signals.get(), log);
        const auto end = std::chrono::steady_clock::now() + std::chrono::minutes(1);
        pollfd ready{systemd.get(), POLLIN, 0};
        // Asking in a loop is the work that takes long.
        while (::poll(&ready, 1, 0) == 0 && std::chrono::steady_clock::now() < end) {
        }
        ASSERT_NE(ready.revents, 0) << "nothing was asked for";
        ASSERT_GT(::recv(systemd.get(), message.data(), message.size() - 1, 0), 0);
    }
    ::unsetenv("NOTIFY_SOCKET");
    std::filesystem::remove_all(directory);
    EXPECT_THAT(message.data(), testing::StartsWith("EXTEND_TIMEOUT_USEC="));
}

}  // namespace
}  // namespace dynamo
