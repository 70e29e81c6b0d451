// Imports a counter, so that it stays one.
//
// Threads: one owner
// Errors:  conflict or exists if the key has another value, and the options do not replace it
#pragma once

#include <functional>
#include <string>

#include "dynamo/client.h"

namespace dynamo::cli {

/// `done` is called once, from poll() or run() of the client.
void put_counter(Client& client, const std::string& key, std::int64_t total,
                 const PutOptions& options, std::function<void(Result<void>)> done);

}  // namespace dynamo::cli
