// Compares a ring with a list of daemons, and says which changes make them its members.
//
// Threads: any
// Errors:  refused if an operator has to decide; busy if waiting may help
#pragma once

#include <string>
#include <vector>

#include "dynamo/health.h"

namespace dynamo::cli {

struct ListedNode {
    std::string address;
    Hello hello;
};

struct AllowedRemovals {
    bool lost = false;    ///< of members whose place an empty daemon has
    bool others = false;  ///< of members that are not listed
};

struct WantedChange {
    std::string kind;  ///< as in StagedChange
    NodeInfo node;
    std::string address = {};  ///< of "add": as it was listed

    [[nodiscard]] bool is(const StagedChange& staged) const;
};

struct WantedChanges {
    std::vector<WantedChange> changes;  ///< in the order in which they are staged
    std::vector<std::string> unlisted;  ///< members that stay
};

[[nodiscard]] Result<WantedChanges> wanted_changes(const ClusterHealth& cluster,
                                                   const std::vector<ListedNode>& listed,
                                                   AllowedRemovals allowed);

}  // namespace dynamo::cli
