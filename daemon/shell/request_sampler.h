// Keeps a random sample of the requests for keys while dyn-top --keys asks for it (reservoir
// sampling). Otherwise it costs one comparison for each request.
//
// Shape:   at most 1,024 requests
// Threads: one owner at a time
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "libdynamo/base/random.h"
#include "libdynamo/wire/frames.h"

namespace dynamo {

class RequestSampler {
  public:
    [[nodiscard]] bool is_on() const { return until_.has_value(); }
    /// `client` returns the sender's address.
    void note(const wire::Request& request, const std::function<std::string()>& client);
    /// Hands out the samples, and collects new ones for this long.
    void answer(wire::StatsReply& reply, Instant now, Duration duration);
    void tick(Instant now);

  private:
    std::vector<wire::SampledRequest> samples_;
    std::uint64_t seen_ = 0;
    Instant since_;
    std::optional<Instant> until_;
    Random random_{1};
};

}  // namespace dynamo
