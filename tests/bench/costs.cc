// Does one kind of work many times: costs NAME TIMES. tests/bench/instructions counts what that
// takes.
#include <charconv>
#include <cstdio>
#include <functional>
#include <map>
#include <string_view>

#include "libdynamo/base/check.h"
#include "libdynamo/base/remote_clock.h"
#include "libdynamo/ring/route.h"
#include "libdynamo/version/siblings.h"
#include "libdynamo/wire/frames.h"
#include "libdynamo/wire/state_codec.h"
#include "tests/bench/fleet.h"

namespace dynamo {
namespace {

constexpr std::size_t keys = 128;
/// Copies of it outweigh all the rest.
constexpr std::size_t large_bytes = 128u << 10;

Bytes key(std::size_t number) { return "key:" + std::to_string(1000 + number % keys); }

Object object_of(std::uint64_t counter) {
    const Actor actor{NodeId::from("0123456789abcdef"), 1};
    Object object;
    add_version(object, {}, {{actor, counter}, false, 1'700'000'000'000, Bytes(100, 'v')});
    return object;
}

/// Three nodes with the default quorums: from the frames of a request to those of its reply.
class Cluster {
  public:
    Cluster() {
        fleet_.pass(std::chrono::seconds(5));
        for (std::size_t i = 0; i < keys; ++i) ask(wire::PutRequest{key(i), Bytes(100, 'v')});
    }
    void ask(wire::ClientRequest body) {
        // As the library sends it.
        const bool writes = !wire::traits_of(body).repeatable;
        const wire::Attempt attempt{microseconds_of(fleet_.now()) + 200'000,
                                    wire::max_client_number - id_, sim::wall_at(fleet_.now())};
        const auto asked = wire::encode_requests(
            {{++id_, {}, {}, std::move(body), writes ? attempt : wire::Attempt{}}});
        bool batched = false;
        auto requests = wire::decode_requests(asked.header, asked.body, wire::Limits{}, batched);
        (void)wire::encode_reply(
            fleet_.exchange(0, std::move(std::get<wire::Request>(requests->at(0)))));
    }

  private:
    bench::Fleet fleet_{3, 8};
    std::uint64_t id_ = 0;
};

using Work = std::function<void(std::size_t)>;

Work work(std::string_view name) {
    if (name == "encode")
        return [object = object_of(1)](std::size_t) { (void)wire::encode(object); };
    if (name == "decode")
        return [bytes = wire::encode(object_of(1))](std::size_t) {
            DYN_CHECK(wire::decode_object(bytes).has_value());
        };
    if (name == "merge")
        return [older = object_of(1), newer = object_of(2)](std::size_t) {
            Object merged = older;
            DYN_CHECK(merge(merged, newer));
        };
    if (name == "route") {
        const Member self{NodeId::from("0123456789abcdef"), "n1", "", 100, "a:1", "a:2"};
        const RingState ring = found(ClusterId::from("0123456789abcdef"), {}, self, 1);
        Routes routes(ring, wire::digest_of(ring.head()));
        return [routes = std::move(routes)](std::size_t number) {
            DYN_CHECK(!routes.owners(routes.partition_of(position_of(key(number)))).empty());
        };
    }
    const auto cluster = std::make_shared<Cluster>();
    if (name == "put")
        return [cluster](std::size_t number) {
            cluster->ask(wire::PutRequest{key(number), Bytes(100, 'v')});
        };
    if (name == "put_ttl")
        return [cluster](std::size_t number) {
            cluster->ask(
                wire::TimedPutRequest{{.key = key(number), .value = Bytes(100, 'v')}, 60000});
        };
    if (name == "add")
        return [cluster](std::size_t number) {
            cluster->ask(
                wire::AddRequest{.key = "counter:" + std::to_string(1000 + number % keys)});
        };
    if (name == "get")
        return [cluster](std::size_t number) { cluster->ask(wire::GetRequest{key(number)}); };
    if (name == "put_128k")
        return [cluster](std::size_t) {
            cluster->ask(wire::PutRequest{"large", Bytes(large_bytes, 'v')});
        };
    if (name == "get_128k") {
        cluster->ask(wire::PutRequest{"large", Bytes(large_bytes, 'v')});
        return [cluster](std::size_t) { cluster->ask(wire::GetRequest{"large"}); };
    }
    return {};
}

}  // namespace
}  // namespace dynamo

int main(int count, char** words) {
    const std::string_view times_text = count == 3 ? words[2] : "";
    std::size_t times = 0;
    const auto end = times_text.data() + times_text.size();
    const auto does = count == 3 ? dynamo::work(words[1]) : dynamo::Work{};
    if (!does || std::from_chars(times_text.data(), end, times).ptr != end) {
        std::fputs(
            "usage: costs "
            "encode|decode|merge|route|put|put_ttl|add|get|put_128k|get_128k TIMES\n",
            stderr);
        return 2;
    }
    for (std::size_t number = 0; number < times; ++number) does(number);
    return 0;
}
