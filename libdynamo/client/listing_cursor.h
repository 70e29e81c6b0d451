// The cursors of listings that go partition by partition.
//
// Threads: thread-safe
// Errors:  bad_request for a text that is no such cursor
#pragma once

#include <string>

#include "dynamo/error.h"
#include "dynamo/options.h"
#include "libdynamo/base/bytes.h"
#include "libdynamo/base/id.h"

namespace dynamo {

struct Listing : KeyQuery {
    bool is_reversed = false;
};

/// The start of a page: "PARTITION:ROW", with the row in hexadecimal digits.
struct ListingPlace {
    unsigned partition = 0;
    Bytes row;
};

[[nodiscard]] std::string to_text(const ListingPlace& place);
/// Ends a cursor, so that it cannot skip the keys of another listing. Older releases have none.
[[nodiscard]] std::string cursor_tag(const Listing& query, const ClusterId& cluster);
/// The cursor of `query` must be without its tag.
[[nodiscard]] Result<ListingPlace> place_of(const Listing& query, unsigned partitions);

}  // namespace dynamo
