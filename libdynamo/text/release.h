// The version and the commit of this build. The build generates the definition, so that a new
// commit compiles nothing else again.
#pragma once

namespace dynamo {

/// Returns "0.7.0 (1a2b3c4)".
[[nodiscard]] const char* release_text();

}  // namespace dynamo
