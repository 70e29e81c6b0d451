// Which dumps of another cluster were loaded. Tombstone GC forgets what the records said about
// that.
//
// Shape:   the latest time for each scope and mark. Histories merge in any order.
// Threads: value type
// Errors:  bad_request for bytes that are no history
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "dynamo/dump.h"

namespace dynamo {

/// The place of a dump among the loaded ones.
struct LoadOrder {
    std::int64_t dump_ms = 0;
    std::set<std::string> writers = {};  ///< of all dumps; none if this one has none (DumpOrigin)
    std::int64_t unordered_ms = 0;       ///< of the latest loaded dump without writers
    std::int64_t loaded_until_ms = INT64_MAX;  ///< later writes were in no loaded dump
    bool may_be_old = false;   ///< the cluster may have had later states of some keys
    bool is_outdated = false;  ///< it has had a later state of every key
    bool was_loaded = false;   ///< it has had this state or a later one
};

class LoadHistory {
  public:
    enum class Mark : std::uint8_t {
        begun,
        begun_unordered,
        finished,
        finished_complete,  ///< the dump lacked no key, and none was refused
    };

    /// Merges what encode() has returned.
    [[nodiscard]] Result<void> merge(std::string_view bytes);
    [[nodiscard]] std::string encode() const;

    /// In all of these, `dump` has the prefix of the keys that are loaded.
    void begin(const DumpHead& dump, const DumpOrigin& origin);
    void finish(const DumpHead& dump, bool is_complete);
    /// Returns the time of the latest dump that was begun for any of its keys, or finished for all
    /// of them; 0 if there is none.
    [[nodiscard]] std::int64_t latest(Mark mark, const DumpHead& dump) const;
    /// Call it before begin().
    [[nodiscard]] LoadOrder order_of(const DumpHead& dump, const DumpOrigin& origin) const;

  private:
    struct Entry {
        Mark mark = Mark::begun;
        std::string prefix;
        std::optional<unsigned> partition;
        std::int64_t wall_ms = 0;
        [[nodiscard]] bool contains(const Entry& other) const;
    };
    void add(const Entry& entry);

    std::vector<Entry> entries_;
    std::set<std::string> writers_;
};

}  // namespace dynamo
