// Makes sure that no node stores a key with a prefix, before the prefix gets another rule.
//
// Threads: one owner
// Errors:  those of the first node that does not answer: it may store a key
#pragma once

#include <string>

#include "dynamo/admin.h"

namespace dynamo::cli {

/// Refuses while a key with the prefix is stored anywhere.
[[nodiscard]] Result<void> check_no_keys(Admin& admin, const std::string& prefix);

}  // namespace dynamo::cli
