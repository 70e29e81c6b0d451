// A client of the store: get, put and delete, one at a time or many in flight.
//
//     auto client = dynamo::Client::open({.seeds = {"127.0.0.1:7100"}});
//     auto got = client->get("cart:7");
//     auto stored = client->put("cart:7", "milk", {.mode = PutMode::context, .context =
//     got->context});
//
// Connections are opened once and kept. With Routing::coordinator (the default) the client has a
// copy of the ring, which it refreshes every 10 s or when a reply shows a newer one. It sends
// requests directly to a node of the key's preference list (paper section 6.4): a write with a
// context goes to the node that answered the read first (section 5), others go to each node in
// turn. With Routing::any it asks any node, which forwards the request.
//
// A request is sent again within its timeout, to another node, if it was not applied or its answer
// is lost. Each attempt of a write has a deadline, and the call returns only when none can replace
// a later write any more. Two copies of a put read as one value; a change of a strongly consistent
// key is applied exactly once. An addition to an ordinary counter is not resent, nor is any write
// with Resend::off: its error then has Applied::maybe. dynamo-wire(7) explains the rules.
//
// All clients of a process share a few threads of libzmq, however many clients there are. A client
// that was open when the process forked also works in the child, with connections of its own;
// requests that were in flight belong to the parent.
//
// Threads: one owner at a time, or the process ends with a message; see shared_client.h. Callbacks
//          run inside poll(), run() and the blocking calls
// Errors:  Result<T>; error.h says what each code means for the write
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "dynamo/client_base.h"

namespace dynamo {

class Client : public ClientBase {
  public:
    /// Checks the options (bad_request names the wrong seed). Does not use the network yet.
    [[nodiscard]] static Result<Client> open(ClientOptions options);
    /// A client that was moved from refuses every request with bad_request.
    Client(Client&&) noexcept;
    Client& operator=(Client&&) noexcept;
    /// Drops requests in flight: their `done` is not called any more. A callback may destroy its
    /// client.
    ~Client() override;

    // One request at a time: each call blocks until its answer or its timeout.
    [[nodiscard]] Result<Got> get(std::string_view key, const GetOptions& options = {}) override;
    [[nodiscard]] Result<Stored> put(std::string_view key, std::string_view value,
                                     const PutOptions& options = {}) override;
    [[nodiscard]] Result<Stored> del(std::string_view key, const DelOptions& options = {}) override;
    [[nodiscard]] std::vector<Result<Got>> get_all(const std::vector<std::string>& keys,
                                                   const GetOptions& options = {}) override;
    /// Side by side, as get_all(); each key succeeds or fails by itself.
    [[nodiscard]] std::vector<Result<Stored>> put_all(const KeyValues& pairs,
                                                      const PutOptions& options = {});
    [[nodiscard]] std::vector<Result<Stored>> del_all(const std::vector<std::string>& keys,
                                                      const DelOptions& options = {});

    /// Gives the key's values a new TTL, and returns whether it has any. 0: they are kept, or get
    /// the TTL of their prefix. It never undoes a concurrent write or delete. Returns refused for
    /// an ordinary counter.
    [[nodiscard]] Result<bool> touch(std::string_view key, std::chrono::milliseconds ttl,
                                     const TouchOptions& options = {});

    /// Adds to a counter; an absent one counts as 0. Additions from any number of clients are all
    /// counted, and a get returns the total as text. Returns refused if the key has a value that is
    /// no counter. An addition with an unknown outcome is repeated only if the key is strongly
    /// consistent, and then counts once.
    [[nodiscard]] Result<Added> add(std::string_view key, std::int64_t by = 1,
                                    const AddOptions& options = {}) override;

    /// Replaces all that the key has by a counter with this total, and with the TTL of the options.
    /// Concurrent additions count on top of it; so does a concurrent set_counter().
    [[nodiscard]] Result<Added> set_counter(std::string_view key, std::int64_t total,
                                            const AddOptions& options = {});

    /// Returns all that R nodes (0: the cluster's R) know of the key; state.h has functions for it.
    [[nodiscard]] Result<KeyState> state(std::string_view key, unsigned r = 0);
    /// Merges a state into the key; acknowledged when W nodes (0: the cluster's W) have it. A merge
    /// never replaces newer versions and never restores replaced ones. Repeating it changes
    /// nothing, so it is sent again whenever its outcome is unknown. Returns bad_request or
    /// too_large for a state that no cluster has returned, object_full as for a put, and refused
    /// when its versions contradict stored ones.
    [[nodiscard]] Result<Merged> merge(std::string_view key, const KeyState& state, unsigned w = 0);

    /// Returns a page of the stored keys; deleted ones have `values` 0. Each partition is read from
    /// all owners that answer, at least N-W+1, so that every write that W owners stored is seen. A
    /// key on which they differ is read with R. An empty page is not necessarily the last. A key
    /// that is written meanwhile may be missing; a key that only a fallback holds is listed after
    /// its hint was delivered. Returns bad_request for an invalid cursor, and lost for a lost
    /// partition without KeyQuery::allow_lost.
    [[nodiscard]] Result<KeyPage> keys(const KeyQuery& query) override;
    /// The keys of a sorted listing, in descending order. All nodes need release 0.13.
    [[nodiscard]] Result<KeyPage> keys_reversed(const KeyQuery& query);

    [[nodiscard]] Result<std::shared_ptr<const RingView>> cached_ring(
        bool refresh = false) override;
    [[nodiscard]] const ClientOptions& options() const override;

    // Many requests in flight: `done` is called once for each, from poll(), run() or a blocking
    // call, and may submit more. Requests beyond ClientOptions::window wait in a queue. While that
    // holds 32 MiB or about 30,000 requests, these functions call poll(), except in a callback.
    void get_async(std::string key, const GetOptions& options,
                   std::function<void(Result<Got>)> done);
    void put_async(std::string key, std::string value, const PutOptions& options,
                   std::function<void(Result<Stored>)> done);
    void del_async(std::string key, const DelOptions& options,
                   std::function<void(Result<Stored>)> done);
    void add_async(std::string key, std::int64_t by, const AddOptions& options,
                   std::function<void(Result<Added>)> done);
    void touch_async(std::string key, std::chrono::milliseconds ttl, const TouchOptions& options,
                     std::function<void(Result<bool>)> done);
    void set_counter_async(std::string key, std::int64_t total, const AddOptions& options,
                           std::function<void(Result<Added>)> done);

    void state_async(std::string key, unsigned r, std::function<void(Result<KeyState>)> done);
    void merge_async(std::string key, KeyState state, unsigned w,
                     std::function<void(Result<Merged>)> done);

    /// Returns the request that was submitted last.
    [[nodiscard]] RequestId last_request() const;
    /// Ends the request with cancelled at the next poll, unless it has ended. A write that was sent
    /// may still replace later ones until its timeout.
    void cancel(RequestId request);

    /// Returns the number of submitted requests whose `done` has not been called.
    [[nodiscard]] std::size_t in_flight() const;
    /// Returns whether a further request would fit into the window, and not wait in the queue.
    [[nodiscard]] bool has_capacity() const;
    /// Sends submitted requests, waits up to `wait` for an event, and calls `done` for completed
    /// ones. A wait of a millisecond or more may last up to a millisecond longer; a shorter one is
    /// exact.
    void poll(std::chrono::microseconds wait);
    /// Calls poll() until nothing is in flight.
    void run();

    /// Returns a descriptor for the program's own event loop: call process() when it is readable.
    /// It belongs to the client. After a fork the child needs a new one.
    [[nodiscard]] Result<int> fd();
    /// Does what is due, and does not wait.
    void process() { poll({}); }

  private:
    friend class Admin;
    friend struct ClientAccess;
    friend class Comparison;
    friend class SharedClient;
    friend class TreeReader;
    friend class Watch;
    struct Parts;
    explicit Client(std::shared_ptr<Parts> parts);
    [[nodiscard]] const std::shared_ptr<Parts>& parts() const;
    std::shared_ptr<Parts> parts_;  ///< null after the client was moved from; parts() never is
};

}  // namespace dynamo
