#include "libdynamo/client/channel/clock.h"

namespace dynamo {

Instant steady_now() {
    const auto since = std::chrono::steady_clock::now().time_since_epoch();
    return Instant{std::chrono::duration_cast<Duration>(since)};
}

}  // namespace dynamo
