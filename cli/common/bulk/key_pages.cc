#include "cli/common/bulk/key_pages.h"

#include "cli/common/bulk/losses.h"
#include "cli/common/io/interrupt.h"

namespace dynamo::cli {

Result<KeyPage> next_at_rate(KeyPager& pager, Client& client, RateLimit& rate,
                             std::size_t max_keys) {
    sleep_until(rate.due());
    const auto begun = RateLimit::Clock::now();
    const std::uint64_t before = pager.keys_listed();
    auto page = pager.next(client, rate.at_once(max_keys));
    if (page) {
        rate.count(pager.keys_listed() - before, begun);
    }
    return page;
}

std::vector<std::string> live_keys(const KeyPage& page) {
    std::vector<std::string> keys;
    for (const KeyInfo& info : page.keys) {
        if (info.values > 0) {
            keys.push_back(info.key);
        }
    }
    return keys;
}

int conclude_listing(const KeyPager& pager, const Reporter& reporter, int exit) {
    if (pager.is_partial()) {
        reporter.partial(few_owners_error().message);
        exit = exit == exits::done || exit == exits::no ? exits::partial : exit;
    }
    return pager.is_lost() ? report_lost_keys(reporter, exit) : exit;
}

}  // namespace dynamo::cli
