#include "tests/sim/client/history.h"

#include <algorithm>
#include <array>
#include <map>

namespace dynamo::sim {
namespace {

using Kind = Call::Kind;

void fail(World& world, const char* rule, const Call& one, const Call& other,
          const std::string& what) {
    world.verdict.fail(rule, other.key, describe(one) + ", then " + describe(other) + ": " + what);
}

std::size_t occurrences(BytesView text, BytesView part) {
    std::size_t count = 0;
    for (auto at = text.find(part); at != BytesView::npos; at = text.find(part, at + 1)) ++count;
    return count;
}

bool changes(const Call& call) {
    return call.succeeded() && call.kind != Kind::get &&
           (call.kind != Kind::remove || call.existed);
}

/// The deletes of a key cannot be told apart, so any that was still open may have made a tombstone.
const Call* maker_of(const History& history, const Bytes& key, const Write& write) {
    const Call* maker = nullptr;
    for (const Call& call : history) {
        const bool fits = write.tombstone
                              ? call.kind == Kind::remove && call.began <= write.minted_at
                              : call.kind == Kind::put && call.value == write.value;
        if (fits && call.key == key && (maker == nullptr || maker->returned < call.returned))
            maker = &call;
    }
    return maker;
}

void check_order(World& world, const Call& before, const Call& after) {
    if (changes(before) && changes(after) && before.returned < after.began &&
        after.round <= before.round)
        fail(world, rule::winner, before, after, "the fencing token has not risen");
    const bool both_win = before.kind == Kind::swap && after.kind == Kind::swap &&
                          changes(before) && changes(after) && before.seen == after.seen &&
                          before.number < after.number;
    if (!both_win || before.saw_none != after.saw_none) return;
    // After tombstone GC nothing shows that an absent key has had a value.
    const auto is_between = [&](Instant at) {
        return before.began <= at && at <= std::max(before.returned, after.returned);
    };
    if (!after.saw_none || std::ranges::none_of(world.erased[after.key], is_between))
        fail(world, rule::winner, before, after, "one context has won twice");
}

}  // namespace

std::string describe(const Call& call) {
    constexpr std::array<std::string_view, 7> names = {"get",  "put",    "delete", "add",
                                                       "swap", "update", "lock"};
    const auto ms = [](Instant at) {
        return std::to_string(in_milliseconds(at.time_since_epoch()));
    };
    return std::string(names[static_cast<std::size_t>(call.kind)]) + " " +
           std::to_string(call.number) + " of " + call.key + " (" + ms(call.began) + " to " +
           ms(call.returned) + " ms, " +
           (call.error
                ? std::string(name_of(call.error->code)) + ": " + call.error->message
                : "round " + std::to_string(call.round) + ", total " + std::to_string(call.total)) +
           ")";
}

void check_calls_are_over(World& world, const History& history) {
    for (const Bytes& key : world.ledger.keys()) {
        if (std::ranges::find(history, key, &Call::key) == history.end()) continue;
        const std::vector<Write>& writes = world.ledger.writes(key);
        std::vector<const Call*> makers;
        makers.reserve(writes.size());
        for (const Write& write : writes) makers.push_back(maker_of(history, key, write));
        for (std::size_t at = 0; at < writes.size(); ++at)
            for (const std::size_t replaced : writes[at].past.members())
                if (makers[at] != nullptr && makers[replaced] != nullptr &&
                    !writes[replaced].tombstone && makers[at]->returned < makers[replaced]->began)
                    fail(world, rule::over, *makers[at], *makers[replaced],
                         "the first has replaced the second");
    }
}

void check_calls_told_the_truth(World& world, const History& history) {
    for (const Call& get : history)
        for (const Bytes& shown : get.shown)
            for (const Call& call : history) {
                if (call.key != get.key || call.value.empty()) continue;
                const std::size_t times = occurrences(shown, call.value);
                if (times > 0 && call.was_refused())
                    fail(world, rule::told, call, get, "it was not applied, and is shown");
                if (times > 1) fail(world, rule::told, call, get, "it was applied twice: " + shown);
            }
}

void check_one_winner(World& world, const std::vector<const Call*>& calls) {
    std::map<Bytes, const Call*> writers;
    for (const Call* call : calls)
        if (!call->value.empty()) writers[call->value] = call;
    const Call& last = *calls.back();
    for (const Call* call : calls) {
        if (call->kind == Kind::swap && changes(*call) && call->saw_none && call->existed)
            fail(world, rule::winner, *call, *call, "it expected no value, and has replaced one");
        if (call->kind == Kind::update && call->succeeded() && last.succeeded() &&
            (last.shown.empty() || !last.shown.front().contains(call->value)))
            fail(world, rule::lost, *call, last, "the update is gone");
        const auto writer = call->shown.empty() ? writers.end() : writers.find(call->shown.front());
        if (writer != writers.end() && writer->second->succeeded() &&
            writer->second->round != call->round)
            fail(world, rule::told, *writer->second, *call, "it was applied twice");
        for (const Call* other : calls) {
            check_order(world, *call, *other);
            if (writer != writers.end() && changes(*other) &&
                writer->second->returned < other->began && other->round < call->round)
                fail(world, rule::over, *writer->second, *other,
                     "the first has replaced the second");
        }
    }
}

void check_counted_once(World& world, const std::vector<const Call*>& calls) {
    std::int64_t at_least = 0;
    std::int64_t at_most = 0;
    for (const Call* call : calls) {
        if (call->kind != Kind::add) continue;
        at_least += call->succeeded() ? 1 : 0;
        at_most += call->was_refused() ? 0 : 1;
        for (const Call* other : calls)
            if (other != call && other->kind == Kind::add && call->succeeded() &&
                other->succeeded() &&
                (call->total == other->total ||
                 (call->returned < other->began && call->total > other->total)))
                fail(world, rule::counted, *call, *other, "the totals do not rise");
    }
    const Call& last = *calls.back();
    const std::int64_t total = last.shown.empty() ? 0 : std::stoll(last.shown.front());
    if (last.succeeded() && (total < at_least || total > at_most))
        world.verdict.fail(rule::counted, last.key,
                           "the total is " + std::to_string(total) + ", not from " +
                               std::to_string(at_least) + " to " + std::to_string(at_most));
}

}  // namespace dynamo::sim
