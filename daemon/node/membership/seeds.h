// The seeds are the peer addresses that a node was started with: it looks there for a cluster, and
// for members that it has lost (paper section 4.8.2).
//
// A node that has not joined asks each seed whether it answers. So it can report what is missing:
// an operator has to join it, a cluster has to be created, or a seed has to be corrected.
//
// Shape:   peer addresses with their ports, without duplicates and without this node's own
// Threads: event loop only
#pragma once

#include <string>
#include <vector>

#include "daemon/node/runtime/runtime.h"

namespace dynamo {

class Seeds {
  public:
    explicit Seeds(NodeRuntime& runtime);

    [[nodiscard]] std::size_t count() const { return seeds_.size(); }
    [[nodiscard]] const std::string& address(std::size_t index) const {
        return seeds_[index].address;
    }

    /// Asks the seeds. Only for a node that has not joined.
    void ask();
    void on(const wire::PeerEnvelope& from, const wire::Pong& pong);
    /// A question came back to this node itself: the seed is another name of its own address, and
    /// is dropped.
    void forget(const wire::Ping& question);
    /// Returns what a node that has not joined waits for, and what to do about it.
    [[nodiscard]] std::string waits_for() const;
    /// Returns refused if a seed belongs to a cluster or this node is not the first seed, and busy
    /// while a seed is silent.
    [[nodiscard]] Result<void> check_may_create() const;

  private:
    struct Seed {
        std::string address;
        std::uint64_t question = 0;
        unsigned unanswered = 0;  ///< questions in a row
        bool answers = false;
        bool is_member = false;  ///< by its last answer
        bool told = false;       ///< its silence was logged
    };
    [[nodiscard]] std::string silent_text(const Seed& seed) const;

    NodeRuntime& runtime_;
    std::vector<Seed> seeds_;
};

}  // namespace dynamo
