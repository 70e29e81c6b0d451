// Random numbers of the operating system.
//
// Threads: thread-safe
#pragma once

#include <cstdint>

namespace dynamo {

[[nodiscard]] std::uint64_t entropy_bits();

}  // namespace dynamo
