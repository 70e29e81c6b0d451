// The lookout: reads the trace of a run, and tells which events have happened.
//
// It only observes, so the run is the same with it and without it.
//
// Threads: one
#pragma once

#include <list>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/cluster.h"
#include "tests/sim/purpose/event.h"

namespace dynamo::sim {

class Lookout final : public Trace::Listener {
  public:
    /// Looks for `events` from now on. The cluster must be formed.
    Lookout(World& world, const Cluster& cluster, const std::vector<Event>& events);
    ~Lookout() override { world_.trace.listen(nullptr); }
    Lookout(const Lookout&) = delete;
    Lookout& operator=(const Lookout&) = delete;

    /// Runs the world until the next such event, and returns the name of its node. Returns none
    /// after the timeout or a violation.
    [[nodiscard]] std::optional<std::string> await(const Event& event, Duration timeout);
    /// Returns the texts of the constructor's events that have not happened.
    [[nodiscard]] std::vector<std::string> unseen() const;

    void hear(const std::string& line) override;

  private:
    struct Sought {
        Event event;
        /// For each node, when it has last made each of the first steps.
        std::map<std::string, std::vector<Instant>> progress = {};
        std::optional<std::string> seen_at = {};
    };
    void advance(Sought& sought, const std::vector<std::string_view>& line) const;
    [[nodiscard]] bool meets_conditions(const Event::Step& step, std::string_view node) const;
    void listen_if_needed();

    World& world_;
    const Cluster& cluster_;
    std::list<Sought> sought_;
};

}  // namespace dynamo::sim
