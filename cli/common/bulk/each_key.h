// Runs requests for keys from the command line in parallel, and prints their results in the order
// of the arguments.
//
// Threads: one owner; blocks until all are done
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "dynamo/client.h"
#include "libdynamo/bulk/pipeline.h"

namespace dynamo::cli {

/// Ends a request; `say` is called when it is this key's turn to be printed.
struct KeyAnswer {
    std::function<void()> say;
    std::size_t size = 0;  ///< approximate memory that `say` holds
    [[nodiscard]] std::size_t bytes() const { return size; }
};
using KeyDone = Pipeline<KeyAnswer>::Finish;

/// Calls `ask` for each key, as fast as the client's window allows. `ask` starts a request that
/// ends with KeyDone. A repeated key is requested again when its first request has ended.
void for_each_key(Client& client, const std::vector<std::string>& keys,
                  const std::function<void(const std::string&, KeyDone)>& ask);

}  // namespace dynamo::cli
