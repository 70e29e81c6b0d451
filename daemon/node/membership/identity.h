// Decides whether this node may serve clients under its identity. The node itself knows only its
// data directory and its address; other nodes know whether these still fit:
//
//     the ring names another address  another daemon may run there with this identity: it is asked,
//     for this node                   and if it answers, this data directory is a copy of its own
//     members look for another node   the data directory is empty where a member's should be: its
//     at this address                 disk is not mounted, or was lost
//     a cluster of this node alone,   it was started without seeds once, and created a cluster
//     whose seeds belong to another
//
// If such a node served clients, they would read "no such key", and no other client would find what
// they write. So it refuses clients with the reason, and they turn to other nodes.
//
// Threads: event loop only
#pragma once

#include <optional>
#include <string>

#include "daemon/node/runtime/runtime.h"

namespace dynamo {

class Identity {
  public:
    explicit Identity(NodeRuntime& runtime) : runtime_(runtime) {}

    /// Returns why clients are refused, and what to do; null if they are served.
    [[nodiscard]] const wire::Warning* refusal() const {
        return copy_ ? &*copy_ : misplaced_ ? &*misplaced_ : nullptr;
    }
    /// Returns whether members of a cluster look for another node at this address.
    [[nodiscard]] bool is_looked_for() const { return looked_for_; }

    /// The ring, or this node's address in it, has changed.
    void on_ring();
    /// A message for another node has arrived here.
    void misdirected(const wire::PeerEnvelope& from);
    /// A message from another run of this node has arrived. A question is answered. An answer shows
    /// that this data directory is a copy.
    void on_namesake(const wire::PeerEnvelope& from, const wire::PeerMessage& message);
    void on(const wire::IdentityNotice& notice);

    void tick();
    [[nodiscard]] Instant wake_at() const { return next_question_; }

  private:
    /// Returns whether this node created its cluster and never had another member.
    [[nodiscard]] bool is_alone() const;
    void look_for_namesake(const std::string& address);
    void refuse(std::optional<wire::Warning>& refusal, wire::Warning why);

    NodeRuntime& runtime_;
    std::optional<wire::Warning> copy_;       ///< another daemon has, or may have, its identity
    std::optional<wire::Warning> misplaced_;  ///< its data does not belong at this address
    bool looked_for_ = false;
    Instant next_ask_{};    ///< when members may be asked again which node they look for
    std::string namesake_;  ///< where another daemon may run with this identity; empty: nowhere
    bool is_copy_ = false;  ///< the other daemon has answered
    Instant namesake_heard_;
    Instant next_question_ = Instant::max();
};

}  // namespace dynamo
