// Runs requests for keys from the command line in parallel, and prints their results in the order
// of the arguments.
//
// Threads: one owner; blocks until all are done
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "cli/common/bulk/requests.h"
#include "dynamo/client.h"

namespace dynamo::cli {

/// Ends a request; `say` is called when it is this key's turn to be printed.
struct KeyAnswer {
    std::function<void()> say;
    std::size_t size = 0;  ///< approximate memory that `say` holds
    [[nodiscard]] std::size_t bytes() const { return size; }
};
using KeyDone = Requests<KeyAnswer>::Finish;

/// Calls `ask` for each key, with at most `in_flight` at the same time. `ask` starts a request that
/// ends with KeyDone. A repeated key is requested again when its first request has ended.
void for_each_key(Client& client, const std::vector<std::string>& keys, unsigned in_flight,
                  const std::function<void(const std::string&, KeyDone)>& ask);

}  // namespace dynamo::cli
