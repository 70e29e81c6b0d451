#include "libdynamo/client/session/request_size.h"

#include <variant>

namespace dynamo {
namespace {

// Upper estimate of what a request has besides its key, value and context.
constexpr std::size_t request_overhead = 1024;

}  // namespace

std::size_t bytes_of(const wire::ClientRequest& request) {
    return std::visit(
        [](const auto& body) {
            std::size_t size = request_overhead;
            if constexpr (requires { body.key; }) size += body.key.size();
            if constexpr (requires { body.value; }) size += body.value.size();
            if constexpr (requires { body.context; }) size += body.context.size();
            if constexpr (requires { body.state; }) size += body.state.size();
            if constexpr (requires { body.states; }) {
                for (const Bytes& key : body.keys) size += key.size();
                for (const Bytes& state : body.states) size += state.size();
            }
            return size;
        },
        request);
}

}  // namespace dynamo
