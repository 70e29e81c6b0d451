// Loads single records: merges them, or writes their values as new versions.
//
// A record counts as changed if load_step() says so, in a load as in its dry run. A node can only
// tell that its copy lacked a part of the state, which is also true of an expired value or of a
// clock that tombstone GC has compacted. So a key is read first wherever the two could differ.
//
// Threads: one owner
// Errors:  of each record, to its callback
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "dynamo/admin.h"
#include "dynamo/dump.h"
#include "libdynamo/admin/run_merger.h"
#include "libdynamo/archive/load_step.h"
#include "libdynamo/recipes/key_copier.h"

namespace dynamo::cli {

enum class Restore : std::uint8_t {
    none,     ///< merge
    deleted,  ///< write keys that have no value now
    all,      ///< also keys that have other values
};

enum class Loaded : std::uint8_t {
    changed,
    same,
    kept_away,  ///< by a newer delete
    kept,       ///< the key has other values, which stay
    expired,    ///< nothing to restore: the values of the dump have expired
    deleted,    ///< nothing to restore: the dump has the key as deleted
};

class RecordLoader {
  public:
    struct Settings {
        Restore restore = Restore::none;
        bool dry_run = false;
        unsigned w = 0;
        unsigned r = 0;
        LoadOrder order = {};
        bool reads_first = false;    ///< the cluster has older or later dumps of the same source
        bool takes_sources = false;  ///< DumpRecord::as_read(), without made-up deletes
        std::function<void(const std::string& key, LoadStep::Doubt)> on_doubt = {};
        /// By partition, from before the load. Keys of an empty one need not be read.
        std::vector<std::optional<PartitionSize>> sizes = {};
        bool has_rate = false;
    };
    using Done = std::function<void(Result<Loaded>)>;

    /// All arguments must outlive the requests.
    RecordLoader(Client& client, const RingView& ring, const DumpHead& head, Settings settings);

    /// `key`: where the record goes.
    void start(const std::string& key, const DumpRecord& record, const Done& done);
    /// Call it before each poll of the client that waits. The answers to reads soon bring more
    /// records for the open runs, unless the load has a rate.
    void flush() {
        if (reads_ == 0 || settings_.has_rate) {
            runs_.flush();
        }
    }
    /// Returns whether a merge has changed what a node stores, even if readers get the same.
    [[nodiscard]] bool has_stored() const { return has_stored_; }

    [[nodiscard]] const RingView& ring() const { return ring_; }
    [[nodiscard]] const LoadOrder& order() const { return settings_.order; }
    [[nodiscard]] LoadTarget target(const std::string& key, KeyState held) const;
    [[nodiscard]] bool loads(const DumpRecord& record) const {
        return !plain_state(record).empty();
    }
    /// Returns what is merged of a record that it loads.
    [[nodiscard]] KeyState state_of(const DumpRecord& record) const;

  private:
    [[nodiscard]] const KeyState& plain_state(const DumpRecord& record) const {
        return settings_.takes_sources ? record.as_read() : record.state;
    }
    /// Falls back to Settings::r if too few nodes answer for `r`.
    void read(const std::string& key, unsigned r,
              std::function<void(const Result<LoadTarget>&)> then);
    [[nodiscard]] bool was_partition_empty(const std::string& key) const;
    void read_and_merge(const std::string& key, const KeyState& state, bool has_value,
                        const Done& done);
    void merge_after_read(const std::string& key, const LoadTarget& held, const KeyState& state,
                          bool has_value, const Done& done);
    /// `may_change`: false if the record is no change even to a node that lacks it.
    void merge_unread(const std::string& key, KeyState state, bool has_value, bool may_change,
                      const Done& done);
    void restore(const std::string& key, const Got& dumped, const Done& done);
    void restore_consistent(const std::string& key, const Got& dumped, const Done& done);

    Client& client_;
    const RingView& ring_;
    RingView dumped_ring_;  ///< only its rules
    std::uint64_t source_;  ///< of strongly consistent keys (libdynamo/version/loaded_register.h)
    Settings settings_;
    RunMerger runs_;
    recipes::KeyCopier copier_;
    std::size_t reads_ = 0;  ///< in flight
    bool has_stored_ = false;
    bool can_read_ = true;  ///< no read has failed that was made only to count
};

}  // namespace dynamo::cli
