// Threads of a library: they take no signals from the program, and a fork leaves them behind.
//
// Threads: thread-safe
#pragma once

#include <functional>
#include <thread>

#include "dynamo/error.h"

namespace dynamo {

/// Starts a thread in which all signals are blocked. Returns busy if the system has none left.
[[nodiscard]] Result<std::thread> start_thread(std::function<void()> work);

/// Returns a number that changes in the child of each fork(2) after the first call.
[[nodiscard]] unsigned fork_generation();

}  // namespace dynamo
