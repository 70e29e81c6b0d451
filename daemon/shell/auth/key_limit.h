// The keys that a client may use, if its line in the file of --access limits it to some prefixes.
//
//     limited   77aa01...aa   shop   keys=cart/ keys=user/ reads=catalog/
//
// `keys=` allows reading and writing, `reads=` only reading. A prefix is written as messages show
// it: \x20 is a space, \n a line feed and \\ a backslash.
//
// A request that names no key is refused unless its message says that the reply names none either
// (wire::Traits). Only the node that receives a request from a client checks it, and no other node.
//
// Threads: value type
// Errors:  bad_request for the line; not_permitted names the client's prefixes
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "dynamo/error.h"
#include "libdynamo/wire/client_messages.h"

namespace dynamo {

class KeyLimit {
  public:
    /// `words`: those after the name in the line.
    [[nodiscard]] static Result<KeyLimit> from(const std::vector<std::string>& words);

    /// Returns why the client may not send this request, or nothing.
    [[nodiscard]] std::optional<Error> refuses(const wire::ClientRequest& request) const;
    /// Restricts a listing that refuses() has let pass to the keys that the client may read.
    void confine(wire::ClientRequest& request) const;
    /// Returns a text that is equal for equal prefixes, in whatever order they were written.
    [[nodiscard]] std::string text() const;

  private:
    [[nodiscard]] bool may_read(BytesView key) const;
    [[nodiscard]] bool may_write(BytesView key) const;
    [[nodiscard]] std::vector<Bytes> visible_within(const Bytes& prefix) const;
    /// `may_not`, `advice`: "read 'k'", "ask an administrator".
    [[nodiscard]] Error refusal(const std::string& may_not, std::string_view advice) const;

    std::vector<Bytes> written_;  ///< prefixes of keys to read and write
    std::vector<Bytes> read_;     ///< prefixes of keys to read, those of `written_` included
};

}  // namespace dynamo
