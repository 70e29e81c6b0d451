// Follows the changes of all members, and decides which keys to read and which states to report.
//
//     questions() ─► on_reply() ─► changed keys ─► looks() ─► settle() ─► news: report it
//                       │ W nodes have lost their feeds, and perhaps a write
//                       └─► doubt() ─► its partition is listed ─► listed() ─► looks()
//
// It uses no socket and no clock. Its owner sends the questions and reads the keys.
//
// Each put is told of by every node that stores it, within milliseconds. So a key is read `gather`
// after the first has told, and through a node that has told, because that one surely has the
// change. If another node tells later, the key is read again. So quick changes of one key may be
// reported as one, but its last state is always reported.
//
// A node also tells of what it only catches up with. That counts if the version was written while
// another node was not followed: it may have been stored only there.
//
// place() is the earliest change of each node that is not settled. From there a later follower
// continues, and reports again what was reported out of order, except for the last few states.
//
// Threads: one owner at a time
#pragma once

#include <deque>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "libdynamo/watch/lost_feeds.h"
#include "libdynamo/watch/place.h"
#include "libdynamo/watch/reported_states.h"

namespace dynamo {

class Follower {
  public:
    struct Watched {
        std::vector<std::string> keys;  ///< none: all keys with the prefix
        std::string prefix;
        Duration wait{0};  ///< how long a node waits for a change before it answers
    };
    /// Without a place it begins now. With `current` it reports the state of all keys first.
    Follower(Watched watched, const std::optional<WatchPlace>& since, bool current);

    /// Begins with this ring. Call it first. It also names the members since the place.
    void begin(const RingState& ring, Instant now);
    /// Uses this ring from now on.
    void follow(const Routes& routes, Instant now);

    struct Question {
        NodeId node;
        std::string address;
        wire::WatchRequest request;
    };
    /// Returns what to ask now: at most one question is open for each node.
    [[nodiscard]] std::vector<Question> questions(Instant now);
    void on_reply(const NodeId& node, const wire::WatchReply& reply, Instant now);
    void on_failure(const NodeId& node, Instant now);
    /// Returns whether every node has answered or failed: changes from now on are reported.
    [[nodiscard]] bool has_begun() const;

    /// A change of a key, or a doubt about it: then the numbers are 0.
    struct Reason {
        NodeId node;
        std::uint64_t feed = 0;
        std::uint64_t number = 0;
    };
    /// A key whose state is to be read.
    struct Look {
        std::string key;
        Instant due;
        bool doubted = false;
        std::vector<Reason> reasons;
        /// Returns whether a node has told of a change.
        [[nodiscard]] bool is_changed() const;
    };
    /// Takes out keys to read now, in the order of their changes. Requires that all earlier ones
    /// were settled or given back.
    [[nodiscard]] std::vector<Look> looks(std::size_t most, Instant now);
    /// Returns the address of a node that surely has the change: the key is to be read through it,
    /// if it answers. Empty: any node will do.
    [[nodiscard]] std::string best_for(const Look& look) const;
    /// Returns whether the node at the address does not own the key.
    [[nodiscard]] bool is_fallback(const std::string& address, BytesView key) const;
    /// The key was read and has this state (state_hash()). Returns whether to report it.
    [[nodiscard]] bool settle(const Look& look, std::uint64_t state);
    /// No version of the key was found. Returns whether only fallbacks have told of it, and nothing
    /// was reported: then the write has not reached the owners yet, and they will tell again.
    [[nodiscard]] bool settle_early(const Look& look);
    /// The key could not be read: looks() returns it again later.
    void give_back(Look look, Instant now);

    /// A partition whose keys have to be listed, by this node if it answers.
    struct Doubt {
        std::uint16_t partition = 0;
        NodeId owner;         ///< none: any
        std::string address;  ///< empty: any
    };
    [[nodiscard]] std::optional<Doubt> doubt() const;
    void listed(const Doubt& doubt, std::string key, Instant now);
    void all_listed(const Doubt& doubt);
    /// Returns whether states are still to be reported because of a doubt.
    [[nodiscard]] bool catches_up() const { return !doubts_.empty() || doubted_ > 0; }

    /// Returns where a later follower continues.
    [[nodiscard]] WatchPlace place() const;
    /// Returns when questions() and looks() return something if no answer comes; Instant::max() if
    /// they do not.
    [[nodiscard]] Instant asks_at() const;
    [[nodiscard]] Instant looks_at() const;

  private:
    struct Feed {
        std::string address;
        std::uint64_t id = 0;          ///< 0: unknown
        std::uint64_t number = 0;      ///< of the last change that was heard of
        std::set<std::uint64_t> open;  ///< changes that are not settled
        bool asked = false;            ///< a question is open
        bool tried = false;            ///< it has answered or failed once
        bool away = false;             ///< it did not answer the last question
        bool joined_later = false;     ///< it was no member when the watch began
        bool gone = false;             ///< it was removed from the ring, and does not answer
        bool unwatched = false;        ///< its changes since the place are not known yet
        Instant asked_at;
        Instant known_to;  ///< later changes may be lost with the node
        Instant ask_at;
    };
    void lost(const NodeId& node, const Feed& feed, Instant now);
    /// Stops to follow nodes that are no longer in the ring.
    void forget_gone(Instant now);
    void doubt_all(Instant now);
    void add_doubts(const std::vector<LostFeeds::Doubt>& doubts, Instant now);
    void note_unfollowed(const NodeId& node, Instant from, Instant to);
    /// Returns whether nobody else may have told of a version that this node has caught up with.
    [[nodiscard]] bool may_have_missed(const NodeId& node, Instant written) const;
    void close(const Look& look);
    void queue(Look look);
    void forget_gaps();
    /// Called when a part of the catching up is done.
    void caught_up();
    /// Reads the reported keys that no listing has named: their tombstones may be gone.
    void look_for_vanished();

    Watched watched_;
    std::map<std::uint32_t, WatchPlace::Feed> since_;  ///< by node, until it is followed
    WatchPlace since_place_;                           ///< the rest of the place
    bool begins_anew_;        ///< changes before the first answer of a node do not matter
    bool continues_ = false;  ///< begin() goes through the rings since the place
    bool current_;
    Routes routes_;
    std::size_t write_quorum_ = max_copies;  ///< the lowest of all rings so far
    std::map<NodeId, Feed> feeds_;
    LostFeeds gaps_;
    std::deque<LostFeeds::Gap> unfollowed_;  ///< kept for longer than gaps_
    Instant began_;                          ///< earlier writes do not matter
    bool all_lost_ = false;                  ///< the gaps put every partition in doubt
    bool are_gaps_listed_ = false;           ///< and that doubt is settled
    std::set<LostFeeds::Doubt> doubts_;
    std::set<std::uint16_t> relisted_;  ///< the partitions of this catching up
    std::size_t doubted_ = 0;           ///< looks because of a doubt that are not settled
    std::list<Look> queue_;
    std::unordered_map<std::string, std::list<Look>::iterator> queued_;  ///< by key
    ReportedStates reported_;
};

}  // namespace dynamo
