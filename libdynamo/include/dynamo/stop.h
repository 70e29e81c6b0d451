// Stopping nodes without an outage: dyn-ring ok-to-stop, drain and undrain.
//
//     const auto drained = dynamo::drain_nodes(*admin, {"n2"});
//     if (!drained) return std::unexpected(drained.error().cause);
//     reboot("n2");  // its restart ends the drain
//
// Each function takes the names of all nodes that stop together, such as those of one machine.
// Sentences are for people, and their wording may change.
//
// Threads: value types; every function blocks, and needs the Admin for itself
// Errors:  bad_request for no name or an unknown one; those of Admin::health()
#pragma once

#include <chrono>
#include <expected>
#include <string>
#include <vector>

#include "dynamo/admin.h"

namespace dynamo {

struct StopOptions {
    bool wipe = false;  ///< also ask whether their data may be deleted without a loss
    Extension extension = {};
};

struct StopVerdict {
    std::vector<std::string> reasons;  ///< why not, one sentence each
    Extension extension = {};

    [[nodiscard]] bool ok() const { return reasons.empty(); }
};

/// Says whether these members or former members may be stopped now, and changes nothing.
[[nodiscard]] Result<StopVerdict> ok_to_stop(Admin& admin, const std::vector<std::string>& names,
                                             const StopOptions& options = {});

struct DrainOptions {
    bool accept_outage = false;  ///< drain although requests may fail while the nodes are stopped
    /// The drain fails when the nodes are not done and have delivered no hint for this long.
    std::chrono::milliseconds idle_timeout{2000};
    Extension extension = {};
};

/// Members that may be stopped now.
struct DrainedNodes {
    std::vector<std::string> names;  ///< each once, in the order of the ring
    unsigned partitions = 0;         ///< that have fewer copies until the nodes are back
    unsigned copies_left = 0;        ///< fewest copies that such a partition keeps
    unsigned copies = 0;             ///< N
    Extension extension = {};
};

struct DrainError {
    Error cause;
    std::string about = {};  ///< the member whose request failed; empty if the message says all
    std::string next = {};   ///< what to do; may be empty
    Extension extension = {};
};

/// Makes other nodes take over the work of these members, and waits until they have no clients and
/// no hints. Returns refused if requests would fail without them, also because of a drain that
/// began at the same time; it then takes its own drain back. Returns timed_out if they have work
/// left, or if one was undrained or restarted meanwhile. After any error but refused, some may
/// stay drained: another call continues the wait, and undrain_nodes() ends it.
[[nodiscard]] std::expected<DrainedNodes, DrainError> drain_nodes(
    Admin& admin, const std::vector<std::string>& names, const DrainOptions& options = {});

/// Ends the drain of all these members, or of none. Returns their names as in DrainedNodes.
[[nodiscard]] std::expected<std::vector<std::string>, DrainError> undrain_nodes(
    Admin& admin, const std::vector<std::string>& names);

}  // namespace dynamo
