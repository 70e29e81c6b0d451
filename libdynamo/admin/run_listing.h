// Lists all keys of a large cluster in runs (run_reader.h): one owner sends each key, and the next
// pages are on their way while the caller works.
//
// It begins as Client::keys() does, and takes runs once a page has shown that the partitions are
// large enough. Both have the same order and the same cursors.
//
// Threads: that of the client
// Errors:  those of Client::keys()
#pragma once

#include <memory>
#include <optional>

#include "dynamo/client.h"
#include "libdynamo/admin/run_reader.h"
#include "libdynamo/client/listing_cursor.h"

namespace dynamo {

class RunListing {
  public:
    /// The client must live longer.
    explicit RunListing(Client& client) : client_(client) {}

    /// Returns whether the query is for all keys, in no special order.
    [[nodiscard]] static bool suits(const KeyQuery& query) {
        return query.prefix.empty() && !query.partition && query.node.empty() && !query.sorted;
    }
    /// As Client::keys(), but a page may exceed the limit, and its keys may lack their digest. From
    /// the second call on, the cursor must be that of the last page.
    [[nodiscard]] Result<KeyPage> keys(const KeyQuery& query);

  private:
    [[nodiscard]] ListingPlace place_at(const std::string& cursor) const;
    void begin_runs(const KeyQuery& query, const KeyPage& page);
    [[nodiscard]] Result<KeyPage> page_of_run(const KeyQuery& query);

    Client& client_;
    std::shared_ptr<const RingView> ring_;
    std::optional<RunReader> runs_;
};

}  // namespace dynamo
