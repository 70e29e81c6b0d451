// The long polls of all watches of one client. A node lets only a thousand wait, for all clients.
//
// The first few at a node are sent as they are. Further ones share one poll, for their common
// prefix and from their earliest change; each gets its part of the reply.
//
// Threads: one owner at a time
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "dynamo/error.h"
#include "libdynamo/base/time.h"
#include "libdynamo/wire/client_messages.h"

namespace dynamo {

class FeedPolls {
  public:
    using Done = std::function<void(const Result<wire::WatchReply>&)>;
    /// Calls back later, never at once.
    using Send = std::function<void(const std::string& address, wire::WatchRequest, Done)>;

    explicit FeedPolls(Send send, std::size_t max_unshared = 16)
        : send_(std::move(send)), max_unshared_(max_unshared) {}

    void ask(const std::string& address, wire::WatchRequest request, Done done, Instant now);
    [[nodiscard]] bool has_unsent() const { return !unsent_.empty(); }
    /// Sends the shared polls. `ring`: a new one ends all waits, as it does at a node.
    void flush(Instant now, std::uint64_t ring);

  private:
    struct Member {
        wire::WatchRequest request;
        Done done;
        Instant until;
    };
    struct Group {
        std::string address;
        std::uint64_t feed = 0;
        bool waits = false;
        auto operator<=>(const Group&) const = default;
    };
    struct Poll {
        wire::WatchRequest request;
        std::vector<Member> members;
        Instant sent_at;
    };
    void share(const Group& group, std::vector<Member> members, Instant now);
    void on_reply(const Group& group, const std::shared_ptr<Poll>& poll,
                  const Result<wire::WatchReply>& reply);

    Send send_;
    std::size_t max_unshared_;
    std::map<std::string, std::size_t> unshared_;
    std::map<Group, std::vector<Member>> unsent_;
    std::map<Group, std::shared_ptr<Poll>> open_;
    std::uint64_t ring_ = 0;
    Instant ring_at_;
};

}  // namespace dynamo
