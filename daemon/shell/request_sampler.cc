#include "daemon/shell/request_sampler.h"

#include <algorithm>
#include <utility>

#include "daemon/node/runtime/message_parts.h"

namespace dynamo {
namespace {

constexpr std::size_t max_samples = 1024;
constexpr Duration max_sampling = std::chrono::minutes(10);

}  // namespace

void RequestSampler::note(const wire::Request& request,
                          const std::function<std::string()>& client) {
    const BytesView key = key_in(request);
    const auto* const get = std::get_if<wire::GetRequest>(&request.body);
    // Another owner has the same get.
    if (key.empty() || (get != nullptr && get->brief)) return;
    const std::uint64_t place = seen_ < max_samples ? seen_ : random_.below(seen_ + 1);
    ++seen_;
    if (place >= max_samples) return;
    if (place == samples_.size()) samples_.emplace_back();
    samples_[place] = {Bytes(key),
                       wire::traits_of(request.body).changes != wire::Traits::Changes::nothing,
                       client()};
}

void RequestSampler::answer(wire::StatsReply& reply, Instant now, Duration duration) {
    if (is_on()) reply.sampled_us = static_cast<std::uint64_t>((now - since_).count());
    reply.samples = std::exchange(samples_, {});
    reply.sampled = std::exchange(seen_, 0);
    since_ = now;
    until_ = std::max(until_.value_or(now), now + std::min(duration, max_sampling));
}

void RequestSampler::tick(Instant now) {
    if (!until_ || now < *until_) return;
    until_.reset();
    samples_ = {};
    seen_ = 0;
}

}  // namespace dynamo
