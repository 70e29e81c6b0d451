#include "cli/redis/listings.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "dynamo/admin.h"

namespace dynamo::cli::redis {
namespace {

/// Takes a class off the pattern, from behind its bracket. Returns whether it has the byte.
bool take_class(std::string_view& pattern, char byte) {
    const bool is_negated = pattern.starts_with('^');
    if (is_negated) pattern.remove_prefix(1);
    bool has = false;
    while (!pattern.empty() && pattern.front() != ']') {
        char first = pattern[0];
        char last = first;
        if (first == '\\' && pattern.size() > 1) {
            first = last = pattern[1];
            pattern.remove_prefix(2);
        } else if (pattern.size() > 2 && pattern[1] == '-') {
            last = pattern[2];
            pattern.remove_prefix(3);
        } else {
            pattern.remove_prefix(1);
        }
        has = has || (byte >= std::min(first, last) && byte <= std::max(first, last));
    }
    if (!pattern.empty()) pattern.remove_prefix(1);
    return has != is_negated;
}

/// Takes an item that is no star off the pattern. Returns whether it matches the byte.
bool take_item(std::string_view& pattern, char byte) {
    const char first = pattern.front();
    pattern.remove_prefix(1);
    if (first == '[') return take_class(pattern, byte);
    if (first != '\\' || pattern.empty()) return first == '?' || first == byte;
    return std::exchange(pattern, pattern.substr(1)).front() == byte;
}

Result<void> for_each_page(SharedClient& client, KeyQuery query,
                           const std::function<Result<void>(const KeyPage&)>& take) {
    while (true) {
        const auto page = client.keys(query);
        if (!page) return std::unexpected(page.error());
        if (auto taken = take(*page); !taken || page->cursor.empty()) return taken;
        query.cursor = page->cursor;
    }
}

class Listing {
  public:
    Listing(SharedClient& client, const Database& database, std::string pattern)
        : client_(client),
          database_(database),
          pattern_(std::move(pattern)),
          query_{.prefix = database.name_of(pattern_.substr(0, pattern_.find_first_of("*?[\\")))} {}

    Result<Reply> keys() {
        if (auto listed = collect_all(); !listed) return std::unexpected(listed.error());
        return Reply::array(std::move(found_));
    }

    Result<Reply> count() {
        std::int64_t count = 0;
        const auto listed = for_each_page(client_, query_, [&](const KeyPage& page) {
            count += std::ssize(keys_of(page));
            return Result<void>{};
        });
        if (!listed) return std::unexpected(listed.error());
        return Reply::integer(count);
    }

    Result<Reply> flush() {
        Applied applied = Applied::no;
        const auto listed =
            for_each_page(client_, query_, [&](const KeyPage& page) -> Result<void> {
                Words names;
                for (const std::string& key : keys_of(page))
                    names.push_back(database_.name_of(key));
                if (!names.empty()) applied = Applied::maybe;
                for (const auto& deleted : client_.del_all(names))
                    if (!deleted) return std::unexpected(deleted.error());
                return {};
            });
        if (listed) return Reply::ok();
        if (applied == Applied::no) return std::unexpected(listed.error());
        return fail(listed.error().code, "some keys are left: " + listed.error().message, applied);
    }

    Result<Reply> scan(std::uint64_t cursor, std::int64_t count) {
        const auto next = scan_from(cursor, count);
        if (!next) return std::unexpected(next.error());
        return Reply::array({Reply::bulk(std::to_string(*next)), Reply::array(std::move(found_))});
    }

  private:
    Result<std::uint64_t> scan_from(std::uint64_t partition, std::int64_t count) {
        // A few keys come in one page of the index, instead of one for each partition.
        if (partition == 0) {
            const auto page = client_.keys(query_);
            if (!page) return std::unexpected(page.error());
            if (page->cursor.empty()) {
                if (auto taken = collect(*page); !taken) return std::unexpected(taken.error());
                return 0;
            }
        }
        const auto ring = client_.cached_ring();
        if (!ring) return std::unexpected(ring.error());
        for (; partition < (*ring)->partitions; ++partition) {
            if (examined_ >= count) return partition;
            query_.partition = partition;
            if (auto listed = collect_all(); !listed) return std::unexpected(listed.error());
        }
        return 0;
    }

    Words keys_of(const KeyPage& page) {
        Words keys;
        examined_ += std::ssize(page.keys);
        for (const KeyInfo& one : page.keys) {
            const auto key = database_.key_of(one.key);
            if (key && one.values > 0 && matches(pattern_, *key)) keys.emplace_back(*key);
        }
        return keys;
    }

    Result<void> collect(const KeyPage& page) {
        for (const std::string& key : keys_of(page))
            bytes_ += found_.emplace_back(Reply::bulk(key)).bytes();
        if (bytes_ <= max_reply_bytes) return {};
        return fail(Code::too_large,
                    "the keys exceed 64 MiB; use SCAN with a smaller COUNT, or dyn-keys");
    }

    Result<void> collect_all() {
        return for_each_page(client_, query_,
                             [this](const KeyPage& page) { return collect(page); });
    }

    SharedClient& client_;
    const Database& database_;
    std::string pattern_;
    KeyQuery query_;
    std::vector<Reply> found_;
    std::size_t bytes_ = 0;
    std::int64_t examined_ = 0;
};

Result<Reply> scan(SharedClient& client, const Database& database, const Words& words) {
    constexpr std::int64_t usual_count = 10;
    std::uint64_t cursor = 0;
    const char* const end = std::to_address(words[1].end());
    if (const auto read = std::from_chars(words[1].data(), end, cursor);
        read.ec != std::errc() || read.ptr != end)
        return Reply::error("ERR invalid cursor");
    std::string pattern = "*";
    std::int64_t count = usual_count;
    bool wants_strings = true;
    for (std::size_t at = 2; at < words.size(); at += 2) {
        if (at + 1 == words.size()) return syntax_error();
        const std::string option = lower(words[at]);
        if (option == "match") {
            pattern = words[at + 1];
        } else if (option == "type") {
            wants_strings = lower(words[at + 1]) == "string";
        } else if (option == "count") {
            const auto given = integer_in(words[at + 1]);
            if (!given) return no_integer();
            if (*given < 1) return syntax_error();
            count = *given;
        } else {
            return syntax_error();
        }
    }
    if (!wants_strings) return Reply::array({Reply::bulk("0"), Reply::array({})});
    return Listing(client, database, pattern).scan(cursor, count);
}

}  // namespace

/// Only the last star is tried again, so the time is at most the product of the lengths.
bool matches(std::string_view pattern, std::string_view text) {
    std::optional<std::pair<std::string_view, std::string_view>> star;
    while (!text.empty()) {
        if (pattern.starts_with('*')) {
            pattern.remove_prefix(1);
            star = {pattern, text};
        } else if (!pattern.empty() && take_item(pattern, text.front())) {
            text.remove_prefix(1);
        } else if (star) {
            star->second.remove_prefix(1);
            std::tie(pattern, text) = *star;
        } else {
            return false;
        }
    }
    return pattern.find_first_not_of('*') == std::string_view::npos;
}

Result<Reply> run_listing(SharedClient& client, const Database& database, const Words& words) {
    if (words.front() == "scan") return scan(client, database, words);
    if (words.front() == "keys") return Listing(client, database, words[1]).keys();
    if (words.front() == "dbsize") return Listing(client, database, "*").count();
    DYN_CHECK(words.front() == "flushdb");
    if (words.size() > 2) return syntax_error();
    if (words.size() == 2 && lower(words[1]) != "sync" && lower(words[1]) != "async")
        return syntax_error();
    return Listing(client, database, "*").flush();
}

Result<KeyCounts> count_all(SharedClient& client, const std::string& prefix) {
    KeyCounts counts;
    const auto listed = for_each_page(client, {.prefix = prefix}, [&](const KeyPage& page) {
        for (unsigned number = 0; number < database_count; ++number) {
            const Database database(prefix, number);
            for (const KeyInfo& one : page.keys)
                if (one.values > 0 && database.key_of(one.key)) ++counts[number];
        }
        return Result<void>{};
    });
    if (!listed) return std::unexpected(listed.error());
    return counts;
}

}  // namespace dynamo::cli::redis
