// The reads that a tool makes for itself. They need no more nodes than the caller has asked for.
//
// Threads: that of the client
#pragma once

#include <functional>
#include <string>

#include "dynamo/client.h"
#include "libdynamo/bulk/key_pager.h"

namespace dynamo::cli {

/// -r and -w of the caller; 0 if not given.
struct CallerQuorums {
    unsigned r = 0;
    unsigned w = 0;
};

/// Reads with -r. Without it, it reads with the cluster's R, and with -w if fewer nodes answer: a
/// small -w is no wish for stale reads in a healthy cluster.
void look_up(Client& client, const std::string& key, CallerQuorums quorums,
             std::function<void(const Result<Got>&)> done);

/// The same for the next page of a listing; after a step down to -w, the pager stays there.
[[nodiscard]] Result<KeyPage> look_up_page(Client& client, KeyPager& pager, unsigned w);

}  // namespace dynamo::cli
