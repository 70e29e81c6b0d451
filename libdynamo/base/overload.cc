#include "libdynamo/base/overload.h"

#include <string>

namespace dynamo {
namespace {

constexpr std::string_view overload_mark = "overloaded: ";
constexpr std::string_view overload_verdict = "; not applied; send less, or try again later";

}  // namespace

Error overloaded(std::string_view cause) {
    return {Code::busy, std::string(overload_mark).append(cause).append(overload_verdict)};
}

bool is_overloaded(const Error& error) {
    return error.code == Code::busy && error.message.starts_with(overload_mark);
}

std::string_view without_verdict(const Error& error) {
    return std::string_view(error.message).substr(0, error.message.find(overload_verdict));
}

}  // namespace dynamo
