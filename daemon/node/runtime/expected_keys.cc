#include "daemon/node/runtime/expected_keys.h"

#include <algorithm>

namespace dynamo {
namespace {

/// Messages that are refused do not ask for their keys.
constexpr std::size_t most_skipped = 4;

}  // namespace

void ExpectedKeys::expect(std::span<const BytesView> keys, const Routes& routes, Storage& storage) {
    next_ = 0;
    count_ = keys.size();
    if (expected_.size() < count_) expected_.resize(count_);
    for (std::size_t at = 0; at < count_; ++at) {
        expected_[at].key = keys[at];
        const Position& position = expected_[at].position = dynamo::position_of(keys[at]);
        storage.expect(Table::objects(routes.partition_of(position)), position.high, keys[at]);
    }
    storage.read_expected();
}

Position ExpectedKeys::position_of(BytesView key) {
    const std::size_t end = std::min(count_, next_ + 1 + most_skipped);
    for (std::size_t at = next_; at < end; ++at) {
        if (expected_[at].key != key) continue;
        next_ = at;
        return expected_[at].position;
    }
    return dynamo::position_of(key);
}

}  // namespace dynamo
