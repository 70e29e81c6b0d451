#include "libdynamo/base/overload.h"

#include <string>

namespace dynamo {
namespace {

constexpr std::string_view overload_mark = "overloaded: ";

}  // namespace

Error overloaded(std::string_view cause) {
    return {Code::busy, std::string(overload_mark)
                            .append(cause)
                            .append("; not applied; send less, or try again later")};
}

bool is_overloaded(const Error& error) {
    return error.code == Code::busy && error.message.starts_with(overload_mark);
}

}  // namespace dynamo
