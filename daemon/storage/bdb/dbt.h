// Conversions between byte strings and the arguments and results of Berkeley DB.
//
// Threads: value type
#pragma once

#include <db_cxx.h>

#include "libdynamo/base/bytes.h"

namespace dynamo {

/// Returns `bytes` as an argument; they must outlive it.
[[nodiscard]] inline Dbt dbt_of(BytesView bytes) {
    // The library takes a pointer to non-const even for what it only reads.
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-const-cast)
    return {const_cast<char*>(bytes.data()), static_cast<u_int32_t>(bytes.size())};
}

/// Returns the bytes that a result points at.
[[nodiscard]] inline BytesView view_of(const Dbt& dbt) {
    return {static_cast<const char*>(dbt.get_data()), dbt.get_size()};
}

}  // namespace dynamo
