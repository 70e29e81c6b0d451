// Short stories about the expiry of a key that only one caller writes, so that it knows the end.
//
//     put with a short TTL, touch with a long one        the value stays
//     put, put with its context and a short TTL          no value stays
//     put with a long TTL, then an update or keep_ttl    the expiry stays, to the millisecond
//
// All callers share the keys of one more story. Each touches the value, or replaces it:
//
//     get what a touch has left, put with that context   no resend gives the new value that expiry
//
// Threads: one
#pragma once

#include <vector>

#include "dynamo/client.h"
#include "tests/sim/world.h"

namespace dynamo::sim {

class Cluster;

class Expiries {
  public:
    Expiries(World& world, const Cluster& cluster) : world_(world), cluster_(cluster) {}

    /// Called by a caller's program. Does nothing in a run whose faults allow any outcome.
    void play(Client& client, Random& random);
    void touch_or_replace(Client& client, Random& random);
    /// Called by a program after the healing, when all short TTLs are over.
    void check(Client& client);

  private:
    struct Rewrite {
        Bytes key;
        WallMs ends_ms = 0;
    };

    void extend(Client& client, const Bytes& key);
    void shorten(Client& client, const Bytes& key);
    void rewrite(Client& client, const Bytes& key, bool updates);
    void check_kept(const Rewrite& rewritten, const Got& got);

    struct Ending {
        Bytes key;
        bool has_value = false;
    };
    World& world_;
    const Cluster& cluster_;
    unsigned stories_ = 0;
    WallMs last_expiry_ms_ = 0;  ///< each call of the shared story has its own
    std::vector<Ending> endings_;
    std::vector<Rewrite> rewrites_;  ///< those that are judged after the healing
};

}  // namespace dynamo::sim
