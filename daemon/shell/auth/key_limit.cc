#include "daemon/shell/auth/key_limit.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <string_view>
#include <type_traits>

#include "libdynamo/base/hash.h"
#include "libdynamo/base/quote.h"

namespace dynamo {
namespace {

constexpr std::string_view writes = "keys=";
constexpr std::string_view reads = "reads=";
constexpr std::size_t most_named = 8;  // prefixes in a message
constexpr std::string_view add_a_prefix =
    "an administrator can add a prefix to its line in the --access file of the daemons";
constexpr std::string_view use_another_client =
    "use a client whose line in the --access file of the daemons begins with 'client'";

bool begins_with_any(BytesView key, const std::vector<Bytes>& prefixes) {
    return std::ranges::any_of(prefixes,
                               [&](const Bytes& prefix) { return key.starts_with(prefix); });
}

/// Returns "keys that begin with 'a', 'b' or 'c'".
std::string describe(const std::vector<Bytes>& prefixes) {
    if (std::ranges::any_of(prefixes, &Bytes::empty)) return "all keys";
    std::string text = "keys that begin with ";
    const std::size_t named = std::min(prefixes.size(), most_named);
    for (std::size_t at = 0; at < named; ++at) {
        if (at > 0) text += at + 1 == prefixes.size() ? " or " : ", ";
        text += quote(prefixes[at]);
    }
    if (named < prefixes.size())
        text += fmt::format(" or {} other prefixes", prefixes.size() - named);
    return text;
}

}  // namespace

Result<KeyLimit> KeyLimit::from(const std::vector<std::string>& words) {
    KeyLimit limit;
    std::vector<Bytes> only_read;
    for (const std::string_view word : words) {
        const bool may_write = word.starts_with(writes);
        if (!may_write && !word.starts_with(reads))
            return fail(Code::bad_request,
                        fmt::format("{} is neither keys=PREFIX nor reads=PREFIX", quote(word)));
        const auto text = word.substr(may_write ? writes.size() : reads.size());
        Bytes prefix;
        if (!from_quoted(text, prefix))
            return fail(Code::bad_request,
                        fmt::format("the prefix in {} has a wrong backslash: write \\\\ for a "
                                    "backslash, and \\x20 for a space",
                                    quote(word)));
        (may_write ? limit.written_ : only_read).push_back(std::move(prefix));
    }
    if (words.empty())
        return fail(Code::bad_request,
                    "a limited client needs prefixes after its name: write keys=PREFIX for keys to "
                    "read and write, reads=PREFIX for keys to read");
    limit.read_ = limit.written_;
    limit.read_.insert(limit.read_.end(), only_read.begin(), only_read.end());
    return limit;
}

std::string KeyLimit::text() const {
    std::set<std::string> words;
    for (const Bytes& prefix : read_)
        words.insert(std::string(may_write(prefix) ? writes : reads) + to_hex(prefix));
    return fmt::format("{}", fmt::join(words, " "));
}

bool KeyLimit::may_read(BytesView key) const { return begins_with_any(key, read_); }

bool KeyLimit::may_write(BytesView key) const { return begins_with_any(key, written_); }

/// A list with a shorter prefix than the client's shows the client's part of it.
std::vector<Bytes> KeyLimit::visible_within(const Bytes& prefix) const {
    if (may_read(prefix)) return {prefix};
    std::vector<Bytes> visible;
    for (const Bytes& own : std::set(read_.begin(), read_.end()))
        if (own.starts_with(prefix) && !begins_with_any(own, visible)) visible.push_back(own);
    return visible;
}

Error KeyLimit::refusal(const std::string& may_not, std::string_view advice) const {
    std::string may;
    if (!written_.empty()) may = "read and write " + describe(written_);
    const std::vector<Bytes> only_read(read_.begin() + static_cast<std::ptrdiff_t>(written_.size()),
                                       read_.end());
    if (!only_read.empty()) may += (may.empty() ? "read " : ", and read ") + describe(only_read);
    return {Code::not_permitted,
            fmt::format("this client may not {}: it may {}; {}", may_not, may, advice)};
}

std::optional<Error> KeyLimit::refuses(const wire::ClientRequest& request) const {
    const wire::Traits traits = wire::traits_of(request);
    return std::visit(
        [&]<typename Request>(const Request& body) -> std::optional<Error> {
            if constexpr (requires { body.visible; }) {
                if (!visible_within(body.prefix).empty()) return std::nullopt;
                return refusal("list keys that begin with " + quote(body.prefix), add_a_prefix);
            } else if constexpr (std::is_same_v<Request, wire::WatchRequest>) {
                const std::vector<Bytes>& keys = body.keys;
                const auto other = std::ranges::find_if_not(
                    keys, [this](const Bytes& key) { return may_read(key); });
                if (keys.empty() ? may_read(body.prefix) : other == keys.end()) return std::nullopt;
                return refusal(keys.empty() ? "watch keys that begin with " + quote(body.prefix)
                                            : "watch " + quote(*other),
                               add_a_prefix);
            } else if constexpr (requires { body.key; }) {
                const bool changes = traits.changes != wire::Traits::Changes::nothing;
                if (changes ? may_write(body.key) : may_read(body.key)) return std::nullopt;
                return refusal((changes ? "write " : "read ") + quote(body.key), add_a_prefix);
            } else {
                if (traits.names_no_keys) return std::nullopt;
                return refusal(fmt::format("send '{}', which covers all keys", Request::op),
                               use_another_client);
            }
        },
        request);
}

void KeyLimit::confine(wire::ClientRequest& request) const {
    std::visit(
        [&](auto& body) {
            if constexpr (requires { body.visible; }) body.visible = visible_within(body.prefix);
        },
        request);
}

}  // namespace dynamo
