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
    bool has = false;
    for (pattern.remove_prefix(is_negated ? 1 : 0); !pattern.empty() && pattern.front() != ']';) {
        const bool is_escape = pattern.front() == '\\' && pattern.size() > 1;
        const bool is_range = !is_escape && pattern.size() > 2 && pattern[1] == '-';
        const char first = pattern[is_escape ? 1 : 0];
        const char last = is_range ? pattern[2] : first;
        has = has || (byte >= std::min(first, last) && byte <= std::max(first, last));
        pattern.remove_prefix(is_range ? 3 : is_escape ? 2 : 1);
    }
    pattern.remove_prefix(pattern.empty() ? 0 : 1);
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

class Listing {
  public:
    Listing(SharedClient& client, const std::string& prefix, std::string pattern)
        : client_(client),
          prefix_(prefix),
          pattern_(std::move(pattern)),
          query_{.prefix = prefix + pattern_.substr(0, pattern_.find_first_of("*?[\\"))} {}

    Reply keys() {
        const auto listed = each_page([this](const Words& keys) { return collect(keys); });
        return listed ? Reply::array(std::move(found_)) : Reply::error(listed.error());
    }

    Reply count() {
        std::int64_t count = 0;
        const auto listed = each_page([&count](const Words& keys) {
            count += std::ssize(keys);
            return Result<void>{};
        });
        return listed ? Reply::integer(count) : Reply::error(listed.error());
    }

    Reply flush() {
        const auto listed = each_page([this](const Words& keys) -> Result<void> {
            for (const auto& deleted : client_.del_all(keys))
                if (!deleted) return std::unexpected(deleted.error());
            return {};
        });
        return listed ? Reply::ok()
                      : Reply::error("ERR some keys are left: " + listed.error().message);
    }

    Reply scan(std::uint64_t cursor, std::int64_t count) {
        const auto next = scan_from(cursor, count);
        return next ? Reply::array(
                          {Reply::bulk(std::to_string(*next)), Reply::array(std::move(found_))})
                    : Reply::error(next.error());
    }

  private:
    Result<std::uint64_t> scan_from(std::uint64_t partition, std::int64_t count) {
        // A few keys come in one page of the index, instead of one for each partition.
        if (partition == 0) {
            const auto page = client_.keys(query_);
            if (!page) return std::unexpected(page.error());
            if (page->cursor.empty())
                return collect(keys_of(*page)) ? 0 : Result<std::uint64_t>(too_many());
        }
        const auto ring = client_.cached_ring();
        if (!ring) return std::unexpected(ring.error());
        for (; partition < (*ring)->partitions && examined_ < count; ++partition) {
            query_.partition = partition;
            if (auto listed = each_page([this](const Words& keys) { return collect(keys); });
                !listed)
                return std::unexpected(listed.error());
        }
        return partition < (*ring)->partitions ? partition : 0;
    }

    Words keys_of(const KeyPage& page) {
        Words keys;
        examined_ += std::ssize(page.keys);
        for (const KeyInfo& one : page.keys)
            if (one.values > 0 &&
                matches(pattern_, std::string_view(one.key).substr(prefix_.size())))
                keys.push_back(one.key);
        return keys;
    }

    Result<void> each_page(const std::function<Result<void>(const Words&)>& take) {
        for (KeyQuery query = query_;;) {
            const auto page = client_.keys(query);
            if (!page) return std::unexpected(page.error());
            if (auto taken = take(keys_of(*page)); !taken || page->cursor.empty()) return taken;
            query.cursor = page->cursor;
        }
    }

    static std::unexpected<Error> too_many() {
        return fail(Code::too_large,
                    "the keys exceed 64 MiB; use SCAN with a smaller COUNT, or dyn-keys");
    }

    Result<void> collect(const Words& keys) {
        for (const std::string& key : keys)
            bytes_ += found_.emplace_back(Reply::bulk(key.substr(prefix_.size()))).bytes();
        return bytes_ > max_reply_bytes ? too_many() : Result<void>{};
    }

    SharedClient& client_;
    const std::string& prefix_;
    std::string pattern_;
    KeyQuery query_;
    std::vector<Reply> found_;
    std::size_t bytes_ = 0;
    std::int64_t examined_ = 0;
};

Reply scan(SharedClient& client, const std::string& prefix, const Words& words) {
    constexpr std::int64_t usual_count = 10;
    std::uint64_t cursor = 0;
    const char* const end = std::to_address(words[1].end());
    if (const auto read = std::from_chars(words[1].data(), end, cursor);
        read.ec != std::errc() || read.ptr != end)
        return Reply::error("ERR invalid cursor");
    std::string pattern = "*";
    std::optional<std::int64_t> count = usual_count;
    bool wants_strings = true;
    for (std::size_t at = 2; at < words.size(); at += 2) {
        const std::string option = at + 1 < words.size() ? lower(words[at]) : "";
        if (option == "match") pattern = words[at + 1];
        if (option == "type") wants_strings = lower(words[at + 1]) == "string";
        if (option == "count") count = integer_in(words[at + 1]);
        if (!count) return no_integer();
        if (*count < 1 || (option != "match" && option != "type" && option != "count"))
            return syntax_error();
    }
    return wants_strings ? Listing(client, prefix, pattern).scan(cursor, *count)
                         : Reply::array({Reply::bulk("0"), Reply::array({})});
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

Reply run_listing(SharedClient& client, const std::string& prefix, const Words& words) {
    if (words.front() == "scan") return scan(client, prefix, words);
    if (words.front() == "keys") return Listing(client, prefix, words[1]).keys();
    if (words.front() == "dbsize") return Listing(client, prefix, "*").count();
    const std::string how = words.size() > 1 ? lower(words[1]) : "sync";
    return words.size() > 2 || (how != "sync" && how != "async")
               ? syntax_error()
               : Listing(client, prefix, "*").flush();
}

}  // namespace dynamo::cli::redis
