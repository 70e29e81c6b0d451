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

Result<KeyPage> look_up_page(Client& client, KeyPager& pager, unsigned w) {
    auto page = pager.next(client);
    if (page || !is_retryable(page.error().code) || pager.query().r == w) {
        return page;
    }
    KeyQuery query = pager.query();
    query.r = w;
    pager.restart(std::move(query));
    return pager.next(client);
}

}  // namespace dynamo::cli
