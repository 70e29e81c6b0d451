// Reads and writes dumps: streams of keys and their states that show where they are damaged or cut
// off.
//
//     "DYNDUMP1"                 "DYNDUMP2" if it follows an older dump (dump_chain.h)
//     H  number 0                the head: cluster, time, selection and settings
//     R  number 1 .. n           a record: key and state
//     T  number n + 1            the tail: n, the root, what could not be read, its end, an index
//
// Each part has a kind, its number, two lengths, its bytes, and a checksum over all of that. The
// root is a hash chain over the records' checksums. dyn-dump(1) has the layout. Records are sorted
// by the positions of their keys, so dumps of equal content have equal roots. The records of a full
// dump that follows another also depend on the older dumps; DumpContentRoot leaves that out.
//
// Shape:   one part in memory at a time, and an index of at most 19 MB
// Threads: one owner at a time
// Errors:  corrupt, naming the record
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "dynamo/types.h"

namespace dynamo {

struct Frame;

struct DumpRecord {
    std::uint64_t number = 0;  ///< from 1
    std::string key;
    KeyState state;
    /// What the cluster had, if `state` has more so as to replace an older dump's versions. Empty:
    /// the key was gone.
    std::optional<KeyState> source = {};
    Extension extension = {};
    [[nodiscard]] const KeyState& as_read() const { return source ? *source : state; }
};

/// How a cluster keeps its keys.
struct DumpSettings {
    Quorums quorums;
    bool last_write_wins = false;
    std::vector<PrefixRule> rules;
    Extension extension = {};
};

/// The older dump that a dump follows.
struct DumpLink {
    std::int64_t wall_ms = 0;
    std::string root;
    /// Some records of the older dumps, without values, for has_loaded().
    std::vector<DumpRecord> witnesses;
    bool is_full = false;  ///< this dump has the unchanged keys too, and needs no older one
    Extension extension = {};
};

/// What older dumps hold of a key.
struct DumpedKey {
    std::string key;
    KeyState outline = {};    ///< the state without its values
    std::string digest = {};  ///< of DumpRecord::as_read(), as in KeyInfo; empty: the key was gone
    std::uint64_t high = 0;   ///< what that adds to a Merkle tree
    std::uint64_t low = 0;
    Extension extension = {};
};

/// What a dump contains.
struct DumpHead {
    std::string cluster;
    std::string cluster_id;                     ///< 32 hexadecimal digits
    std::int64_t wall_ms = 0;                   ///< when it was started
    unsigned partitions = 0;                    ///< Q of that cluster
    std::optional<unsigned> partition;          ///< only this partition
    std::string prefix;                         ///< only keys with this prefix
    std::optional<DumpSettings> settings = {};  ///< none before release 0.8
    std::optional<DumpLink> since = {};
    Extension extension = {};
    [[nodiscard]] bool is_incremental() const { return since && !since->is_full; }
};

/// How a dump was made; a part of its head since release 0.11.
struct DumpOrigin {
    /// Ids of the cluster's present and former nodes. None if a record may lack acknowledged
    /// writes, as in a salvage: a load then orders it only by its clock.
    std::set<std::string> writers = {};
    bool is_salvage = false;
    bool is_limited = false;  ///< its client could read only some prefixes, or see DumpSelection
    Extension extension = {};
};
/// `bytes`: those from which DumpReader has returned the head.
[[nodiscard]] DumpOrigin dump_origin(std::string_view bytes);

/// The keys of a dump of several prefixes or partitions; a part of its head since release 0.16.
/// DumpHead has what they have in common, and DumpOrigin::is_limited is set, so that older releases
/// know that other keys are left out.
struct DumpSelection {
    std::vector<std::string> prefixes = {};  ///< none: DumpHead says all
    std::set<unsigned> partitions = {};      ///< none: all
    bool is_of_limited_client = false;
    Extension extension = {};
    bool operator==(const DumpSelection&) const = default;
};
/// `bytes`: those from which DumpReader has returned the head.
[[nodiscard]] DumpSelection dump_selection(std::string_view bytes);

/// The end of a dump.
struct DumpTail {
    std::uint64_t records = 0;
    std::string root;  ///< 64 hexadecimal digits
    /// Keys that were listed, but fewer than R nodes answered for them.
    std::uint64_t unread_keys = 0;
    std::uint64_t unread_partitions = 0;  ///< partitions that were not listed, or only in part
    Extension extension = {};
    [[nodiscard]] bool complete() const { return unread_keys == 0 && unread_partitions == 0; }
};

/// The state of the cluster when a dump ended; a part of its tail since release 0.15.
struct DumpEnd {
    std::int64_t wall_ms = 0;  ///< in cluster time; 0: unknown
    /// Keys with a value. Those of the older dumps count too, if it is incremental.
    std::optional<std::uint64_t> live_keys = {};
    bool accepts_falls = false;  ///< the operator knows of the keys that have gone until now
    Extension extension = {};
};
/// `bytes`: those from which DumpReader has returned the tail.
[[nodiscard]] DumpEnd dump_end(std::string_view bytes);
/// Returns whether it counts in DumpEnd::live_keys.
[[nodiscard]] bool is_live_state(const KeyState& state);

/// Computes the root from the records, in their order.
class DumpRoot {
  public:
    DumpRoot() : bytes_(32, '\0') {}
    void add(std::string_view checksum);
    /// Returns 64 hexadecimal digits.
    [[nodiscard]] std::string text() const;

  private:
    std::string bytes_;
};

/// Computes the root that a full dump would have if it followed no other: that of the states as
/// they were read, without the keys that were gone. The tools show it in place of the root.
class DumpContentRoot {
  public:
    /// `bytes`: one whole record, as DumpWriter has returned it or DumpReader has taken it.
    void add(std::string_view bytes);
    [[nodiscard]] std::string text() const { return root_.text(); }

  private:
    DumpRoot root_;
    std::uint64_t records_ = 0;
    bool is_renumbered_ = false;  ///< a record was left out
    Extension extension_;
};
/// Return the content root in a tail, and that of the older dump in a head; parts of these since
/// release 0.18. Empty if there is none. `bytes`: those from which DumpReader has returned the
/// part.
[[nodiscard]] std::string dump_content_root(std::string_view bytes);
[[nodiscard]] std::string dump_since_content_root(std::string_view bytes);

/// Returns how far the fencing tokens of the cluster were ahead of its time; 0 in a dump from
/// before release 0.18. `bytes`: those from which DumpReader has returned the head.
[[nodiscard]] std::uint64_t dump_tokens_ahead_ms(std::string_view bytes);

/// Returns the bytes of a dump: call head() first and tail() last.
class DumpWriter {
  public:
    [[nodiscard]] std::string head(const DumpHead& head);
    [[nodiscard]] std::string head(const DumpHead& head, const DumpOrigin& origin);
    [[nodiscard]] std::string head(const DumpHead& head, const DumpOrigin& origin,
                                   const DumpSelection& selection);
    /// `since_content_root`: DumpChain::content_root() of the older dumps.
    /// `tokens_ahead_ms`: as in dump_tokens_ahead_ms().
    [[nodiscard]] std::string head(const DumpHead& head, const DumpOrigin& origin,
                                   const DumpSelection& selection,
                                   std::string_view since_content_root,
                                   std::uint64_t tokens_ahead_ms);
    [[nodiscard]] std::string record(std::string_view key, const KeyState& state);
    /// Like record(), after a head with `since`: returns the record that takes a cluster from
    /// `before` to `now`, or nothing if none is needed. `now` is empty for a key that is gone. With
    /// `may_be_old`, a state that has seen no further write is no change.
    [[nodiscard]] Result<std::string> change(const DumpedKey& before, const KeyState& now,
                                             bool may_be_old);
    [[nodiscard]] std::string tail(std::uint64_t unread_keys, std::uint64_t unread_partitions);
    [[nodiscard]] std::string tail(std::uint64_t unread_keys, std::uint64_t unread_partitions,
                                   const DumpEnd& end);
    /// `content_root`: DumpContentRoot::text(), or empty.
    [[nodiscard]] std::string tail(std::uint64_t unread_keys, std::uint64_t unread_partitions,
                                   const DumpEnd& end, std::string_view content_root);
    [[nodiscard]] std::uint64_t records() const { return records_; }
    [[nodiscard]] std::string root() const { return root_.text(); }

  private:
    [[nodiscard]] std::string add(char kind, std::string_view body, const DumpedKey& before,
                                  const KeyState& read);

    std::uint64_t records_ = 0;
    DumpRoot root_;
    DumpHead head_;
    std::string cluster_;  ///< the bytes of its id
    std::uint64_t bytes_ = 0;
    std::optional<std::string> index_ = "";  ///< none if the records are not sorted
    Extension extension_;
};

/// Reads a dump from bytes as they arrive.
class DumpReader {
  public:
    /// std::monostate: more bytes are needed, or the dump has ended.
    using Part = std::variant<std::monostate, DumpHead, DumpRecord, DumpTail>;

    /// Returns the part at the beginning of `here` and sets `taken` to its length in bytes.
    /// `ended`: no more bytes will follow.
    [[nodiscard]] Result<Part> next(std::string_view here, bool ended, std::size_t& taken);
    /// Returns whether the tail was read and is correct.
    [[nodiscard]] bool complete() const { return stage_ == Stage::after_tail; }
    /// Returns the number of records read so far.
    [[nodiscard]] std::uint64_t records() const { return records_; }
    [[nodiscard]] std::string root() const { return root_.text(); }

  private:
    enum class Stage : std::uint8_t { magic, head, records, after_tail };
    [[nodiscard]] Result<Part> cut_off(std::string_view here) const;
    [[nodiscard]] Result<Part> part_of(const Frame& frame);
    [[nodiscard]] std::unexpected<Error> damaged(const std::string& why) const;

    Stage stage_ = Stage::magic;
    std::uint64_t records_ = 0;
    DumpRoot root_;
    Extension extension_;
};

}  // namespace dynamo
