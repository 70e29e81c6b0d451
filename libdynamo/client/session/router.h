// Decides in which order endpoints are tried for a request (paper section 6.4).
//
// With a cached ring and Routing::coordinator:
// - a write with a context first tries the node that answered its read first (section 5);
// - then come the owners that are about as near as the nearest (distance.h). Until it is measured,
//   an owner in another zone counts as far;
// - of those, the ones whose window is full come last (send_window.h);
// - one for which other requests are waiting to be sent comes first: a message costs
//   the nodes as much as a dozen requests in it (section 4.5 lets any of the top N coordinate);
// - otherwise they come in rotation, so that one popular key does not overload one node;
// - then the other owners, their fallbacks, and the seeds.
// Without a ring, or with Routing::any, only the seeds are tried. Endpoints that failed lately come
// last, but they are still tried when no other is left.
//
// Threads: one owner at a time
#pragma once

#include <optional>
#include <span>

#include "dynamo/client.h"
#include "libdynamo/client/session/endpoints.h"
#include "libdynamo/ring/route.h"
#include "libdynamo/wire/client_messages.h"

namespace dynamo {

/// Returns the key of a request that belongs to a partition; null for all others.
[[nodiscard]] const Bytes* key_of(const wire::ClientRequest& request);

class Router {
  public:
    /// `zone`: of the client; empty: that of the first seed that is a member.
    Router(Routing routing, const std::vector<std::string>& seeds, std::string zone = {});

    [[nodiscard]] Endpoints& endpoints() { return endpoints_; }
    [[nodiscard]] const Endpoints& endpoints() const { return endpoints_; }
    [[nodiscard]] const Routes& routes() const { return routes_; }
    [[nodiscard]] bool has_ring() const { return routes_.number() > 0; }
    /// Returns whether the key is known to be strongly consistent.
    [[nodiscard]] bool is_consistent(BytesView key) const;

    /// Uses this ring from now on, unless the cached one is as new.
    void adopt(const RingState& state);

    /// Returns the next endpoint for a request that was not tried yet, or nothing when all were.
    [[nodiscard]] std::optional<EndpointIndex> choose(const wire::ClientRequest& request,
                                                      const std::vector<EndpointIndex>& tried,
                                                      Instant now);

    /// Returns R owners that the client can ask itself, in the same order; none if a coordinator
    /// has to. Valid until the next call.
    [[nodiscard]] std::span<const EndpointIndex> readers(const wire::GetRequest& get, Instant now);
    /// Returns an owner whose distance is to be measured now.
    [[nodiscard]] std::optional<EndpointIndex> take_unmeasured();

    /// A request waits to be sent to the endpoint, together with those since the last on_sent().
    void on_queued(EndpointIndex index, std::size_t bytes);
    void on_sent() { groups_.clear(); }

  private:
    /// Requests that will leave in one message.
    struct Group {
        EndpointIndex endpoint = 0;
        std::size_t requests = 0;
        std::size_t bytes = 0;
    };

    /// For a write with a context: returns the node that answered the read first, if the context
    /// names it.
    [[nodiscard]] std::optional<EndpointIndex> fastest_of(const wire::ClientRequest& request) const;
    /// Fills ranked_ with the healthy owners, the best first.
    void rank(std::uint16_t partition, Instant now);
    void mark_remote();
    [[nodiscard]] std::vector<EndpointIndex> everyone(std::optional<std::uint16_t> partition) const;

    Routing routing_;
    std::string zone_;
    Endpoints endpoints_;
    std::vector<EndpointIndex> seeds_;
    /// Position of the rotation over owners, or over seeds with Routing::any.
    std::size_t turn_ = 0;
    std::vector<Group> groups_;  ///< those that take more requests, the oldest first

    std::vector<EndpointIndex> ranked_;
    std::vector<EndpointIndex> unmeasured_;

    Routes routes_;
    ClusterId cluster_;
    std::vector<PrefixRule> rules_;
    std::map<NodeId, EndpointIndex> members_;
    std::vector<std::vector<EndpointIndex>> owners_;  ///< per partition
};

}  // namespace dynamo
