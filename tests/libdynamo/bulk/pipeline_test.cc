#include "libdynamo/bulk/pipeline.h"

#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

namespace dynamo {
namespace {

struct Text {
    std::string text;
    [[nodiscard]] std::size_t bytes() const { return text.size(); }
};

/// Items that a test answers by name. The client is never polled, so it uses no network.
class Sent {
  public:
    explicit Sent(unsigned window) : client(*Client::open({.window = window})), pipeline(client) {}

    void send(const std::string& key, const std::string& name) {
        pipeline.in_turn(key, pipeline.begin(1), [this, name](Pipeline<Text>::Finish finish) {
            client.get_async(name, {}, [](const Result<Got>&) {});
            order.push_back(name);
            waiting[name] = std::move(finish);
        });
    }
    void answer(const std::string& name, const std::string& text) { waiting.at(name)({text}); }
    std::vector<std::string> taken() {
        std::vector<std::string> texts;
        while (const auto answer = pipeline.take()) {
            texts.push_back(answer->text);
        }
        return texts;
    }

    Client client;
    Pipeline<Text> pipeline;
    std::vector<std::string> order;  ///< in which they were sent
    std::map<std::string, Pipeline<Text>::Finish> waiting;
};

using Texts = std::vector<std::string>;

TEST(pipeline, returns_answers_in_the_order_of_the_items) {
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

TEST(pipeline, lets_items_of_one_key_wait_for_each_other_and_for_no_other_key) {
    Sent sent(8);
    sent.send("k", "first");
    sent.send("k", "second");
    sent.send("other", "beside");
    sent.send("k", "third");
    EXPECT_EQ(sent.order, (Texts{"first", "beside"}));
    sent.answer("first", "1");
    EXPECT_EQ(sent.order, (Texts{"first", "beside", "second"}));
    sent.answer("second", "2");
    sent.answer("third", "3");
    sent.answer("beside", "b");
    EXPECT_EQ(sent.taken(), (Texts{"1", "2", "b", "3"}));
    sent.send("k", "later");
    EXPECT_EQ(sent.order.back(), "later");
}

TEST(pipeline, bounds_waiting_items_and_leaves_the_window_to_others) {
    Sent sent(2);
    int begun = 0;
    for (; sent.pipeline.has_capacity() && begun < 100; ++begun) {
        sent.send("k", std::to_string(begun));
    }
    EXPECT_EQ(sent.order.size(), 1u);
    EXPECT_EQ(begun, 8);
}

TEST(pipeline, begins_fewer_items_at_a_time_where_answers_are_large) {
    Sent sent(256);
    sent.send("large", "large");
    sent.answer("large", std::string(16u << 20, 'x'));
    EXPECT_EQ(sent.taken().size(), 1u);
    int begun = 0;
    for (; sent.pipeline.has_capacity(); ++begun) {
        sent.send(std::to_string(begun), std::to_string(begun));
    }
    EXPECT_EQ(begun, 4);
}

TEST(pipeline, counts_held_answers_and_missing_ones_together) {
    Sent sent(256);
    for (const char* name : {"slow", "a", "b"}) sent.send(name, name);
    sent.answer("a", std::string(24u << 20, 'x'));
    EXPECT_FALSE(sent.pipeline.has_capacity());
    sent.answer("slow", "");
    EXPECT_EQ(sent.taken().size(), 2u);
    EXPECT_TRUE(sent.pipeline.has_capacity());
    EXPECT_FALSE(sent.pipeline.empty());
}

TEST(pipeline, begins_as_many_items_as_the_window_of_the_client_has_requests) {
    Sent sent(5);
    int begun = 0;
    for (; sent.pipeline.has_capacity(); ++begun) sent.send(std::to_string(begun), "name");
    EXPECT_EQ(begun, 5);
}

/// 1,000 items whose requests have no key, so that the next poll ends them without a network.
class Failing {
  public:
    Result<Feed> feed() {
        if (begun == 1000) return last;
        client.get_async("", {},
                         [finish = pipeline.begin(1), number = begun++](const Result<Got>&) {
                             finish({std::to_string(number)});
                         });
        return Feed::more();
    }
    Result<void> run(std::size_t max_taken) {
        return pipeline.run([this] { return feed(); },
                            [&]() -> Result<void> {
                                while (const auto answer = pipeline.take())
                                    taken.push_back(answer->text);
                                if (taken.size() > max_taken)
                                    return fail(Code::storage, "the sink is full");
                                return {};
                            });
    }

    Client client = *Client::open({.window = 4});
    Pipeline<Text> pipeline{client};
    Result<Feed> last = Feed::end();
    int begun = 0;
    Texts taken;
};

TEST(pipeline, finishes_what_has_begun_before_it_returns_the_error_of_its_source) {
    Failing items;
    items.last = fail(Code::bad_request, "the list is damaged");
    EXPECT_EQ(items.run(1000).error().code, Code::bad_request);
    ASSERT_EQ(items.taken.size(), 1000U);
    EXPECT_EQ(items.taken.back(), "999");
}

TEST(pipeline, begins_nothing_after_an_error_of_its_sink) {
    Failing items;
    EXPECT_EQ(items.run(0).error().code, Code::storage);
    EXPECT_EQ(items.begun, 16);
}

TEST(window, takes_one_request_beyond_its_bytes_and_is_off_at_0) {
    for (const unsigned window : {256u, 0u}) {
        Client client = *Client::open({.window = window});
        int sent = 0;
        for (; client.has_capacity() && sent < 20; ++sent)
            client.put_async("k", std::string(1u << 20, 'x'), {}, [](const Result<Stored>&) {});
        EXPECT_EQ(sent, window == 0 ? 20 : 16);
    }
}

}  // namespace
}  // namespace dynamo
