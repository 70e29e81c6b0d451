// Keeps a key list (files/key_list.h) beside each table file of an open store.
//
// Threads: thread-safe
// Errors:  are logged; the store works without lists
#pragma once

#include <atomic>

#include "daemon/storage/rocks/events.h"

namespace dynamo::rocks {

class KeyLists final : public rocksdb::EventListener {
  public:
    KeyLists(const StorageOptions& options, std::shared_ptr<Events> events)
        : directory_(options.directory), rules_(*options.rules), events_(std::move(events)) {}

    enum class Renew : std::uint8_t { missing, missing_or_damaged };
    /// Also removes the lists of files that are gone. It may read the whole store.
    void renew(rocksdb::DB& database, Renew which);
    /// Ends renew() early.
    void stop() { is_stopped_ = true; }

    /// The library calls it before the file gets into the manifest.
    void OnTableFileCreated(const rocksdb::TableFileCreationInfo& file) override;
    void OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& file) override;

  private:
    void make(std::uint64_t number);
    [[nodiscard]] bool remove_if_orphan(std::uint64_t number) const;

    std::filesystem::path directory_;
    const RowRules& rules_;
    std::shared_ptr<Events> events_;
    std::atomic<bool> is_stopped_ = false;
};

}  // namespace dynamo::rocks
