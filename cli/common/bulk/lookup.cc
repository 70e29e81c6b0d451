#include "cli/common/bulk/lookup.h"

#include <utility>

namespace dynamo::cli {

void look_up(Client& client, const std::string& key, CallerQuorums quorums,
             std::function<void(const Result<Got>&)> done) {
    client.get_async(
        key, {.r = quorums.r},
        [&client, key, quorums, done = std::move(done)](const Result<Got>& got) {
            if (!got && is_retryable(got.error().code) && quorums.r == 0 && quorums.w != 0) {
                client.get_async(key, {.r = quorums.w}, done);
            } else {
                done(got);
            }
        });
}

}  // namespace dynamo::cli
