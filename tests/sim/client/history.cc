#include "tests/sim/client/history.h"

#include <algorithm>
#include <array>
#include <map>
#include <utility>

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

/// Deletes have no value to tell them by.
bool are_copies(const Write& one, const Write& other) {
    if (one.tombstone != other.tombstone) return false;
    if (!one.tombstone) return one.value == other.value;
    return !one.call.is_none() && one.call.resent() == other.call.resent();
}

/// Returns whether the last write wins, and the version has a later time than a write that it has
/// not seen, although nothing that it replaces has.
bool hides(const World& world, const std::vector<Write>& writes, const Write& version,
           const Write& other) {
    if (!world.setup.last_write_wins || world.setup.hides_repairs() ||
        version.wall_ms <= other.wall_ms)
        return false;
    return std::ranges::none_of(version.past.members(), [&](std::size_t replaced) {
        return writes[replaced].wall_ms + 1 >= other.wall_ms;
    });
}

/// Returns whether the version has seen the resend that had replaced `first` already. That one then
/// stands for the call, and may have read less than the first attempt.
bool has_seen_resend(const std::vector<Write>& writes, const Write& version, const Write& first) {
    if (first.call.is_none() || first.call.is_resent()) return false;
    return std::ranges::any_of(version.past.members(), [&](std::size_t seen) {
        return writes[seen].call == first.call.resent();
    });
}

void check_successors_stand(World& world, const Bytes& key, std::size_t version, std::size_t copy) {
    const std::vector<Write>& writes = world.ledger.writes(key);
    for (std::size_t other = 0; other < writes.size(); ++other) {
        if (are_copies(writes[other], writes[copy]) || !writes[other].past.has(copy) ||
            writes[other].past.has(version) ||
            has_seen_resend(writes, writes[version], writes[other]))
            continue;
        if (writes[version].past.has(other) ||
            (writes[version].call.is_resent() &&
             hides(world, writes, writes[version], writes[other])))
            world.verdict.fail(rule::destroyed, key,
                               world.ledger.show(key, version) + " has replaced " +
                                   world.ledger.show(key, other) + ", which had replaced " +
                                   world.ledger.show(key, copy));
    }
}

void check_stays_replaced(World& world, const Call& last_get, std::size_t told) {
    const std::vector<Write>& writes = world.ledger.writes(last_get.key);
    if (std::ranges::count(last_get.shown, writes[told].value) == 0) return;
    const bool is_lost = !world.ever_lost.empty() || world.setup.breaks_promises();
    for (std::size_t other = 0; other < writes.size() && !is_lost; ++other)
        if (writes[other].acknowledged && !writes[other].is_destroyed &&
            !are_copies(writes[other], writes[told]) && writes[other].past.has(told))
            world.verdict.fail(rule::twice, last_get.key,
                               world.ledger.show(last_get.key, other) + " has replaced " +
                                   world.ledger.show(last_get.key, told) +
                                   ", and the value is there at the end");
}

/// The checks above need a rare race. This one and the next see what would lose it.
void check_reported_covers(World& world, const Bytes& key, std::size_t told, std::size_t copy) {
    const std::vector<Write>& writes = world.ledger.writes(key);
    if (!writes[told].tombstone && !writes[told].call.is_none() && !writes[told].past.has(copy))
        world.verdict.fail(rule::twice, key,
                           "a put has reported " + world.ledger.show(key, told) + ", and " +
                               world.ledger.show(key, copy) + " would outlive its successor");
}

void check_not_later(World& world, const Bytes& key, std::size_t resent, std::size_t first) {
    constexpr WallMs max_skew_ms = 200;
    const std::vector<Write>& writes = world.ledger.writes(key);
    if (!writes[resent].call.is_resent() || writes[first].call.is_resent() ||
        world.setup.has(Fault::clock) || world.setup.has(Fault::skew))
        return;
    Write successor;
    successor.wall_ms = writes[first].wall_ms + max_skew_ms;
    if (hides(world, writes, writes[resent], successor))
        world.verdict.fail(rule::destroyed, key,
                           world.ledger.show(key, resent) + " would hide a successor of " +
                               world.ledger.show(key, first));
}

void check_order(World& world, const Call& before, const Call& after) {
    if (changes(before) && changes(after) && before.returned < after.began &&
        after.round <= before.round)
        fail(world, rule::winner, before, after, "the fencing token has not risen");
    const auto is_write = [](const Call& call) {
        return changes(call) && call.kind != Kind::update;
    };
    if (is_write(before) && is_write(after) && before.number < after.number &&
        before.round == after.round)
        fail(world, rule::winner, before, after, "two changes have one fencing token");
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

void check_calls_are_one_write(World& world, const History& history) {
    std::map<Bytes, const Call*> last_calls;
    for (const Call& call : history) last_calls[call.key] = &call;
    for (const auto& [key, last] : last_calls) {
        const std::vector<Write>& writes = std::as_const(world.ledger).writes(key);
        for (std::size_t one = 0; one < writes.size(); ++one)
            for (std::size_t other = 0; other < writes.size(); ++other) {
                if (one == other || !are_copies(writes[one], writes[other])) continue;
                check_successors_stand(world, key, one, other);
                check_not_later(world, key, one, other);
                if (!writes[one].acknowledged) continue;
                check_stays_replaced(world, *last, one);
                check_reported_covers(world, key, one, other);
            }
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
