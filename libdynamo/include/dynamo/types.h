// The types that clients exchange with the store: keys, values, versions, contexts.
//
// Shape:   keys and values are bytes, NUL included; a key has at least 1 byte
// Threads: value type
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "dynamo/error.h"

namespace dynamo {

/// What a reader has seen of one key: opaque bytes, to be sent with the next write of that key.
/// Empty: nothing seen. to_text() and context_from_text() convert it for files and shells.
struct ContextToken {
    std::string octets;
    [[nodiscard]] bool empty() const { return octets.empty(); }
    bool operator==(const ContextToken&) const = default;
};
/// Returns one line of URL-safe base64.
[[nodiscard]] std::string to_text(const ContextToken& token);
/// Returns bad_context if the text is not base64. Surrounding white space is ignored. Only the
/// daemon checks whether it is a context of this key.
[[nodiscard]] Result<ContextToken> context_from_text(std::string_view text);

/// One version of a key's value.
struct Version {
    std::string value = {};
    bool tombstone = false;  ///< a delete; `value` is empty
    /// Time at the coordinator, in milliseconds since 1970. It does not order versions.
    std::int64_t wall_ms = 0;
    std::string node = {};      ///< its coordinator: the node's name, or 8 digits of its id
    std::uint64_t birth = 0;    ///< incarnation of the coordinator, a part of the version's dot
    std::uint64_t counter = 0;  ///< counter of the dot: tools show (node, counter)
    /// When it ends, in milliseconds since 1970; 0: never. Then it counts as deleted, and a get
    /// returns it as a tombstone until it is removed.
    std::int64_t ends_ms = 0;
    Extension extension = {};
};

/// The result of Got::values(): a std::vector of pointers to versions. The versions exist as long
/// as this object or the Got, whichever lives longer. So a loop may go over the values of a
/// temporary:
///
///     for (const dynamo::Version* version : client->get("cart:7")->values()) ...
///
/// No value is copied for that. A plain std::vector made from it, or a pointer taken from it, is
/// only valid while the Got exists and is not assigned to, and its versions are not changed.
class Values : public std::vector<const Version*> {
  public:
    Values() = default;

  private:
    friend struct Got;
    std::shared_ptr<std::vector<Version>> kept_;
};

/// Returns the time until the last of these values ends, by the cluster's clock; 0 if one of them
/// never does.
[[nodiscard]] std::chrono::milliseconds time_left(const Values& values);

/// In place of the TTL of a put: the value expires with the last of those that it replaces.
inline constexpr std::chrono::milliseconds keep_ttl = std::chrono::milliseconds::min();
/// In place of the TTL of a write: the value expires when the cluster's clock shows these
/// milliseconds since 1970. As in Version::ends_ms, 0 is like no TTL.
[[nodiscard]] std::chrono::milliseconds expire_at(std::int64_t ends_ms);
/// In place of the TTL of a write: the value expires exactly with the last of these.
[[nodiscard]] std::chrono::milliseconds expire_with(const Values& values);

/// Used only by Got: passes its versions on to the Values that still point to them.
class Legacy {
  public:
    Legacy() = default;
    Legacy(const Legacy& other) noexcept;
    Legacy(Legacy&& other) noexcept;
    Legacy& operator=(const Legacy& other) noexcept;
    Legacy& operator=(Legacy&& other) noexcept;
    ~Legacy();

  private:
    friend struct Got;
    using Heir = std::shared_ptr<std::vector<Version>>;
    [[nodiscard]] Heir heir() const;
    mutable Heir* heir_ = nullptr;  ///< created by the first thread that needs it
};

/// One step of a traced request: which node was asked what, or when it answered.
struct TraceStep {
    std::chrono::microseconds at{0};  ///< since the coordinator received the request
    std::string node;                 ///< its name, or 8 digits of its id
    std::string what;                 ///< "coordinates", "read asked", "stored": dynamo-wire(7)
    Extension extension = {};
};

/// The answer to a get.
struct Got {
    std::vector<Version> versions = {};  ///< all siblings; empty when never written
    ContextToken context = {};           ///< covers all of them; also returned for an absent key
    std::uint64_t clock_entries = 0;
    std::string node = {};              ///< address of the node that answered
    std::vector<TraceStep> trace = {};  ///< if requested
    Legacy legacy = {};                 ///< used by values(); do not change it
    bool is_counter = false;  ///< its one value is a total; false on strongly consistent keys
    Extension extension = {};

    /// Returns the differing live values, without tombstones: none = absent, one = the value, more
    /// = a conflict.
    [[nodiscard]] Values values() const;
};

/// The answer to a put or a delete.
struct Stored {
    ContextToken context;  ///< covers what the write's own context covered, and the new version
    bool existed = false;  ///< the coordinator saw a live value before the write. If not, an
                           ///< observing delete wrote nothing.
    std::string node;      ///< address of the node that answered
    std::vector<TraceStep> trace;  ///< if requested
    Extension extension = {};
};

/// The answer to an addition.
struct Added {
    std::int64_t total = 0;        ///< of the counter, as far as the coordinator knows
    std::string node;              ///< address of the node that answered
    std::vector<TraceStep> trace;  ///< if requested
    Extension extension = {};
};

/// All that is known of one key: its versions, including tombstones, and every write that was seen.
/// Opaque bytes that any cluster accepts; equal knowledge has equal bytes. Empty: never written.
struct KeyState {
    std::string octets;
    [[nodiscard]] bool empty() const { return octets.empty(); }
    bool operator==(const KeyState&) const = default;
};

/// The answer to a merge.
struct Merged {
    bool changed = false;  ///< the coordinator's copy lacked a part of the state
    std::string node;      ///< address of the node that answered
    Extension extension = {};
};

/// One key of a listing.
struct KeyInfo {
    std::string key;
    unsigned values = 0;  ///< number of differing live values: 0 deleted, 1 usual, more: a conflict
    bool tombstone = false;  ///< one of its versions is a delete
    unsigned partition = 0;
    std::string digest;  ///< digest of its state, as in HeldCopy; empty where its owners differ
    std::uint64_t bytes = 0;  ///< of its values; 0 from daemons before release 0.8
    KeyState state = {};      ///< see KeyQuery::states; if it is empty, Client::state() has it
    Extension extension = {};
};

/// A page of a listing.
struct KeyPage {
    std::vector<KeyInfo> keys;
    std::string cursor;    ///< start of the next page; empty: this is the last
    bool lost = false;     ///< keys may be missing: its partition is lost (KeyQuery::allow_lost)
    bool partial = false;  ///< keys may be missing or old: few owners answered (KeyQuery::r)
    Extension extension = {};
};

/// The three kinds of put (dynamo(7)). The numbers are those of the wire protocol.
enum class PutMode : std::uint8_t {
    observe = 0,  ///< read clocks first, replace what they cover; `conflict` on differing siblings
    context = 1,  ///< replace what the given context covers
    blind = 2,    ///< no context: an existing value becomes a sibling
};

/// N, R and W of a cluster.
struct Quorums {
    unsigned copies = 0;
    unsigned read_quorum = 0;
    unsigned write_quorum = 0;
    bool operator==(const Quorums&) const = default;
};

/// How all keys that begin with a prefix are kept. If a key begins with the prefixes of several
/// rules, the longest decides alone.
struct PrefixRule {
    std::string prefix;
    std::uint64_t ttl_ms = 0;      ///< for writes without a time to live; 0: they do not end
    bool last_write_wins = false;  ///< readers get only the latest version of each key
    enum class Consistency : std::uint8_t {
        ordinary = 0,  ///< always writeable, and eventually consistent
        closed = 1,    ///< refuses writes, because it is about to become consistent
        open = 2,      ///< compare-and-set: of several writers at once, one succeeds
    };
    Consistency consistency = Consistency::ordinary;
    Extension extension = {};
    bool operator==(const PrefixRule&) const = default;
};

}  // namespace dynamo
