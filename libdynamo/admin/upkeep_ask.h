// Sends the requests of Admin's maintenance calls. Admin's own header is installed and must not
// name the wire messages, which are not.
//
// Threads: one owner at a time, as Admin
#pragma once

#include <utility>

#include "dynamo/admin.h"
#include "libdynamo/base/address.h"
#include "libdynamo/client/parts.h"

namespace dynamo {

struct Admin::Upkeep {
    template <typename Reply>
    [[nodiscard]] static Result<Reply> ask(Admin& admin, const std::string& address,
                                           wire::ClientRequest request) {
        const auto parsed = parse_address(address, default_client_port);
        if (!parsed) return std::unexpected(parsed.error());
        return reply_as<Reply>(admin.client_.parts_->ask(std::move(request), to_string(*parsed)));
    }
};

}  // namespace dynamo
