// Keys by which clients and daemons know each other, and with which they encrypt (CurveZMQ).
//
//     auto own = dynamo::load_key("shop.key");
//     auto client = dynamo::Client::open({.seeds = {"db1:7100"},
//                                         .keys = ClientKeys{*own, {"5f3a...e1"}}});
//
// Each side has a pair. It shows its public key to the other side, and keeps the secret one in a
// file that only its owner can read. dyn-keygen(1) makes such files.
//
// Shape:   a key is 64 hexadecimal digits; ZeroMQ's form, 40 characters of Z85, is read too
// Threads: thread-safe
// Errors:  bad_request with the file and the reason; refused when a file exists already
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "dynamo/error.h"

namespace dynamo {

struct KeyPair {
    std::string public_key;
    std::string secret_key;
};

/// How a client proves who it is, and which daemons it trusts.
struct ClientKeys {
    KeyPair own;
    /// Public keys of daemons, tried in this order; an empty one stands for a daemon without a key.
    std::vector<std::string> daemons;
    Extension extension = {};
};

[[nodiscard]] Result<KeyPair> make_key_pair();
/// Reads a file that save_key() wrote. Refuses one that other users can read.
[[nodiscard]] Result<KeyPair> load_key(const std::string& file);
/// Creates the file, readable by its owner only.
[[nodiscard]] Result<void> save_key(const std::string& file, const KeyPair& pair);
/// Returns a public key as 64 lower-case digits.
[[nodiscard]] Result<std::string> key_from_text(std::string_view text);

}  // namespace dynamo
