// Goes through a listing page by page, without holding the whole list.
//
//     for (KeyPager pager({.prefix = "cart:"}); !pager.at_end();) {
//         const auto page = pager.next(client);
//
// A caller that must not block sends query() by itself, and gives the answer to advance().
//
// Threads: a plain value
// Errors:  a page that cannot be read; the pager stays where it was
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "dynamo/client.h"
#include "libdynamo/text/prefix_end.h"
#include "libdynamo/text/reserved_keys.h"

namespace dynamo {

struct PagerOptions {
    bool is_reversed = false;
    bool shows_hidden = false;  ///< also the keys of is_hidden()
};

class KeyPager {
  public:
    static constexpr std::size_t max_page_keys = 1000;

    explicit KeyPager(KeyQuery query, PagerOptions options = {})
        : query_(std::move(query)), options_(options) {}

    /// Begins another listing. What the pager says of its pages so far stays.
    void restart(KeyQuery query) {
        query_ = std::move(query);
        at_end_ = false;
    }
    /// A sorted listing goes on behind this key, or behind all keys with this prefix, unless it is
    /// empty.
    void skip_past(const std::string& key, bool is_prefix) {
        if (options_.is_reversed)
            query_.to = lower_end(query_.to, key);
        else if (!key.empty())
            query_.from = std::max(query_.from, is_prefix ? prefix_end(key) : key + '\0');
    }

    /// Returns a page of at most `max_keys` keys, or a few more if replicas differ. It can be
    /// empty.
    [[nodiscard]] Result<KeyPage> next(Client& client, std::size_t max_keys = max_page_keys) {
        query_.limit = static_cast<unsigned>(std::min(max_keys, max_page_keys));
        return advance(options_.is_reversed ? client.keys_reversed(query_) : client.keys(query_));
    }
    /// Takes the answer to query(), and returns it as next() does.
    [[nodiscard]] Result<KeyPage> advance(Result<KeyPage> page) {
        if (!page) return page;
        query_.cursor = page->cursor;
        at_end_ = page->cursor.empty();
        is_lost_ = is_lost_ || page->lost;
        is_partial_ = is_partial_ || page->partial;
        keys_listed_ += page->keys.size();
        if (!options_.shows_hidden)
            std::erase_if(page->keys, [this](const KeyInfo& info) {
                return is_hidden(info.key, query_.prefix);
            });
        return page;
    }

    /// Returns the query for the next page.
    [[nodiscard]] const KeyQuery& query() const { return query_; }
    [[nodiscard]] bool at_end() const { return at_end_; }

    // Of all pages so far.
    [[nodiscard]] bool is_lost() const { return is_lost_; }
    [[nodiscard]] bool is_partial() const { return is_partial_; }
    /// Hidden keys count too.
    [[nodiscard]] std::uint64_t keys_listed() const { return keys_listed_; }

  private:
    KeyQuery query_;
    PagerOptions options_;
    bool at_end_ = false;
    bool is_lost_ = false;
    bool is_partial_ = false;
    std::uint64_t keys_listed_ = 0;
};

}  // namespace dynamo
