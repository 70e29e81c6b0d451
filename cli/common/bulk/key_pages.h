// What the tools add to a KeyPager: a limit of its rate, and a report of missing keys.
//
// Threads: one owner
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "cli/common/bulk/rate_limit.h"
#include "cli/common/io/exit.h"
#include "libdynamo/bulk/key_pager.h"

namespace dynamo::cli {

/// Waits until `rate`, in keys, allows the next page, and returns it.
[[nodiscard]] Result<KeyPage> next_at_rate(KeyPager& pager, Client& client, RateLimit& rate,
                                           std::size_t max_keys = KeyPager::max_page_keys);

/// Returns the keys of the page that have a value.
[[nodiscard]] std::vector<std::string> live_keys(const KeyPage& page);

/// Returns `exit`; if keys may be missing in a page, reports that and returns 7 for a success.
[[nodiscard]] int conclude_listing(const KeyPager& pager, const Reporter& reporter, int exit);

}  // namespace dynamo::cli
