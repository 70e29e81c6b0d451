// The client of a dump, a load, a batch or a folder: it waits out an overload until Ctrl-C.
#pragma once

#include "cli/common/io/interrupt.h"
#include "cli/common/tool/options.h"
#include "dynamo/client.h"
#include "libdynamo/bulk/waiting.h"

namespace dynamo::cli {

constexpr unsigned default_in_flight = 256;

/// It has fewer than `max_in_flight` requests in flight if the cluster does not take so many.
[[nodiscard]] inline Result<Client> open_bulk_client(const CommonOptions& common,
                                                     unsigned max_in_flight = default_in_flight) {
    auto client = common.open_client(max_in_flight);
    if (client) {
        wait_out_overload(*client, interrupted);
    }
    return client;
}

}  // namespace dynamo::cli
