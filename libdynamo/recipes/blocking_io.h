// async::Io over the blocking calls of any client: each task is ready when it is returned.
//
// Threads: the caller's
#pragma once

#include "libdynamo/async/io.h"

namespace dynamo::recipes {

class BlockingIo final : public async::Io {
  public:
    explicit BlockingIo(ClientBase& client) : client_(client) {}

    async::Task<Result<Got>> get(const std::string& key, const GetOptions& options) override {
        return async::Task(client_.get(key, options));
    }
    async::Task<Result<Stored>> put(const std::string& key, const std::string& value,
                                    const PutOptions& options) override {
        return async::Task(client_.put(key, value, options));
    }
    async::Task<Result<Stored>> del(const std::string& key, const DelOptions& options) override {
        return async::Task(client_.del(key, options));
    }
    async::Task<Result<Added>> add(const std::string& key, std::int64_t by,
                                   const AddOptions& options) override {
        return async::Task(client_.add(key, by, options));
    }
    async::Task<Result<async::Ring>> ring(bool refresh) override {
        return async::Task(client_.cached_ring(refresh));
    }
    [[nodiscard]] const ClientOptions& options() const override { return client_.options(); }
    [[nodiscard]] Client* client() override { return nullptr; }
    async::Task<> sleep(Moment time) override {
        sleep_for(time);
        return async::Task(async::Done{});
    }

  private:
    ClientBase& client_;
};

}  // namespace dynamo::recipes
