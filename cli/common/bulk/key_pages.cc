#include "cli/common/bulk/key_pages.h"

#include <algorithm>
#include <utility>

#include "cli/common/bulk/losses.h"
#include "cli/common/io/interrupt.h"
#include "cli/common/kv/key_list.h"
#include "libdynamo/text/prefix_end.h"

namespace dynamo::cli {
namespace {

constexpr std::size_t largest_page = 1000;

}  // namespace

KeyPages::KeyPages(KeyQuery query, unsigned rate, bool is_reversed)
    : query_(std::move(query)), limit_(rate), is_reversed_(is_reversed) {}

void KeyPages::skip_past(const std::string& key, bool is_prefix) {
    if (is_reversed_) {
        query_.to = lower_end(query_.to, key);
    } else if (!key.empty()) {
        query_.from = std::max(query_.from, is_prefix ? prefix_end(key) : key + '\0');
    }
}

void KeyPages::turn_to(KeyQuery query) {
    query_ = std::move(query);
    ended_ = false;
}

Result<KeyPage> KeyPages::next(Client& client, std::size_t most) {
    sleep_until(limit_.due());
    query_.limit = static_cast<unsigned>(std::min(most, limit_.at_once(largest_page)));
    query_.allow_lost = true;
    const auto begun = RateLimit::Clock::now();
    auto page = is_reversed_ ? client.keys_reversed(query_) : client.keys(query_);
    if (!page) {
        return page;
    }
    query_.cursor = page->cursor;
    ended_ = page->cursor.empty();
    lost_ = lost_ || page->lost;
    partial_ = partial_ || page->partial;
    limit_.count(page->keys.size(), begun);
    std::erase_if(page->keys, [this](const KeyInfo& info) {
        return !shows_hidden_ && is_hidden(info.key, query_.prefix);
    });
    return page;
}

int KeyPages::conclude(const Reporter& reporter, int exit) const {
    if (partial_) {
        reporter.partial(few_owners_error().message);
        exit = exit == exits::done || exit == exits::no ? exits::partial : exit;
    }
    return lost_ ? report_lost_keys(reporter, exit) : exit;
}

}  // namespace dynamo::cli
