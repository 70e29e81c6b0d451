// The options of a client and of its requests.
//
// Threads: value types
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "dynamo/keys.h"
#include "dynamo/types.h"

namespace dynamo {

enum class Routing : std::uint8_t {
    coordinator,  ///< a node of the key's preference list, from the cached ring
    any,          ///< any node; it forwards writes that it may not coordinate
};

/// Whether a write whose outcome is unknown is resent (client.h).
enum class Resend : std::uint32_t { on, off };

struct ClientOptions {
    std::vector<std::string> seeds = {"127.0.0.1:7100"};  ///< "host", "host:port", "[v6]:port"
    std::string cluster = {};                             ///< refuse any other name; empty: any
    std::chrono::milliseconds timeout{2000};  ///< of one request, from its start to its answer
    Routing routing = Routing::coordinator;
    bool resend_unknown = false;  ///< true: resend even if `resend` is off
    Resend resend = Resend::on;
    std::string program = "libdynamo";  ///< name of the client, sent to the daemon
    /// Milliseconds between refreshes of the cached ring.
    std::chrono::milliseconds ring_refresh{10000};
    /// For daemons that accept only clients with a key.
    std::optional<ClientKeys> keys = {};
    /// Max requests that have started at once; others wait in a queue. 0: no limit.
    unsigned window = 512;
    /// Where the client is. Nodes of this zone come first until others are measured to be as near.
    /// Empty: the zone of the first seed.
    std::string zone = {};
    Extension extension = {};
};

/// Returns the seeds, cluster, zone, timeout and keys that the tools would use: those of $DYN_SEEDS
/// and its siblings, else of the profile (dyn(1)). With a name, those of that profile alone.
[[nodiscard]] Result<ClientOptions> options_from_environment(const std::string& profile = {});

struct GetOptions {
    unsigned r = 0;      ///< 0: the cluster's R
    bool trace = false;  ///< return which nodes were asked, and when each answered
    /// From the call to the answer, the time in the queue included; 0: ClientOptions::timeout.
    std::chrono::milliseconds timeout{0};
    Extension extension = {};
};
struct PutOptions {
    PutMode mode = PutMode::observe;
    ContextToken context = {};  ///< with PutMode::context
    unsigned w = 0;             ///< 0: the cluster's W
    unsigned observe_r = 0;     ///< observing: number of clocks to gather; 0: the cluster's R
    bool overwrite = false;     ///< observing: replace differing siblings too
    /// Observing: fail with `exists` when there is a value. Unless the key is strongly consistent,
    /// several writers at once can all succeed.
    bool if_absent = false;
    bool trace = false;
    /// The value counts as deleted after this time; 0: it is kept. Or keep_ttl, or expire_at().
    std::chrono::milliseconds ttl{0};
    std::chrono::milliseconds timeout{0};  ///< as in GetOptions
    Extension extension = {};
};
/// Returns the options of a put that replaces what a get has returned, and keeps its expiry.
[[nodiscard]] PutOptions replacing(const Got& got);

struct DelOptions {
    PutMode mode = PutMode::observe;
    ContextToken context = {};
    unsigned w = 0;
    unsigned observe_r = 0;
    bool trace = false;
    std::chrono::milliseconds timeout{0};  ///< as in GetOptions
    Extension extension = {};
};
struct AddOptions {
    unsigned w = 0;  ///< 0: the cluster's W
    bool trace = false;
    /// Unless the counter has an end already: it ends after this time; 0: never.
    std::chrono::milliseconds ttl{0};
    std::chrono::milliseconds timeout{0};  ///< as in GetOptions
    Extension extension = {};
};
struct TouchOptions {
    unsigned w = 0;                        ///< 0: the cluster's W
    std::chrono::milliseconds timeout{0};  ///< as in GetOptions
    Extension extension = {};
};
/// Which keys to list. A listing goes through the partitions in order, and through each by
/// position.
struct KeyQuery {
    std::string prefix = {};                 ///< only keys with this prefix
    std::optional<unsigned> partition = {};  ///< only this one
    std::string node = {};    ///< only keys that the owner with this client address holds
    std::string cursor = {};  ///< from the previous page; empty: start at the beginning
    unsigned limit = 1000;    ///< keys of a page, at most 1000
    bool allow_lost = false;  ///< list what is left of a lost partition, and set KeyPage::lost
    /// Accept so few owners if no more answer, and set KeyPage::partial; 0: N-W+1 are needed.
    unsigned r = 0;
    /// With `partition`: only keys under this node of its Merkle tree; level 0 is the root.
    unsigned tree_level = 0;
    std::uint32_t tree_node = 0;
    /// In the order of the keys' bytes; not with `partition` or `node`. All nodes need release 0.8.
    bool sorted = false;
    std::string from = {};  ///< with `sorted`: only this key and later ones
    std::string to = {};    ///< with `sorted`: only keys before this one; empty: no bound
    bool states = false;    ///< with `partition`: set KeyInfo::state where R owners agree
    Extension extension = {};
};

}  // namespace dynamo
