// Sends what a Follower asks for, and reads the keys that have changed. It never waits.
//
// Threads: that of the client. Answers that come after its end are dropped
// Errors:  as dynamo/watch.h
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "dynamo/watch.h"
#include "libdynamo/bulk/key_pager.h"
#include "libdynamo/client/parts.h"
#include "libdynamo/watch/follower.h"

namespace dynamo {

class Watcher : public std::enable_shared_from_this<Watcher> {
  public:
    using Lister =
        std::function<void(const KeyQuery&, std::function<void(const Result<KeyPage>&)>)>;

    [[nodiscard]] static Result<std::shared_ptr<Watcher>> make(Client& client,
                                                               const WatchQuery& query,
                                                               Lister lister);
    Watcher(Client& client, const WatchQuery& query, const std::optional<WatchPlace>& since,
            Lister lister);

    /// Call it first, once the client has the ring.
    void begin();
    /// Returns none until all members have answered, or had the time for it.
    [[nodiscard]] std::optional<Result<void>> begun() const;
    /// Sends what is due. Returns when to call it again, if no answer comes.
    [[nodiscard]] Instant step();
    /// Returns the next state that was read and is news.
    [[nodiscard]] Result<std::optional<Change>> take();
    [[nodiscard]] bool catches_up() const { return follower_.catches_up(); }
    [[nodiscard]] std::string token() const;

    std::function<void()> on_answer;  ///< called once

  private:
    /// A key that is being read, or was.
    struct Reading {
        Follower::Look look;
        std::optional<wire::GetReply> reply;
        std::string address;
        std::optional<Error> loss = {};  ///< instead of a reply
    };
    auto guarded(const auto& callback);
    void on_changes(const NodeId& node, const Result<wire::WatchReply>& reply);
    void note(const Error& error);
    void read();
    void ask(Reading& reading, const std::string& address);
    void ask_all_owners(Reading& reading, const std::string& drained);
    void ask_owner_too(Reading& reading);
    void on_listed(const Result<KeyPage>& answer);

    ClientAccess::Parts& parts_;
    Lister lister_;
    std::string prefix_;
    std::uint64_t scope_;
    bool has_reported_;  ///< until then its token fits every watch
    std::uint32_t cluster_;
    Follower follower_;
    std::uint64_t ring_ = 0;         ///< that the follower uses
    std::deque<Reading> readings_;   ///< in the order in which they are returned
    std::size_t unread_ = 0;         ///< of them
    Follower::Doubt listing_;        ///< whose keys are being listed
    std::optional<KeyPager> pager_;  ///< of that listing, once it has begun
    bool any_lists_ = false;         ///< the node that should list them does not answer
    Instant list_at_;                ///< max() while a page is awaited
    std::optional<Error> loss_;      ///< of a listing; to be returned
    bool has_listed_loss_ = false;   ///< one error stands for all lost partitions in doubt
    bool heard_ = false;             ///< a node has answered
    Error last_;                     ///< the latest failure of a request
    std::optional<Error> fatal_;     ///< one that another attempt does not change
};

}  // namespace dynamo
