#include "daemon/shell/auth/access.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <sstream>
#include <utility>

#include "daemon/fs/files.h"
#include "dynamo/keys.h"
#include "libdynamo/base/hash.h"

namespace dynamo {
namespace {

std::string lower_case(std::string word) {
    std::ranges::transform(word, word.begin(), [](char letter) {
        return letter >= 'A' && letter <= 'Z' ? static_cast<char>(letter - 'A' + 'a') : letter;
    });
    return word;
}

/// Returns what a line grants. `words`: those after the public key; the first is the owner's name.
Result<Grant> grant_from(const std::string& role, std::istream& words) {
    const std::string known = lower_case(role);
    std::string name;
    words >> name;
    if (name.starts_with('#')) name.clear();
    if (known == "client") return Grant{Role::client, {}, name};
    if (known == "admin" || known == "administrator") return Grant{Role::admin, {}, name};
    if (known == "peer") return Grant{Role::peer, {}, name};
    if (known != "limited")
        return fail(Code::bad_request,
                    fmt::format("'{}' is not a role: write client, limited, admin or peer", role));
    auto limit = KeyLimit::from({std::istream_iterator<std::string>(words), {}});
    if (!limit) return std::unexpected(limit.error());
    return Grant{Role::client, std::move(*limit), name};
}

}  // namespace

Result<Access> Access::open(std::string file) {
    Access access;
    access.file_ = std::move(file);
    if (const auto read = access.look(); !read) return std::unexpected(read.error());
    return access;
}

const Grant& Access::grant_of(std::string_view key) const {
    static const Grant nothing;
    const auto found = grants_.find(key);
    return found == grants_.end() ? nothing : found->second;
}

Result<bool> Access::look() {
    auto text = read_small_file(file_);
    if (!text) return std::unexpected(text.error());
    if (!*text) return fail(Code::bad_request, "there is no file " + file_);
    if (*text == text_) return false;
    // An invalid file is reported once, not at every look.
    text_ = std::move(*text);
    if (auto read = this->read(*text_); !read) return std::unexpected(read.error());
    return true;
}

Result<void> Access::read(std::string_view text) {
    constexpr std::string_view mark = "\xef\xbb\xbf";
    if (text.starts_with(mark)) text.remove_prefix(mark.size());
    Grants grants;
    std::vector<std::string> peers;
    std::istringstream lines{std::string(text)};
    std::string line;
    for (int number = 1; std::getline(lines, line); ++number) {
        std::istringstream words(line);
        std::string role;
        std::string key;
        if (!(words >> role) || role.starts_with('#')) continue;
        words >> key;
        const auto wrong = [&](const std::string& what) {
            return fail(Code::bad_request, fmt::format("{}:{}: {}", file_, number, what));
        };
        auto grant = grant_from(role, words);
        if (!grant) return wrong(grant.error().message);
        const auto canonical = key_from_text(key);
        if (!canonical) return wrong(canonical.error().message);
        if (grant->role == Role::peer) peers.push_back(*canonical);
        if (!grants.try_emplace(*canonical, std::move(*grant)).second)
            return wrong("this key has a line already");
    }
    if (peers.empty())
        return fail(Code::bad_request,
                    file_ + " names no peer; add the line 'peer KEY' with this node's key");
    std::string granted;
    for (const auto& [key, grant] : grants)
        if (grant.role != Role::peer)
            granted += fmt::format("{} {} {}\n", key, std::to_underlying(grant.role),
                                   grant.limit ? grant.limit->text() : "");
    digest_ = fmt::format("{:08x}", checksum(granted) >> 32);
    grants_ = std::move(grants);
    peers_ = std::move(peers);
    return {};
}

}  // namespace dynamo
