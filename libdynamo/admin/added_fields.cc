// The fields that the structs of dynamo/admin.h have got since they were released
// (dynamo/extension.h).
#include <algorithm>
#include <utility>

#include "dynamo/admin.h"

namespace dynamo {
namespace {

struct StagedChangeFields {
    std::string caller;
};

struct RingViewFields {
    std::vector<StagedChange> out;
};

struct PeerViewFields {
    bool drained = false;
    std::int64_t healthy_ms = -1;
};

}  // namespace

const std::string& StagedChange::caller() const {
    return extension.get<StagedChangeFields>().caller;
}

void StagedChange::set_caller(std::string caller) {
    extension.edit<StagedChangeFields>().caller = std::move(caller);
}

const std::vector<StagedChange>& RingView::out() const {
    return extension.get<RingViewFields>().out;
}

void RingView::set_out(std::vector<StagedChange> out) {
    extension.edit<RingViewFields>().out = std::move(out);
}

bool RingView::is_out(const std::string& id) const {
    return std::ranges::any_of(out(), [&](const StagedChange& one) { return one.node.id == id; });
}

bool PeerView::drained() const { return extension.get<PeerViewFields>().drained; }

void PeerView::set_drained(bool drained) { extension.edit<PeerViewFields>().drained = drained; }

std::int64_t PeerView::healthy_ms() const { return extension.get<PeerViewFields>().healthy_ms; }

void PeerView::set_healthy_ms(std::int64_t milliseconds) {
    extension.edit<PeerViewFields>().healthy_ms = milliseconds;
}

}  // namespace dynamo
