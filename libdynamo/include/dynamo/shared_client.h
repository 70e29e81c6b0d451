// A client that all threads of a program share.
//
//     auto client = dynamo::SharedClient::open({.seeds = {"127.0.0.1:7100"}});
//     std::jthread other([&] { (void)client->put("cart:7", "milk"); });
//
// One thread of its own sends the requests of all others in common messages. It has one connection
// to each node, and a second one for listings. Copies are handles of the same client.
// When the last one ends, requests in flight are cancelled. After a fork the child gets a new
// thread and new connections; requests in flight belong to the parent.
//
// Threads: thread-safe. Callbacks run in the client's thread: they must be short and must not
//          throw. They may submit and cancel requests; a blocking call there returns bad_request
// Errors:  Result<T>; error.h says what each code means for the write
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "dynamo/client_base.h"

namespace dynamo {

/// client.h describes the requests.
class SharedClient : public ClientBase {
  public:
    [[nodiscard]] static Result<SharedClient> open(ClientOptions options);
    // There is no move, so that no handle is ever empty.
    SharedClient(const SharedClient&) = default;
    SharedClient& operator=(const SharedClient&) = default;
    ~SharedClient() override;

    [[nodiscard]] Result<Got> get(std::string_view key, const GetOptions& options = {}) override;
    [[nodiscard]] Result<Stored> put(std::string_view key, std::string_view value,
                                     const PutOptions& options = {}) override;
    [[nodiscard]] Result<Stored> del(std::string_view key, const DelOptions& options = {}) override;
    [[nodiscard]] Result<Added> add(std::string_view key, std::int64_t by = 1,
                                    const AddOptions& options = {}) override;
    [[nodiscard]] Result<Added> set_counter(std::string_view key, std::int64_t total,
                                            const AddOptions& options = {});
    [[nodiscard]] Result<bool> touch(std::string_view key, std::chrono::milliseconds ttl,
                                     const TouchOptions& options = {});
    [[nodiscard]] std::vector<Result<Stored>> put_all(const KeyValues& pairs,
                                                      const PutOptions& options = {});
    [[nodiscard]] std::vector<Result<Stored>> del_all(const std::vector<std::string>& keys,
                                                      const DelOptions& options = {});
    [[nodiscard]] Result<KeyPage> keys(const KeyQuery& query) override;
    [[nodiscard]] std::vector<Result<Got>> get_all(const std::vector<std::string>& keys,
                                                   const GetOptions& options = {}) override;
    [[nodiscard]] Result<std::shared_ptr<const RingView>> cached_ring(
        bool refresh = false) override;
    [[nodiscard]] const ClientOptions& options() const override;

    // `done` is called once for each. These wait while the queue is full, except in a callback.
    RequestId get_async(std::string key, const GetOptions& options,
                        std::function<void(Result<Got>)> done);
    RequestId put_async(std::string key, std::string value, const PutOptions& options,
                        std::function<void(Result<Stored>)> done);
    RequestId del_async(std::string key, const DelOptions& options,
                        std::function<void(Result<Stored>)> done);
    RequestId add_async(std::string key, std::int64_t by, const AddOptions& options,
                        std::function<void(Result<Added>)> done);
    RequestId touch_async(std::string key, std::chrono::milliseconds ttl,
                          const TouchOptions& options, std::function<void(Result<bool>)> done);
    RequestId set_counter_async(std::string key, std::int64_t total, const AddOptions& options,
                                std::function<void(Result<Added>)> done);
    /// Ends the request with cancelled, unless it has ended.
    void cancel(RequestId request);

  private:
    friend struct ClientAccess;
    class Worker;
    class Handle;
    explicit SharedClient(std::shared_ptr<Handle> handle) : handle_(std::move(handle)) {}
    std::shared_ptr<Handle> handle_;
};

}  // namespace dynamo
