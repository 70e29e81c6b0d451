#include "cli/common/kv/key_scope.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "cli/common/kv/key_list.h"

namespace dynamo::cli {

KeyScope::KeyScope(std::vector<std::string> prefixes, std::set<unsigned> partitions)
    : partitions_(std::move(partitions)) {
    if (prefixes.empty()) {
        return;
    }
    std::ranges::sort(prefixes);
    prefixes_.clear();
    for (std::string& prefix : prefixes) {
        if (prefixes_.empty() || !prefix.starts_with(prefixes_.back())) {
            prefixes_.push_back(std::move(prefix));
        }
    }
}

Result<KeyScope> KeyScope::from(const CommonOptions& common, const std::vector<std::string>& texts,
                                std::set<unsigned> partitions) {
    std::vector<std::string> prefixes;
    for (const std::string& text : texts) {
        auto prefix = prefix_from_text(common, text);
        if (!prefix) {
            return std::unexpected(prefix.error());
        }
        prefixes.push_back(std::move(*prefix));
    }
    return KeyScope(std::move(prefixes), std::move(partitions));
}

std::string KeyScope::common_prefix() const {
    const std::string& first = prefixes_.front();
    return {first.begin(), std::ranges::mismatch(first, prefixes_.back()).in1};
}

std::optional<unsigned> KeyScope::only_partition() const {
    return partitions_.size() == 1 ? std::optional(*partitions_.begin()) : std::nullopt;
}

const std::string* KeyScope::prefix_of(std::string_view key) const {
    const auto after = std::ranges::upper_bound(prefixes_, key, std::less<>());
    if (after == prefixes_.begin() || !key.starts_with(*std::prev(after))) {
        return nullptr;
    }
    return &*std::prev(after);
}

bool KeyScope::overlaps(std::string_view prefix) const {
    return std::ranges::any_of(prefixes_, [&](const std::string& own) {
        return own.starts_with(prefix) || prefix.starts_with(own);
    });
}

std::optional<KeyScope> KeyScope::within(const KeyScope& other) const {
    std::vector<std::string> prefixes;
    std::ranges::copy_if(prefixes_, std::back_inserter(prefixes),
                         [&](const std::string& own) { return other.has_key(own); });
    std::ranges::copy_if(other.prefixes_, std::back_inserter(prefixes),
                         [&](const std::string& theirs) { return has_key(theirs); });
    std::set<unsigned> partitions = partitions_.empty() ? other.partitions_ : partitions_;
    std::erase_if(partitions, [&](unsigned one) { return !other.has_partition(one); });
    if (prefixes.empty() || (partitions.empty() && !partitions_.empty())) {
        return std::nullopt;
    }
    return KeyScope(std::move(prefixes), std::move(partitions));
}

void KeyScope::filter(KeyPage& page) const {
    if (has_several()) {
        std::erase_if(page.keys, [this](const KeyInfo& info) {
            return !has_key(info.key) || !has_partition(info.partition);
        });
    }
}

std::string KeyScope::text() const {
    std::string text;
    if (!prefixes_.front().empty()) {
        text = "prefix";
        for (const std::string& prefix : prefixes_) {
            text += " " + printable(prefix);
        }
    }
    if (!partitions_.empty()) {
        text +=
            fmt::format("{}partition {}", text.empty() ? "" : "  ", fmt::join(partitions_, " "));
    }
    return text;
}

Result<void> check_partitions(const std::set<unsigned>& selected, unsigned partitions) {
    const auto missing = selected.lower_bound(partitions);
    if (missing == selected.end()) {
        return {};
    }
    return fail(Code::bad_request,
                fmt::format("there is no partition {}; the ring has {}", *missing, partitions));
}

bool is_limited(Client& client, const KeyScope& scope) {
    if (!client.options().keys) {
        return false;
    }
    // Only a client that may read all keys with a prefix gets the first of them.
    return std::ranges::any_of(scope.prefixes(), [&](const std::string& prefix) {
        const auto first = client.state(prefix.empty() ? std::string(1, '\0') : prefix, 1);
        return !first && first.error().code == Code::not_permitted;
    });
}

void warn_if_limited(const Reporter& reporter, Client& client, const KeyScope& scope) {
    if (is_limited(client, scope)) {
        reporter.warn(
            "this client may read only some prefixes, and other keys are left out; name one of "
            "those with --prefix");
    }
}

}  // namespace dynamo::cli
