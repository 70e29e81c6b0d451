// Counts the keys for which a load cannot tell which state is the latest, and warns of them.
//
// Threads: one owner
// Errors:  those of listings and of dumps
#pragma once

#include <cstdint>
#include <string>

#include "cli/common/dumps/chain_input.h"
#include "cli/load/record_loader.h"
#include "cli/load/selection.h"

namespace dynamo::cli {

struct LoadDoubts {
    struct Keys {
        std::uint64_t count = 0;
        std::string example;
        void add(const std::string& key) { example = count++ == 0 ? key : example; }
    };
    Keys undeleted;
    Keys unordered;
    Keys left_over;  ///< of older dumps, and not in this one

    void add(const std::string& key, LoadStep::Doubt doubt);
    void warn(const CommonOptions& common) const;
};

/// Reads the dump beside a listing of the cluster, and writes nothing.
[[nodiscard]] Result<LoadDoubts> find_doubts(Client& client, const RecordLoader& loader,
                                             ChainInput& input, const Selection& selection);

}  // namespace dynamo::cli
