#include "tests/support/source_path.h"

namespace dynamo {

// Only this object names the checkout, so ccache can share all others between clones.
std::filesystem::path source_path(const char* relative) {
    return std::filesystem::path(DYNAMO_SOURCE_DIR) / relative;
}

}  // namespace dynamo
