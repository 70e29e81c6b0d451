#include "libdynamo/base/hash.h"

#include <md5.h>
#include <sha2.h>
#ifdef DYNAMO_XXH_DISPATCH
#define XXH_DISPATCH_DISABLE_REPLACE
#include <xxh_x86dispatch.h>
#endif
// Most inputs are so short that a call into the library would cost a third of the work.
#define XXH_INLINE_ALL
#include <xxhash.h>

#include <bit>

#include "libdynamo/base/numbers.h"

namespace dynamo {
namespace {

const std::uint8_t* bytes_of(BytesView bytes) {
    return reinterpret_cast<const std::uint8_t*>(bytes.data());
}

/// Longest message that fits into one block of MD5, with a byte and its length after it.
constexpr std::size_t longest_in_block = MD5_BLOCK_LENGTH - 9;

/// Longer inputs are hashed with vectors, and the library picks the widest that the processor has.
[[gnu::noinline]] std::uint64_t long_checksum(BytesView bytes, std::uint64_t seed) {
#ifdef DYNAMO_XXH_DISPATCH
    return XXH3_64bits_withSeed_dispatch(bytes.data(), bytes.size(), seed);
#else
    return XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
#endif
}

XXH128_hash_t wide_checksum(BytesView bytes) {
#ifdef DYNAMO_XXH_DISPATCH
    if (bytes.size() > XXH3_MIDSIZE_MAX) {
        const auto hash = XXH3_128bits_dispatch(bytes.data(), bytes.size());
        return {hash.low64, hash.high64};
    }
#endif
    return XXH3_128bits(bytes.data(), bytes.size());
}

}  // namespace

Bytes Position::bytes() const {
    Bytes out;
    append_big_endian(out, high);
    append_big_endian(out, low);
    return out;
}

Bytes Position::prefix() const {
    Bytes out;
    append_big_endian(out, high);
    return out;
}

Position position_of(BytesView key) {
    MD5_CTX context;
    std::array<char, MD5_DIGEST_LENGTH> octets{};
    MD5Init(&context);
    if (key.size() <= longest_in_block) {
        // Nearly all keys: a third of the work would be to put the block together from parts.
        std::array<char, MD5_BLOCK_LENGTH> block{};
        key.copy(block.data(), key.size());
        block[key.size()] = '\x80';
        block[MD5_BLOCK_LENGTH - 8] = static_cast<char>(key.size() << 3U & 255U);
        block[MD5_BLOCK_LENGTH - 7] = static_cast<char>(key.size() >> 5U);
        MD5Transform(context.state, bytes_of({block.data(), block.size()}));
        const auto half = [&state = context.state](std::size_t at) {
            return std::uint64_t{std::byteswap(state[at])} << 32U | std::byteswap(state[at + 1]);
        };
        return {half(0), half(2)};
    }
    MD5Update(&context, bytes_of(key), key.size());
    MD5Final(reinterpret_cast<std::uint8_t*>(octets.data()), &context);
    const BytesView digest(octets.data(), octets.size());
    return {big_endian_at(digest, 0), big_endian_at(digest, 8)};
}

Sha256 sha256(BytesView bytes) {
    SHA2_CTX context;
    Sha256 out{};
    SHA256Init(&context);
    SHA256Update(&context, bytes_of(bytes), bytes.size());
    SHA256Final(out.data(), &context);
    return out;
}

std::uint64_t checksum(BytesView bytes, std::uint64_t seed) {
    if (bytes.size() > XXH3_MIDSIZE_MAX) return long_checksum(bytes, seed);
    return XXH3_64bits_withSeed(bytes.data(), bytes.size(), seed);
}

Digest digest(BytesView bytes) {
    XXH128_canonical_t canonical;
    XXH128_canonicalFromHash(&canonical, wide_checksum(bytes));
    Digest out{};
    std::copy(std::begin(canonical.digest), std::end(canonical.digest), out.begin());
    return out;
}

Bytes digest_bytes(const Digest& digest) {
    return {reinterpret_cast<const char*>(digest.data()), digest.size()};
}

Bytes digest_bytes(BytesView bytes) { return digest_bytes(digest(bytes)); }

}  // namespace dynamo
