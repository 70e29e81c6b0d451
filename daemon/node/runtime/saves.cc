#include "daemon/node/runtime/saves.h"

#include <utility>

#include "libdynamo/base/check.h"

namespace dynamo {

void Saves::gather(Outbox& outbox) {
    if (!outbox.sync && !outbox.ring && !outbox.vote) return;
    if (!wanted_) wanted_.emplace();
    wanted_->secures_notes = wanted_->secures_notes || outbox.secures_notes;
    if (outbox.ring) wanted_->ring = std::exchange(outbox.ring, std::nullopt);
    if (outbox.vote) wanted_->vote = std::exchange(outbox.vote, std::nullopt);
    if (outbox.holds_all) holds_all_until_ = next();
}

const Save* Saves::begin() {
    if (running_ || !wanted_) return nullptr;
    ++begun_;
    running_ = std::exchange(wanted_, std::nullopt);
    return &*running_;
}

Save Saves::end() {
    DYN_CHECK(running_.has_value());
    done_ = begun_;
    return *std::exchange(running_, std::nullopt);
}

}  // namespace dynamo
