// Key files: what is written is read, and what others can read is refused.

#include "dynamo/keys.h"

#include <gtest/gtest.h>
#include <sys/stat.h>

#include <fstream>

#include "tests/daemon/storage/scratch.h"

namespace dynamo {
namespace {

class key_file : public testing::Test {
  protected:
    void write(const std::string& text) {
        std::ofstream(file_) << text;
        ASSERT_EQ(::chmod(file_.c_str(), 0600), 0);
    }

    Scratch scratch_;
    const std::string file_ = scratch_.path() / "a.key";
};

TEST_F(key_file, holds_a_pair_that_only_its_owner_can_read) {
    const auto pair = make_key_pair();
    ASSERT_TRUE(pair);
    EXPECT_NE(pair->public_key, make_key_pair()->public_key);
    ASSERT_TRUE(save_key(file_, *pair));
    struct stat status{};
    ASSERT_EQ(::stat(file_.c_str(), &status), 0);
    EXPECT_EQ(status.st_mode & 0777, 0600u);
    const auto loaded = load_key(file_);
    ASSERT_TRUE(loaded) << loaded.error().message;
    EXPECT_EQ(loaded->public_key, pair->public_key);
    EXPECT_EQ(loaded->secret_key, pair->secret_key);

    EXPECT_EQ(save_key(file_, *pair).error().code, Code::refused);
    ASSERT_EQ(::chmod(file_.c_str(), 0440), 0);
    EXPECT_TRUE(load_key(file_));
    for (const mode_t mode : {0660U, 0604U}) {
        ASSERT_EQ(::chmod(file_.c_str(), mode), 0);
        EXPECT_NE(load_key(file_).error().message.find("chmod 600"), std::string::npos);
    }
}

TEST_F(key_file, may_have_keys_as_other_programs_write_them) {
    // The pair of the daemon in zmq_curve(7), in its own form.
    write("secret = \"JTKVSB%%)wK0E.X)V>+}o?pNmC{O&4W4b!Ni{Lh6\"\r\n");
    const auto pair = load_key(file_);
    ASSERT_TRUE(pair) << pair.error().message;
    EXPECT_EQ(pair->public_key, *key_from_text("rq:rM>}U?@Lns47E1%kR.o@n%FcmmsL/@{H8]yf7"));
    EXPECT_EQ(pair->public_key.size(), 64u);
}

TEST_F(key_file, is_never_repeated_in_a_message) {
    write("secret = 123456\n");
    const auto loaded = load_key(file_);
    ASSERT_FALSE(loaded);
    EXPECT_EQ(loaded.error().message.find("123456"), std::string::npos) << loaded.error().message;
    EXPECT_NE(load_key(file_ + "x").error().message.find("No such file"), std::string::npos);
}

TEST(keys, are_digits_in_any_case) {
    EXPECT_EQ(key_from_text(std::string(64, 'A')), std::string(64, 'a'));
    EXPECT_FALSE(key_from_text(std::string(63, 'a')));
    EXPECT_FALSE(key_from_text(""));
}

}  // namespace
}  // namespace dynamo
