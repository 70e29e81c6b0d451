// The file that says who may connect.

#include "daemon/shell/auth/access.h"

#include <gtest/gtest.h>

#include <fstream>

#include "tests/daemon/storage/scratch.h"

namespace dynamo {
namespace {

const std::string one(64, '1');
const std::string two(64, '2');
const std::string three(64, '3');

class access_file : public testing::Test {
  protected:
    void write(const std::string& text) { std::ofstream(file_) << text; }
    std::string reason() const {
        const auto opened = Access::open(file_);
        return opened ? "" : opened.error().message;
    }

    Scratch scratch_;
    const std::string file_ = scratch_.path() / "access";
};

TEST_F(access_file, gives_each_key_its_role) {
    write("# who may connect\r\n\r\nPeer " + one + " cluster\r\n  client\t" + two + "\r\n");
    const auto access = Access::open(file_);
    ASSERT_TRUE(access) << access.error().message;
    EXPECT_EQ(access->role_of(one), Role::peer);
    EXPECT_EQ(access->role_of(two), Role::client);
    EXPECT_EQ(access->role_of(std::string(64, '3')), Role::none);
    EXPECT_EQ(access->role_of(""), Role::none);
    EXPECT_EQ(access->peers(), std::vector{one});
}

TEST_F(access_file, limits_clients_whose_line_says_so_and_no_others) {
    write("peer " + one + " cluster\nClient " + two + " shop keys=ignored words\nlimited " + three +
          " carts keys=cart/ reads=\\x20\n");
    const auto access = Access::open(file_);
    ASSERT_TRUE(access) << access.error().message;
    EXPECT_FALSE(access->grant_of(two).limit);
    EXPECT_EQ(access->role_of(three), Role::client);
    const auto& limit = access->grant_of(three).limit;
    ASSERT_TRUE(limit);
    EXPECT_FALSE(limit->refuses(wire::PutRequest{"cart/7"}));
    EXPECT_TRUE(limit->refuses(wire::PutRequest{" a"}));
    EXPECT_FALSE(limit->refuses(wire::GetRequest{" a"}));
}

TEST_F(access_file, says_which_line_is_wrong) {
    EXPECT_NE(reason().find("there is no file"), std::string::npos) << reason();
    const std::string good = "peer " + one + "\n";
    const auto place = file_ + ":2: ";
    for (const auto& [line, what] :
         {std::pair("guest " + two, "'guest' is not a role"),
          std::pair(std::string("client 12"), "'12' is not a key"),
          std::pair(std::string("client"), "'' is not a key"),
          std::pair("admin " + one, "this key has a line already"),
          std::pair("limited " + two + " shop", "a limited client needs"),
          std::pair("limited " + two + " shop cart/", "'cart/' is neither keys=PREFIX nor")}) {
        write(good + line + "\n");
        EXPECT_TRUE(reason().starts_with(place + what)) << reason();
    }
    for (const std::string& text : {"client " + two + "\n", std::string()}) {
        write(text);
        EXPECT_NE(reason().find("names no peer"), std::string::npos) << reason();
    }
}

TEST_F(access_file, is_read_again_when_it_changes) {
    write("peer " + one + "\n");
    auto access = Access::open(file_);
    ASSERT_TRUE(access);
    EXPECT_FALSE(*access->look());
    write("peer " + one + "\nadmin " + two + "\n");
    EXPECT_TRUE(*access->look());
    EXPECT_EQ(access->role_of(two), Role::admin);
    // What is invalid is said once, and changes nothing.
    for (const std::string& invalid : {std::string("nonsense\n"), std::string()}) {
        write(invalid);
        EXPECT_FALSE(access->look()) << invalid;
        EXPECT_FALSE(*access->look());
    }
    EXPECT_EQ(access->peers().size(), 1u);
    EXPECT_EQ(access->role_of(two), Role::admin);
}

}  // namespace
}  // namespace dynamo
