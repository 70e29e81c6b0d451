#include "cli/redis/lua/scripts.h"

#include <algorithm>

#include "cli/redis/commands/failures.h"
#include "cli/redis/lua/run.h"
#include "libdynamo/base/check.h"
#include "libdynamo/os/cluster_clock.h"

namespace dynamo::cli::redis {
namespace {

constexpr std::size_t max_known_bytes = 16U << 20;
constexpr std::size_t bytes_per_script = 256;

}  // namespace

Plan Scripts::eval(Words& words) {
    const auto key_count = integer_in(words[2]);
    if (!key_count) return no_integer();
    if (*key_count > std::ssize(words) - 3)
        return Reply::error("ERR Number of keys can't be greater than number of args");
    if (*key_count < 0) return Reply::error("ERR Number of keys can't be negative");

    std::string sha1;
    if (words.front() == "eval") {
        Reply loaded = load(std::move(words[1]));
        if (loaded.is_error()) return loaded;
        sha1 = std::move(loaded.text);
    } else {
        sha1 = lower(words[1]);
    }
    const auto found = known_.find(sha1);
    if (found == known_.end()) return Reply::error("NOSCRIPT No matching script. Please use EVAL.");

    const auto first_key = words.begin() + 3;
    const auto first_argument = first_key + *key_count;
    ScriptCall call{.script = found->second,
                    .keys = Words(first_key, first_argument),
                    .arguments = Words(first_argument, words.end()),
                    .is_read_only = is_read_only_};
    if (call.keys.empty()) {
        Entry none{.now_ms = cluster_now_ms()};
        return run_script(call, log_, none);
    }
    if (std::ranges::count(call.keys, *first_key) != *key_count)
        return not_permitted(
            "a script may touch only one key, because a compare-and-set of that key commits "
            "it");
    auto run = [this, call = std::move(call)](Entry& entry) {
        return run_script(call, log_, entry);
    };
    return Plan(*first_key, std::move(run)).atomic();
}

Reply Scripts::manage(Words& words) {
    const std::string subcommand = lower(words[1]);
    if (subcommand == "load") {
        if (words.size() != 3) return wrong_arity("script|load");
        return load(std::move(words[2]));
    }
    if (subcommand == "flush") {
        while (!order_.empty()) evict_oldest();
        DYN_CHECK(bytes_ == 0);
        return Reply::ok();
    }
    if (subcommand == "exists") {
        if (words.size() < 3) return wrong_arity("script|exists");
        Reply found = Reply::array({});
        for (const std::string& sha1 : std::span(words).subspan(2))
            found.items.push_back(Reply::integer(known_.contains(lower(sha1)) ? 1 : 0));
        return found;
    }
    return Reply::error("ERR unknown subcommand; dyn-redis has SCRIPT LOAD, EXISTS and FLUSH");
}

Reply Scripts::load(std::string source) {
    const std::string sha1 = sha1_of(source);
    if (known_.contains(sha1)) return Reply::bulk(sha1);
    if (auto error = compile_error(source)) return std::move(*error);
    bytes_ += source.size() + bytes_per_script;
    while (bytes_ > max_known_bytes && !order_.empty()) evict_oldest();
    known_[sha1] = std::make_shared<Script>(std::move(source), sha1);
    order_.push_back(sha1);
    return Reply::bulk(sha1);
}

void Scripts::evict_oldest() {
    const auto oldest = known_.find(order_.front());
    DYN_CHECK(oldest != known_.end());
    bytes_ -= oldest->second->source.size() + bytes_per_script;
    known_.erase(oldest);
    order_.pop_front();
}

}  // namespace dynamo::cli::redis
