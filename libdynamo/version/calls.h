// Calls: what lets a resent write recognize its earlier attempts (put_resend.cc in the daemon).
//
//     forgotten_ms    replaced                siblings
//     ────────────┤   call  call  call  ...   each names its call
//
// A state that covers the dot of a call either knows the call, or has a `forgotten_ms` that is not
// before the call's beginning, unless that was in the future. It knows no call whose write it has
// not seen. All attempts name the same beginning, so a wrong clock makes outcomes unknown, but none
// wrong.
//
// Calls are no part of an object's canonical encoding. Digests, dumps and clients do not have them,
// and equal replicas may remember different ones.
//
// Shape:   calls are sorted by their beginning, and unique
// Threads: value types
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "libdynamo/base/bytes.h"
#include "libdynamo/base/time.h"
#include "libdynamo/version/clock.h"

namespace dynamo {

/// Names the version of one call among those of its key.
struct CallId {
    static constexpr std::size_t time_bytes = 6;
    static constexpr std::size_t number_bytes = 5;
    static constexpr std::size_t bytes = time_bytes + number_bytes;
    static constexpr WallMs max_ms = (WallMs{1} << 8 * time_bytes) - 1;

    WallMs began_ms = 0;       ///< 0: the version names no call
    std::uint64_t number = 0;  ///< random; odd for a version that a resend has made

    /// Returns the id for the first attempt of a call; none if `call` is 0.
    [[nodiscard]] static CallId of(std::uint64_t call, WallMs began_ms);
    [[nodiscard]] bool is_none() const { return began_ms == 0; }
    [[nodiscard]] bool is_resent() const { return (number & 1) != 0; }
    [[nodiscard]] CallId resent() const { return {began_ms, number | 1}; }
    /// Returns the dot that a resend adds to the clock. It covers the version of the first attempt,
    /// whose own dot the resend does not know.
    [[nodiscard]] Dot resend_mark() const;

    /// The bytes sort like the ids.
    void append_to(Bytes& out) const;
    [[nodiscard]] static CallId at(BytesView bytes, std::size_t offset);
    auto operator<=>(const CallId&) const = default;
};

/// The node of all resend marks. It does not exist.
inline constexpr NodeId resend_node = [] {
    NodeId id;
    id.octets.fill(0xfd);
    return id;
}();

/// A write forgets the calls that began so long before it.
inline constexpr WallMs max_call_age_ms = 15'000;

class RecentCalls {
  public:
    RecentCalls() = default;
    /// Returns none unless `packed` is what packed() returns.
    [[nodiscard]] static std::optional<RecentCalls> from(WallMs forgotten_ms, BytesView packed);

    [[nodiscard]] bool has(const CallId& call) const;
    /// Returns the latest beginning of a call that may be missing.
    [[nodiscard]] WallMs forgotten_ms() const { return forgotten_ms_; }
    /// Returns the latest beginning of any call, known or missing.
    [[nodiscard]] WallMs last_ms() const;
    [[nodiscard]] std::size_t size() const { return packed_.size() / CallId::bytes; }
    [[nodiscard]] CallId operator[](std::size_t index) const {
        return CallId::at(packed_, index * CallId::bytes);
    }
    [[nodiscard]] BytesView packed() const { return packed_; }

    void reserve(std::size_t count) { packed_.reserve(count * CallId::bytes); }
    /// Ignores a call that is none.
    void add(const CallId& call);
    /// Adds the calls of `other`. `forgotten_ms` is the new one: that depends on the two clocks.
    void join(const RecentCalls& other, WallMs forgotten_ms);
    /// Drops the calls that began up to that time.
    void forget_until(WallMs began_ms);
    /// Drops all but the latest calls.
    void keep_last(std::size_t count);
    /// Drops what a write at this time need not remember.
    void trim(WallMs now);
    /// For a `forgotten_ms` from the future (daemon/node/runtime/forgotten_calls.h).
    void lower_forgotten(WallMs forgotten_ms) { forgotten_ms_ = forgotten_ms; }

    bool operator==(const RecentCalls&) const = default;

  private:
    /// Returns the number of calls before this one.
    [[nodiscard]] std::size_t rank_of(const CallId& call) const;

    WallMs forgotten_ms_ = 0;
    Bytes packed_;  ///< as stored and sent: each write of a hot key copies all of them
};

}  // namespace dynamo
