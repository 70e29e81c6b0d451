#include "daemon/shell/auth/keyed_tags.h"

#include <sodium.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "libdynamo/base/check.h"
#include "libdynamo/base/numbers.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

/// What a key is used for is part of it: CurveZMQ derives other keys from the same pairs.
constexpr const char* purpose = "dyn-ctxt";
static_assert(std::char_traits<char>::length(purpose) == crypto_kdf_CONTEXTBYTES);

using Key = std::array<std::uint8_t, 32>;
static_assert(std::tuple_size_v<Key> == crypto_box_SECRETKEYBYTES);
static_assert(std::tuple_size_v<Key> == crypto_box_BEFORENMBYTES);
static_assert(std::tuple_size_v<Key> == crypto_kdf_KEYBYTES);

Key key_from(const std::string& digits) {
    Bytes bytes;
    DYN_CHECK(from_hex(digits, bytes) && bytes.size() == std::tuple_size_v<Key>);
    Key key{};
    std::ranges::copy(bytes, key.begin());
    return key;
}

std::uint64_t number_in(const std::uint8_t* bytes) {
    return big_endian_at({reinterpret_cast<const char*>(bytes), sizeof(std::uint64_t)}, 0);
}

std::uint64_t hash_of(const Bytes& text, const Key& key) {
    std::array<std::uint8_t, crypto_generichash_BYTES_MIN> hash{};
    DYN_CHECK(crypto_generichash(hash.data(), hash.size(),
                                 reinterpret_cast<const std::uint8_t*>(text.data()), text.size(),
                                 key.data(), key.size()) == 0);
    // A guess is right once in 2^64 requests. Zero has no form in a token.
    return std::max<std::uint64_t>(number_in(hash.data()), 1);
}

/// Returns the text that the tags of a context vouch for.
Bytes text_of(const Context& context) {
    if (context.tags.empty()) return wire::encode(context);
    Context plain = context;
    plain.tags.clear();
    return wire::encode(plain);
}

}  // namespace

KeyedTags::KeyedTags(KeyPair own, const Access& access) : own_(std::move(own)) {
    DYN_CHECK(sodium_init() >= 0);
    follow(access);
}

void KeyedTags::follow(const Access& access) {
    secrets_.clear();
    const Key own = key_from(own_.secret_key);
    for (const std::string& peer : access.peers()) {
        if (secrets_.size() == most_tags) break;
        Key shared{};
        if (crypto_box_beforenm(shared.data(), key_from(peer).data(), own.data()) != 0) continue;
        Secret secret;
        std::array<std::uint8_t, crypto_kdf_BYTES_MIN> name{};
        (void)crypto_kdf_derive_from_key(secret.key.data(), secret.key.size(), 1, purpose,
                                         shared.data());
        (void)crypto_kdf_derive_from_key(name.data(), name.size(), 2, purpose, shared.data());
        secret.name = number_in(name.data());
        secrets_.push_back(secret);
    }
    std::ranges::sort(secrets_, {}, &Secret::name);
}

void KeyedTags::add_to(Context& context) const {
    const Bytes text = text_of(context);
    context.tags.clear();
    for (const Secret& secret : secrets_)
        context.tags.push_back({secret.name, hash_of(text, secret.key)});
}

ContextTags::Finding KeyedTags::check(const Context& context) const {
    for (const Secret& secret : secrets_) {
        const auto tag = std::ranges::find(context.tags, secret.name, &ContextTag::secret);
        if (tag == context.tags.end()) continue;
        return tag->hash == hash_of(text_of(context), secret.key) ? Finding::valid
                                                                  : Finding::forged;
    }
    return Finding::unknown;
}

}  // namespace dynamo
