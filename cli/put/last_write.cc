#include "cli/put/last_write.h"

#include <memory>
#include <utility>

#include "cli/common/kv/key_io.h"
#include "cli/common/kv/ttl.h"

namespace dynamo::cli {
namespace {

/// One key after its put.
struct Settling : std::enable_shared_from_this<Settling> {
    Client& client;
    std::string key;
    PutOptions options;
    Result<Stored> stored;
    std::function<void(Result<Stored>)> done;
    int reads_left = 5;  ///< so that a key that is written all the time ends too

    Settling(Client& with, std::string of, PutOptions how, Result<Stored> first,
             std::function<void(Result<Stored>)> then)
        : client(with),
          key(std::move(of)),
          options(std::move(how)),
          stored(std::move(first)),
          done(std::move(then)) {}

    void look() {
        --reads_left;
        client.get_async(
            key, {}, [self = shared_from_this()](const Result<Got>& got) { self->settle(got); });
    }

    void settle(const Result<Got>& got) {
        const auto values = got ? got->values() : Values();
        if (values.size() < 2 || reads_left == 0) {
            return done(std::move(stored));
        }
        options.mode = PutMode::context;
        options.context = got->context;
        options.overwrite = false;
        Values last;
        last.push_back(&newest(values));
        options.ttl = expire_with(last);
        client.put_async(key, last.front()->value, options,
                         [self = shared_from_this()](const Result<Stored>& again) {
                             if (!again) {
                                 return self->done(std::move(self->stored));
                             }
                             self->stored->context = again->context;
                             self->look();
                         });
    }
};

}  // namespace

void put_last(Client& client, const std::string& key, std::string value, PutOptions options,
              std::function<void(Result<Stored>)> done) {
    options.mode = PutMode::observe;
    options.overwrite = true;
    client.put_async(
        key, std::move(value), options,
        [&client, key = key, options, done = std::move(done)](Result<Stored> stored) mutable {
            if (!stored) {
                return done(std::move(stored));
            }
            std::make_shared<Settling>(client, std::move(key), std::move(options),
                                       std::move(stored), std::move(done))
                ->look();
        });
}

}  // namespace dynamo::cli
