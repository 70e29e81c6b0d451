// The error of a request that was refused because more is asked than can be done.
//
// It has the code `busy`, which every release retries and maps to "not applied". The first word of
// its message tells it from other such errors, also after a forward or a gateway (dynamo-wire(7)).
#pragma once

#include <string_view>

#include "dynamo/error.h"

namespace dynamo {

/// `cause` names what is the limit, as in "the disk of n2 is the limit".
[[nodiscard]] Error overloaded(std::string_view cause);

[[nodiscard]] bool is_overloaded(const Error& error);

/// Returns the message without the words that nothing is applied, for work that is partly done.
[[nodiscard]] std::string_view without_verdict(const Error& error);

}  // namespace dynamo
