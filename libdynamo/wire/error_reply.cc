// Converts errors to and from their form on the wire.
#include "libdynamo/wire/frames.h"

namespace dynamo::wire {
namespace {

const std::string no_reason = "the daemon gave no reason";

}  // namespace

ErrorReply to_reply(const Error& error) {
    return {static_cast<std::uint16_t>(error.code),
            std::string(name_of(error.code)),
            error.message,
            is_retryable(error.code),
            std::string(name_of(error.applied)),
            error.node};
}

Error to_error(const ErrorReply& reply) {
    // An unknown word counts as maybe: a client must not take it for "not applied".
    const Applied applied = reply.applied == "no" || reply.applied == applied_never ? Applied::no
                            : reply.applied == "yes" ? Applied::yes
                                                     : Applied::maybe;
    const std::string& message = reply.message.empty() ? no_reason : reply.message;
    return {static_cast<Code>(reply.code), message, reply.node, applied};
}

}  // namespace dynamo::wire
