// Reads what each replica of a key holds, and describes the place of the key.
//
// Threads: one owner
// Errors:  a node that does not answer is part of the result
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/io/output.h"
#include "dynamo/admin.h"

namespace dynamo::cli {

/// One copy at one node, or the fact that there is none.
struct Replica {
    NodeInfo node;
    bool owner = false;
    std::string state;  ///< "value", "conflict", "deleted", "absent", "damaged", "rebuilding",
                        ///< "down", "lost"
    HeldCopy copy;      ///< `hint_for` is the owner if the copy is a hint
    std::optional<Error> error;  ///< if the node is down
};

/// Returns one row per owner, and rows for other nodes that hold something or do not answer.
[[nodiscard]] std::vector<Replica> replicas_of(Admin& admin, const RingView& ring,
                                               const std::string& key);
[[nodiscard]] Table replicas_table(const std::vector<Replica>& replicas);
[[nodiscard]] nlohmann::ordered_json replicas_json(const std::string& key,
                                                   const std::vector<Replica>& replicas);

}  // namespace dynamo::cli
