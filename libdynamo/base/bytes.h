// Byte strings, used for keys, values and encoded data; they may contain any byte, including NUL.
#pragma once

#include <string>
#include <string_view>

#include "libdynamo/text/encodings.h"

namespace dynamo {

using Bytes = std::string;
using BytesView = std::string_view;

}  // namespace dynamo
