#include "daemon/node/admission/fair_queue.h"

#include <algorithm>
#include <chrono>

namespace dynamo {
namespace {

/// Mostly all lanes wait for the same owners, so a longer search would find nothing either.
constexpr std::size_t max_lanes_tried = 16;
constexpr Duration min_measured_time = std::chrono::milliseconds(100);
constexpr Duration max_measured_time = std::chrono::seconds(1);

Duration wait_while_shedding(const WaitingRequest& request) { return request.timeout / 8; }

/// A little more than was expected, or many would wait in vain.
Duration longest_wait_while_shedding(const WaitingRequest& request) { return request.timeout / 5; }

}  // namespace

FairQueue::Verdict FairQueue::judge(const WaitingRequest& request) {
    if (empty()) return Verdict::waits;
    const auto found = lanes_.find({request.origin.forwarder, request.origin.client});
    Lane* const lane = found == lanes_.end() ? nullptr : &found->second;
    const std::size_t lane_cost = (lane != nullptr ? lane->cost : 0) + request.cost;
    const std::size_t lanes = lanes_.size() + (lane != nullptr ? 0 : 1);
    const std::size_t cost = cost_ + request.cost;
    if (cost > 2 * max_cost_ || (cost > max_cost_ && lane_cost > max_cost_ / lanes))
        return Verdict::overloaded;

    const Instant now = request.arrived;
    const Duration wait = expected_wait(lane_cost, lanes, request);
    const bool sheds = (lane != nullptr && lane->sheds) ||
                       now - stands_since_ > request.timeout / 4 || wait > request.timeout / 2;
    if (sheds && wait > wait_while_shedding(request)) {
        if (lane != nullptr) lane->sheds = true;
        sheds_until_ = now + request.timeout / 2;
        return Verdict::overloaded;
    }
    return now + wait > request.begins_by ? Verdict::late : Verdict::waits;
}

/// Until then no other lane gets more than this one.
Duration FairQueue::expected_wait(std::size_t lane_cost, std::size_t lanes,
                                  const WaitingRequest& request) const {
    if (!served_since_ || request.arrived - *served_since_ < min_measured_time) return Duration{0};
    const std::size_t ahead = std::min(cost_, lane_cost * lanes - request.cost);
    const double times =
        static_cast<double>(ahead) / static_cast<double>(std::max<std::size_t>(served_, 1));
    return std::chrono::duration_cast<Duration>((request.arrived - *served_since_) * times);
}

void FairQueue::add(WaitingRequest request) {
    if (empty()) {
        stands_since_ = request.arrived;
        served_since_.reset();
        served_ = 0;
    }
    const auto [found, is_new] =
        lanes_.try_emplace({request.origin.forwarder, request.origin.client});
    Lane& lane = found->second;
    lane.cost += request.cost;
    cost_ += request.cost;
    ++size_;
    lane.requests.push_back(std::move(request));
    if (!is_new) return;
    lane.served = served_by_each_;
    line_up(found);
}

std::optional<WaitingRequest> FairQueue::take(
    Instant now, const std::function<bool(const WaitingRequest&)>& may_begin) {
    auto turn = turns_.begin();
    for (std::size_t tried = 0; tried < max_lanes_tried && turn != turns_.end(); ++tried, ++turn) {
        const auto found = lanes_.find(turn->second);
        Lane& lane = found->second;
        if (!may_begin(lane.requests.front())) continue;
        // A lane that was passed over keeps no claim to all that the others got meanwhile.
        served_by_each_ = lane.served = std::max(served_by_each_, turn->first);
        turns_.erase(turn);
        WaitingRequest request = remove(lane, lane.requests.begin());
        line_up(found);
        note_served(request.cost, now);
        return request;
    }
    return std::nullopt;
}

void FairQueue::note_served(std::size_t cost, Instant now) {
    if (!served_since_) served_since_ = now;
    if (const Duration measured = now - *served_since_; measured > max_measured_time) {
        served_since_ = now - measured / 2;
        served_ /= 2;
    }
    served_ += cost;
}

std::vector<FairQueue::Expired> FairQueue::take_expired(Instant now) {
    std::vector<Expired> expired;
    for (auto next = lanes_.begin(); next != lanes_.end();) {
        const auto found = next++;
        Lane& lane = found->second;
        const std::uint64_t turn = lane.turn();
        const std::size_t before = expired.size();
        const bool sheds = lane.sheds || now < sheds_until_;
        for (auto after = lane.requests.begin(); after != lane.requests.end();) {
            const auto request = after++;
            const bool is_long = now - request->arrived >= longest_wait_while_shedding(*request);
            if (now < request->begins_by && !(sheds && is_long)) continue;
            expired.push_back(
                {remove(lane, request), is_long ? Verdict::overloaded : Verdict::late});
        }
        if (expired.size() == before) continue;
        turns_.erase({turn, found->first});
        line_up(found);
    }
    return expired;
}

std::vector<WaitingRequest> FairQueue::take_all() {
    std::vector<WaitingRequest> all;
    for (auto& [sender, lane] : lanes_)
        while (!lane.requests.empty()) all.push_back(remove(lane, lane.requests.begin()));
    lanes_.clear();
    turns_.clear();
    return all;
}

void FairQueue::drop(ClientHandle client) {
    const auto found = lanes_.find({NodeId{}, client});
    if (found == lanes_.end()) return;
    const Lane& lane = found->second;
    turns_.erase({lane.turn(), found->first});
    cost_ -= lane.cost;
    size_ -= lane.requests.size();
    lanes_.erase(found);
}

WaitingRequest FairQueue::remove(Lane& lane, std::list<WaitingRequest>::iterator request) {
    WaitingRequest removed = std::move(*request);
    lane.requests.erase(request);
    lane.cost -= removed.cost;
    cost_ -= removed.cost;
    --size_;
    return removed;
}

void FairQueue::line_up(Lanes::iterator lane) {
    if (lane->second.requests.empty())
        lanes_.erase(lane);
    else
        turns_.emplace(lane->second.turn(), lane->first);
}

}  // namespace dynamo
