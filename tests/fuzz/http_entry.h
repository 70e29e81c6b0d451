// The parser of dyn-http as an entry (entries.h).
#pragma once

#include "tests/fuzz/entries.h"

namespace dynamo::fuzz {

[[nodiscard]] std::vector<Seed> http_seeds();
[[nodiscard]] std::string run_http(BytesView input);

}  // namespace dynamo::fuzz
