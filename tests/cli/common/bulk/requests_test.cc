#include "cli/common/bulk/requests.h"

#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

namespace dynamo::cli {
namespace {

struct Text {
    std::string text;
    [[nodiscard]] std::size_t bytes() const { return text.size(); }
};

/// Requests that a test answers by name.
class Sent {
  public:
    explicit Sent(std::size_t most) : requests(most) {}

    void send(const std::string& key, const std::string& name) {
        requests.in_turn(key, requests.begin(1), [this, name](Requests<Text>::Finish finish) {
            order.push_back(name);
            waiting[name] = std::move(finish);
        });
    }
    void answer(const std::string& name, const std::string& text) { waiting.at(name)({text}); }
    std::vector<std::string> taken() {
        std::vector<std::string> texts;
        while (const auto answer = requests.take()) {
            texts.push_back(answer->text);
        }
        return texts;
    }

    Requests<Text> requests;
    std::vector<std::string> order;  ///< in which they were sent
    std::map<std::string, Requests<Text>::Finish> waiting;
};

using Texts = std::vector<std::string>;

TEST(requests, are_answered_in_the_order_in_which_they_were_begun) {
    Sent sent(8);
    for (const char* name : {"a", "b", "c"}) {
        sent.send(name, name);
    }
    EXPECT_EQ(sent.order, (Texts{"a", "b", "c"}));
    sent.answer("c", "3");
    sent.answer("b", "2");
    EXPECT_EQ(sent.taken(), Texts{});
    sent.answer("a", "1");
    EXPECT_EQ(sent.taken(), (Texts{"1", "2", "3"}));
}

TEST(requests, for_one_key_wait_for_each_other_and_for_no_other_key) {
    Sent sent(8);
    sent.send("k", "first");
    sent.send("k", "second");
    sent.send("other", "beside");
    sent.send("k", "third");
    EXPECT_EQ(sent.order, (Texts{"first", "beside"}));
    EXPECT_EQ(sent.requests.running(), 2u);
    sent.answer("first", "1");
    EXPECT_EQ(sent.order, (Texts{"first", "beside", "second"}));
    sent.answer("second", "2");
    sent.answer("third", "3");
    sent.answer("beside", "b");
    EXPECT_EQ(sent.taken(), (Texts{"1", "2", "b", "3"}));
    EXPECT_EQ(sent.requests.running(), 0u);
    sent.send("k", "later");
    EXPECT_EQ(sent.order.back(), "later");
}

TEST(requests, that_wait_for_their_turn_leave_room_for_others_and_are_bounded) {
    Sent sent(2);
    int begun = 0;
    for (; sent.requests.has_room() && begun < 100; ++begun) {
        sent.send("k", std::to_string(begun));
    }
    EXPECT_EQ(sent.order.size(), 1u);
    EXPECT_EQ(begun, 8);
}

TEST(requests, are_fewer_at_a_time_where_answers_are_large) {
    Sent sent(256);
    sent.send("large", "large");
    sent.answer("large", std::string(16u << 20, 'x'));
    EXPECT_EQ(sent.taken().size(), 1u);
    int begun = 0;
    for (; sent.requests.has_room(); ++begun) {
        sent.send(std::to_string(begun), std::to_string(begun));
    }
    EXPECT_EQ(begun, 4);
}

}  // namespace
}  // namespace dynamo::cli
