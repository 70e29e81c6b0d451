// What is left of a store of any engine.
//
// Threads: one owner at a time
// Errors:  those of storage
#pragma once

#include <functional>
#include <set>

#include "daemon/storage/salvage/table_salvage.h"

namespace dynamo {

struct Remains {
    std::set<Table> tables;  ///< of which there is a trace
    bool has_gap = false;    ///< changes are lost whose tables are unknown
    std::function<Result<SalvagedTable>(Table)> salvage;
    std::string_view gap_cause = "the log is missing, or a part of it is lost";
};

}  // namespace dynamo
