// Programs that use the real library while faults strike: they put, delete, count, compare and set,
// update, lock, watch and list, mostly with default options.
//
// With Setup::reacts they also replace what others have just written, their clocks are wrong, and
// they follow the expiry of keys of their own (expiries.h). With Setup::backups a further one
// loads and dumps (backups.h).
//
// The clients of workload.h speak the wire protocol themselves, so that a story can choose each
// node. These show what the library makes of it.
//
// Threads: one
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "dynamo/client.h"
#include "tests/sim/checkers.h"
#include "tests/sim/client/backups.h"
#include "tests/sim/client/expiries.h"
#include "tests/sim/client/history.h"
#include "tests/sim/client/host.h"

namespace dynamo::sim {

class Callers {
  public:
    Callers(World& world, Cluster& cluster)
        : world_(world), cluster_(cluster), expiries_(world, cluster), backups_(world, cluster) {}

    /// Starts the programs of the setup. They begin no call after the faults have ended.
    void begin();
    /// For a script: starts a program that makes one call, first through that node. Returns false
    /// if `verb` is not "put", "delete", "add", "swap", "update" or "watch".
    [[nodiscard]] bool begin_one(const std::string& verb, const Bytes& key, unsigned via,
                                 bool resends);
    /// After the healing: reads and lists all keys, and judges the history.
    void finish(const Scene& scene);

  private:
    struct Caller {
        Client client;
        bool resends = true;
    };
    struct Watched {
        bool has_begun = false;
        bool is_following = true;
        bool is_ending = false;
        std::map<Bytes, std::vector<Bytes>> last;  ///< line of each key
    };
    Host& start(std::function<void()> program);
    [[nodiscard]] ClientOptions options() const;
    [[nodiscard]] ClientOptions options(std::size_t first_seed) const;
    [[nodiscard]] bool goes_on() const;
    [[nodiscard]] std::vector<Bytes> keys() const;

    void call_at_random(unsigned number);
    void back_up();
    void call_once(Caller& caller, Random& random);
    void touch(Caller& caller, const Bytes& key);
    Call& begin_call(const Caller& caller, Call::Kind kind, Bytes key);
    template <typename T>
    bool end_call(Call& call, const Result<T>& result);
    const Call& get(Caller& caller, const Bytes& key);
    void put(Caller& caller, const Bytes& key, Random& random);
    void add(Caller& caller, const Bytes& key);
    void remove(Caller& caller, const Bytes& key);
    void react(Caller& caller, const Bytes& key, Random& random);
    void swap(Caller& caller, const Bytes& key);
    void update(Caller& caller, const Bytes& key);
    void lock(Caller& caller);
    void note_stored(Call& call, const Stored& stored);
    void watch(const Bytes& prefix);

    void read_all(bool is_whole);
    void check_served();
    void check_consistent_keys();

    World& world_;
    Cluster& cluster_;
    History history_;
    Expiries expiries_;
    Backups backups_;
    std::map<Bytes, Watched> watches_;  ///< by prefix
    Instant ends_;
    std::vector<Host*> callers_;
    std::vector<std::unique_ptr<Host>> hosts_;  ///< last: their programs use all of the above
};

}  // namespace dynamo::sim
