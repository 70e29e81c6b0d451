// Remembers which state of each key was reported last, so that none is reported twice.
//
// Every owner of a key tells of its change, the slowest perhaps after the change was reported. A
// state is known by a hash of its live versions' dots: no two writes have the same.
//
// Shape:   about the last 200,000 keys; the last few states of those are passed on to a later watch
// Threads: one owner at a time
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <unordered_map>
#include <vector>

#include "libdynamo/base/bytes.h"
#include "libdynamo/wire/client_messages.h"

namespace dynamo {

/// Returns a hash of the versions that are no tombstones; 0 if there are none.
[[nodiscard]] std::uint64_t state_hash(const std::vector<wire::VersionReply>& versions);

class ReportedStates {
  public:
    /// `latest`: what latest() of an earlier watch returned.
    explicit ReportedStates(const std::vector<std::uint64_t>& latest = {})
        : latest_(latest.begin(), latest.end()) {}

    /// Notes that the key has this state. Returns false if that was reported before.
    bool is_news(BytesView key, std::uint64_t state);
    [[nodiscard]] bool knows(BytesView key) const;
    /// Marks all states as unconfirmed, until is_news() is called for their key.
    void doubt() { ++pass_; }
    /// Returns the keys that were last seen with a value, before the last doubt().
    [[nodiscard]] std::vector<Bytes> unconfirmed() const;
    [[nodiscard]] std::vector<std::uint64_t> latest() const {
        return {latest_.begin(), latest_.end()};
    }

  private:
    struct State {
        std::uint64_t hash = 0;
        std::uint64_t pass = 0;
        Bytes key;  ///< empty if it has no value
    };
    using States = std::unordered_map<std::uint64_t, State>;  ///< by hash of the key
    [[nodiscard]] std::optional<std::uint64_t> last_of(std::uint64_t key) const;

    States young_;
    States old_;  ///< dropped when `young_` is full, which then takes its place
    std::deque<std::uint64_t> latest_;
    std::uint64_t pass_ = 0;
};

}  // namespace dynamo
