// Which keys may connect, and what their owners may do: the file of --access.
//
//     # role    public key             name
//     peer      5f3ab1...e1            cluster
//     admin     9c0d77...20            anna
//     client    03be5a...9f            shop
//     limited   77aa01...aa            carts     keys=cart/ reads=catalog/
//
// A client may read and write records; a limited one only those whose keys begin with certain
// prefixes (key_limit.h). An administrator may also change the ring and start repairs.
// A peer is a node of the cluster, and may do everything. The file is read again when it changes,
// and applies to open connections at once. If it is invalid then, what it was before stays in
// force.
//
// Shape:   a key has one line; its name is for the log; what follows it is ignored unless the
//          client is limited
// Threads: one owner at a time
// Errors:  bad_request with the file and the line
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/shell/auth/key_limit.h"
#include "dynamo/error.h"

namespace dynamo {

/// Each role may do what those before it may.
enum class Role : std::uint8_t { none, client, admin, peer };

/// What the owner of a public key may do.
struct Grant {
    Role role = Role::none;
    std::optional<KeyLimit> limit;  ///< none: any key
    std::string name = {};
};

class Access {
  public:
    [[nodiscard]] static Result<Access> open(std::string file);

    /// `key`: 64 lower-case digits. The result is valid until look() returns true.
    [[nodiscard]] const Grant& grant_of(std::string_view key) const;
    [[nodiscard]] Role role_of(std::string_view key) const { return grant_of(key).role; }
    /// Returns the keys of all peers, in the order of the file.
    [[nodiscard]] const std::vector<std::string>& peers() const { return peers_; }

    /// Returns a short text that is equal for files that grant the same to all but peers. Each node
    /// may know other keys of peers.
    [[nodiscard]] const std::string& digest() const { return digest_; }

    /// Reads the file again if it has changed. Returns whether it had, or why it is invalid.
    [[nodiscard]] Result<bool> look();

  private:
    using Grants = std::map<std::string, Grant, std::less<>>;  ///< by key

    [[nodiscard]] Result<void> read(std::string_view text);

    std::string file_;
    std::optional<std::string> text_;  ///< as it was last read
    Grants grants_;
    std::string digest_;
    std::vector<std::string> peers_;
};

}  // namespace dynamo
