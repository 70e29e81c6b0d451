// Short stories about the expiry of a key that only one caller writes, so that it knows the end.
//
//     put with a short TTL, touch with a long one        the value stays
//     put, put with its context and a short TTL          no value stays
//     put with a long TTL, then an update or keep_ttl    the expiry stays, to the millisecond
//
// Threads: one
#pragma once

#include <vector>

#include "dynamo/client.h"
#include "tests/sim/world.h"

namespace dynamo::sim {

class Expiries {
  public:
    explicit Expiries(World& world) : world_(world) {}

    /// Called by a caller's program. Does nothing in a run whose faults allow any outcome.
    void play(Client& client, Random& random);
    /// Called by a program after the healing, when all short TTLs are over.
    void check(Client& client);

  private:
    void extend(Client& client, const Bytes& key);
    void shorten(Client& client, const Bytes& key);
    void rewrite(Client& client, const Bytes& key, bool updates);

    struct Ending {
        Bytes key;
        bool has_value = false;
    };
    World& world_;
    unsigned stories_ = 0;
    std::vector<Ending> endings_;
};

}  // namespace dynamo::sim
