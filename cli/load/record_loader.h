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
    };
    using Done = std::function<void(Result<Loaded>)>;

    /// All arguments must outlive the requests.
    RecordLoader(Client& client, const RingView& ring, const DumpHead& head, Settings settings);

    /// `key`: where the record goes.
    void start(const std::string& key, const DumpRecord& record, const Done& done);

  private:
    void merge(const std::string& key, KeyState state, bool has_value, const Done& done);
    void restore(const std::string& key, const Got& dumped, const Done& done);
    void write(const std::string& key, const Got& dumped, const Got& present, const Done& done);

    Client& client_;
    const RingView& ring_;
    RingView dumped_ring_;  ///< only its rules
    Settings settings_;
};

}  // namespace dynamo::cli
