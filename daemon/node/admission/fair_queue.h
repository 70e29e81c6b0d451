// Requests that wait until they may begin. Nothing of them is applied, so each can still be
// refused.
//
// Each sender has a lane, in which its requests keep their order. Lanes take turns by cost, so a
// client that sends much, or large values, waits itself, and not the others.
//
//                          refused at once if it expects   refused when it has waited
//     its lane sheds load  1/8 of its timeout              1/5 of it
//     otherwise            1/2 of it                       3/4 of it
//
// A burst that can be done in time is done. A lane sheds load from its first refusal until it is
// empty, and all lanes do once the queue has stood for a quarter of a timeout. The queue then stays
// short, so what begins has most of its time left, and the overload ends with its cause.
//
// Shape:   bounded in cost; beyond the bound, the lanes with more than their share are refused
// Threads: event loop only
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "daemon/node/services/operation_services.h"

namespace dynamo {

struct WaitingRequest {
    Origin origin;
    wire::ClientRequest body;
    Position position;
    std::size_t cost = 0;
    Duration timeout;  ///< as of its arrival
    Instant arrived;
    Instant begins_by;  ///< later it would have too little time left
};

class FairQueue {
  public:
    enum class Verdict : std::uint8_t {
        waits,
        overloaded,
        late,  ///< the attempt has a short deadline; one with more time could wait
    };
    struct Expired {
        WaitingRequest request;
        Verdict verdict = Verdict::overloaded;
    };

    explicit FairQueue(std::size_t max_cost) : max_cost_(max_cost) {}

    /// Returns the latest time at which a request can begin that may take `timeout`.
    [[nodiscard]] static Instant last_chance(Instant arrived, Duration timeout) {
        return arrived + timeout * 3 / 4;
    }
    /// Decides about a request that has just arrived.
    [[nodiscard]] Verdict judge(const WaitingRequest& request);
    void add(WaitingRequest request);
    /// Returns the first request of a lane that may begin, if it finds one among the next lanes.
    [[nodiscard]] std::optional<WaitingRequest> take(
        Instant now, const std::function<bool(const WaitingRequest&)>& may_begin);
    [[nodiscard]] std::vector<Expired> take_expired(Instant now);
    [[nodiscard]] std::vector<WaitingRequest> take_all();
    void drop(ClientHandle client);

    [[nodiscard]] bool empty() const { return lanes_.empty(); }
    [[nodiscard]] std::size_t size() const { return size_; }

  private:
    using Sender = std::pair<NodeId, ClientHandle>;
    struct Lane {
        std::list<WaitingRequest> requests;
        std::size_t cost = 0;
        std::uint64_t served = 0;  ///< its cost so far, on the scale of `served_by_each_`
        bool sheds = false;

        [[nodiscard]] std::uint64_t turn() const { return served + requests.front().cost; }
    };
    using Lanes = std::map<Sender, Lane>;

    /// `lane_cost`: of its lane with it. Returns zero while the rate is unknown.
    [[nodiscard]] Duration expected_wait(std::size_t lane_cost, std::size_t lanes,
                                         const WaitingRequest& request) const;
    /// Needs a lane that is not in `turns_`.
    [[nodiscard]] WaitingRequest remove(Lane& lane, std::list<WaitingRequest>::iterator request);
    /// Gives the lane its next turn, or removes it if it is empty.
    void line_up(Lanes::iterator lane);
    void note_served(std::size_t cost, Instant now);

    std::size_t max_cost_;
    Lanes lanes_;
    std::set<std::pair<std::uint64_t, Sender>> turns_;
    std::uint64_t served_by_each_ = 0;  ///< what a lane would have got that was never empty
    std::size_t size_ = 0;
    std::size_t cost_ = 0;
    Instant stands_since_;
    /// A lane that is empty for a moment in an overload has not seen its end.
    Instant sheds_until_;
    // The rate at which requests begin, since the queue was empty: so much cost since then.
    std::size_t served_ = 0;
    std::optional<Instant> served_since_;
};

}  // namespace dynamo
