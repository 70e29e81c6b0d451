#include "cli/put/last_write.h"

#include <utility>

#include "cli/common/kv/key_io.h"
#include "libdynamo/recipes/merge_siblings.h"

namespace dynamo::cli {
namespace {

constexpr unsigned max_merges = 4;

Result<recipes::MergeSettings::Resolved> newest_of(const Values& values) {
    const Version& last = newest(values);
    return recipes::MergeSettings::Resolved{last.value, expire_at(last.ends_ms)};
}

}  // namespace

void put_last(Client& client, const std::string& key, std::string value, PutOptions options,
              std::function<void(Result<Stored>)> done) {
    options.mode = PutMode::observe;
    options.overwrite = true;
    auto settle = [&client, key, w = options.w, done = std::move(done)](Result<Stored> stored) {
        if (!stored) {
            return done(std::move(stored));
        }
        recipes::merge_siblings(
            client, key, {.resolve = newest_of, .w = w, .max_writes = max_merges},
            [done, put = std::move(*stored)](const recipes::MergeOutcome& merged) mutable {
                put.context = merged.context.value_or(put.context);
                done(std::move(put));
            });
    };
    client.put_async(key, std::move(value), options, std::move(settle));
}

}  // namespace dynamo::cli
