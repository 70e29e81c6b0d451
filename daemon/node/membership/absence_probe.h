// Finds out whether some members are gone: it asks them for a while, and none may answer.
//
// The failure detector alone cannot tell. In a large cluster a node hears of some peers only every
// few minutes, and suspects none that it has not asked.
//
// Threads: event loop only
#pragma once

#include <optional>
#include <vector>

#include "daemon/node/runtime/failure_detector.h"

namespace dynamo {

class AbsenceProbe {
  public:
    AbsenceProbe(NodeRuntime& runtime, const FailureDetector& detector)
        : runtime_(runtime), detector_(detector) {}

    /// Asks the nodes once more; call it again and again. Returns one that has answered, or no id
    /// if all were silent for long enough; nothing before that.
    [[nodiscard]] std::optional<NodeId> look(const std::vector<NodeId>& nodes);

  private:
    NodeRuntime& runtime_;
    const FailureDetector& detector_;
    std::vector<NodeId> nodes_;
    Instant first_look_;
    Instant last_look_;
};

}  // namespace dynamo
