// Finds the keys, partitions and clients with the most requests, from samples of all nodes.
//
// Threads: any
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "dynamo/admin.h"

namespace dynamo::cli {

struct Hot {
    struct Row {
        std::string name;
        double per_second = 0;
        double writes_per_second = 0;
    };
    /// The busiest first.
    std::vector<Row> keys;
    std::vector<Row> partitions;
    std::vector<Row> clients;  ///< by host, because a client has another port for each node
    double per_second = 0;
};

/// Keeps `count` rows of each kind.
[[nodiscard]] Hot hottest(const RingView& ring, const std::vector<RequestSample>& samples,
                          std::size_t count);

[[nodiscard]] std::string hot_text(const RingView& ring, const Hot& hot);
[[nodiscard]] std::string hot_tsv(const Hot& hot);
void put_hot(nlohmann::ordered_json& object, const Hot& hot);

}  // namespace dynamo::cli
