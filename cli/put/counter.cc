#include "cli/put/counter.h"

#include <utility>

#include "cli/common/bulk/lookup.h"

namespace dynamo::cli {

void put_counter(Client& client, const std::string& key, std::int64_t total,
                 const PutOptions& options, std::function<void(Result<void>)> done) {
    const auto set = [&client, key, total, w = options.w, done](std::chrono::milliseconds ttl) {
        client.set_counter_async(key, total, {.w = w, .ttl = ttl},
                                 [done](const Result<Added>& added) {
                                     done(added ? Result<void>() : std::unexpected(added.error()));
                                 });
    };
    const bool replaces = options.mode == PutMode::observe && !options.if_absent;
    if (replaces && options.ttl != keep_ttl) {
        set(options.ttl);
        return;
    }
    // A total has no siblings that could keep the additions since the export.
    look_up(
        client, key, {.w = options.w},
        [set, total, replaces, ttl = options.ttl, creates = options.if_absent,
         done = std::move(done)](const Result<Got>& got) {
            const Values values = got ? got->values() : Values();
            if (!got) {
                done(std::unexpected(got.error()));
            } else if (replaces || values.empty()) {
                set(ttl == keep_ttl ? expire_with(values) : ttl);
            } else if (creates) {
                done(fail(Code::exists, "the key already has a value; nothing was written"));
            } else if (got->is_counter && values.front()->value == std::to_string(total)) {
                done({});
            } else {
                done(fail(Code::conflict,
                          "the key has another total or value than the item; --overwrite replaces "
                          "it; nothing was written"));
            }
        });
}

}  // namespace dynamo::cli
