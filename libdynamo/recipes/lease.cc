#include "libdynamo/recipes/lease.h"

#include <algorithm>

namespace dynamo::recipes {

void Lease::renewed(Moment sent) {
    renew_at_ = sent + ttl_ / 3;
    end_ = {.ask = sent + ttl_ * 3 / 4, .force = sent + ttl_ * 11 / 12};
}

void Lease::not_renewed(Moment now) { renew_at_ = now + ttl_ / 30; }

void Lease::lost(Moment now) {
    // The next holder may have begun already, so the command gets less time than usual.
    constexpr std::chrono::seconds longest_end{10};
    const Moment force = now + std::min<Moment>(ttl_ / 6, longest_end);
    renew_at_ = Moment::max();
    end_ = {.ask = std::min(end_.ask, now), .force = std::min(end_.force, force)};
}

bool OthersLock::has_ended(std::string_view value, std::chrono::milliseconds ttl, Moment now) {
    if (value != value_) {
        value_ = value;
        since_ = now;
    }
    return now - since_ >= ttl;
}

}  // namespace dynamo::recipes
