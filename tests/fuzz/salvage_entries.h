// What a salvage reads without the library: the pages of a table, and the log. The corpus has real
// files, with pages of 512 bytes.
//
// Threads: one
#pragma once

#include "tests/fuzz/entries.h"

namespace dynamo::fuzz {

[[nodiscard]] std::string run_table(BytesView input);
[[nodiscard]] std::string run_log(BytesView input);
[[nodiscard]] std::vector<Seed> table_seeds();
[[nodiscard]] std::vector<Seed> log_seeds();

}  // namespace dynamo::fuzz
