#include "dynamo/scan.h"

#include <algorithm>

#include "libdynamo/bulk/key_pager.h"
#include "libdynamo/text/utf8.h"

namespace dynamo {

Result<std::optional<Scanned>> Scan::next() {
    while (read_.empty()) {
        if (unread_.empty() && is_listed_) return std::nullopt;
        if (const auto done = unread_.empty() ? list() : read(); !done)
            return std::unexpected(done.error());
    }
    Scanned first = std::move(read_.front());
    read_.pop_front();
    return first;
}

Result<void> Scan::list() {
    // It cannot be a member: the layout of Scan is released.
    KeyPager pager(query_);
    auto page = pager.advance(client_->keys(query_));
    if (!page) return std::unexpected(page.error());
    query_ = pager.query();
    is_listed_ = pager.at_end();
    for (KeyInfo& info : page->keys) {
        if (info.values == 0) continue;
        if (options_.values)
            unread_.push_back(std::move(info.key));
        else
            read_.push_back({std::move(info.key), {}});
    }
    return {};
}

Result<void> Scan::read() {
    constexpr std::ptrdiff_t max_values = 64;  // in memory
    const auto first = unread_.end() - std::min(max_values, std::ssize(unread_));
    std::vector<std::string> keys(first, unread_.end());
    auto answers = client_->get_all(keys, {.r = options_.r});
    for (std::size_t at = 0; at < keys.size(); ++at) {
        if (answers[at]) continue;
        answers[at].error().message.insert(0, printable(keys[at]) + ": ");
        return std::unexpected(answers[at].error());
    }
    unread_.erase(first, unread_.end());
    for (std::size_t at = 0; at < keys.size(); ++at)
        if (!answers[at]->values().empty())
            read_.push_back({std::move(keys[at]), std::move(*answers[at])});
    return {};
}

Scan::Iterator& Scan::Iterator::operator++() {
    auto found = item_ ? scan_->next() : std::nullopt;
    if (!found)
        item_ = std::unexpected(std::move(found.error()));
    else if (*found)
        item_ = std::move(**found);
    else
        scan_ = nullptr;
    return *this;
}

}  // namespace dynamo
