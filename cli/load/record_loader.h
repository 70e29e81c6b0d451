// Loads single records: merges them, or writes their values as new versions.
//
// Threads: one owner
// Errors:  of each record, to its callback
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "dynamo/admin.h"
#include "dynamo/dump.h"
#include "libdynamo/admin/run_merger.h"
#include "libdynamo/archive/load_step.h"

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
    };
    using Done = std::function<void(Result<Loaded>)>;

    /// All arguments must outlive the requests.
    RecordLoader(Client& client, const RingView& ring, const DumpHead& head, Settings settings);

    /// `key`: where the record goes.
    void start(const std::string& key, const DumpRecord& record, const Done& done);
    /// Call it before each poll of the client.
    void flush() { runs_.flush(); }

    [[nodiscard]] const RingView& ring() const { return ring_; }
    [[nodiscard]] const LoadOrder& order() const { return settings_.order; }
    [[nodiscard]] LoadTarget target(const std::string& key, KeyState held) const;
    /// Returns what is loaded of a record; empty: nothing.
    [[nodiscard]] const KeyState& state_of(const DumpRecord& record) const {
        return settings_.takes_sources ? record.as_read() : record.state;
    }

  private:
    void read(const std::string& key, const Done& done,
              std::function<void(const LoadTarget&)> then);
    void merge(const std::string& key, KeyState state, bool has_value, const Done& done);
    void conclude(const std::string& key, bool changed, bool has_value, const Done& done);
    /// Returns none if the key has to be written.
    [[nodiscard]] std::optional<Loaded> without_write(const std::string& key, const Got& dumped,
                                                      const Got& present) const;
    void restore(const std::string& key, const Got& dumped, const Done& done);
    void restore_consistent(const std::string& key, const Got& dumped, const Done& done);

    Client& client_;
    const RingView& ring_;
    RingView dumped_ring_;  ///< only its rules
    Settings settings_;
    RunMerger runs_;
};

}  // namespace dynamo::cli
