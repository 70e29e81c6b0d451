// The verdict: the first violation of a run, in words.
//
// Threads: one
#pragma once

#include <optional>
#include <string>

namespace dynamo::sim {

struct Violation {
    std::string rule;  ///< the invariant: "1 no acknowledged write is lost"
    std::string key;   ///< none when it is not about one
    std::string text;  ///< what was seen: values, nodes
};

[[nodiscard]] inline std::string describe(const Violation& violation) {
    const std::string key = violation.key.empty() ? "" : "key " + violation.key + ": ";
    return "violates " + violation.rule + ": " + key + violation.text;
}

class Verdict {
  public:
    /// Keeps the first; what follows from it is of no interest.
    void fail(std::string rule, std::string key, std::string text) {
        if (!first_) first_ = {std::move(rule), std::move(key), std::move(text)};
    }
    [[nodiscard]] bool failed() const { return first_.has_value(); }
    [[nodiscard]] const std::optional<Violation>& first() const { return first_; }

  private:
    std::optional<Violation> first_;
};

/// The invariants, as they are named in messages.
namespace rule {
inline constexpr const char* lost = "1 no acknowledged write is lost";
inline constexpr const char* durable = "1 an acknowledged write is on W durable images";
inline constexpr const char* returned = "2 nothing superseded or deleted comes back";
inline constexpr const char* invented = "3 nothing is invented";
inline constexpr const char* applied = "3 what is reported as not applied is not applied";
inline constexpr const char* once = "3 one request is one write";
inline constexpr const char* explosion = "4 no more siblings than concurrent writes";
inline constexpr const char* converge = "5 replicas converge";
inline constexpr const char* exact = "6 contexts are exact";
inline constexpr const char* session = "7 an acknowledged write is seen by the next read";
inline constexpr const char* hints = "8 hints drain and none is dropped";
inline constexpr const char* ring = "9 one digest per epoch";
inline constexpr const char* tree = "10 a Merkle tree equals the records that it is of";
inline constexpr const char* available = "11 a put succeeds when W healthy nodes are reachable";
inline constexpr const char* merge = "12 merge is commutative, associative and idempotent";
inline constexpr const char* job = "13 an owner that is done with a job has what the others held";
inline constexpr const char* moves = "14 every change of the ring comes to its end";
inline constexpr const char* ended = "15 a value is shown until its end, and not after it";
inline constexpr const char* counted = "16 every acknowledged addition counts once";
inline constexpr const char* watch = "17 a watcher misses no acknowledged write";
inline constexpr const char* winner = "18 of several changes that replace one value, one succeeds";
inline constexpr const char* intact = "19 one intact copy is enough";
inline constexpr const char* unknown = "20 unknown is never absent";
inline constexpr const char* alarm = "21 damage to one node is no loss, and an accepted loss ends";
inline constexpr const char* forced = "22 after a removal without a majority one side serves";
inline constexpr const char* over = "23 a call that has returned is over";
inline constexpr const char* told = "24 what the caller is told is true";
inline constexpr const char* served = "25 the fault of one node fails no call";
inline constexpr const char* destroyed = "26 no attempt of a call replaces a successor of the call";
inline constexpr const char* twice = "26 the value of a call that was replaced stays so";
inline constexpr const char* own_clock = "27 a caller's clock decides nothing";
inline constexpr const char* collected = "28 no register without a value stays";
inline constexpr const char* loads = "29 loads commute, and undo no later write";
inline constexpr const char* goodput = "30 an overloaded cluster does nearly all that it can";
inline constexpr const char* recovers = "31 overload ends with its cause";
inline constexpr const char* refusals = "32 what an overloaded cluster cannot do is not applied";
inline constexpr const char* prompt = "33 a success in an overload takes half the timeout at most";
inline constexpr const char* no_overload = "34 below the capacity no request fails";
inline constexpr const char* undelayed = "35 one slow owner delays no request";
inline constexpr const char* fair = "36 a bulk client fails no small request of another";
inline constexpr const char* unsuspected = "37 a node that is only busy or slow is not suspected";
inline constexpr const char* thrifty = "38 an overload makes nodes send no more than is needed";
inline constexpr const char* bounded = "39 queues are bounded";
inline constexpr const char* slow_hints = "40 hints reach a node that is slow";
inline constexpr const char* answered = "every request to a living node is answered";
inline constexpr const char* rests = "a node rests between commits that fail";
inline constexpr const char* forms = "the ring forms";
}  // namespace rule

}  // namespace dynamo::sim
