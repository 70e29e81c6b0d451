#include "libdynamo/watch/place.h"

#include <algorithm>
#include <set>

#include "libdynamo/base/bytes.h"
#include "libdynamo/base/hash.h"
#include "libdynamo/base/numbers.h"

namespace dynamo {
namespace {

constexpr std::uint64_t format = 1;
constexpr std::size_t node_bytes = 4;
constexpr std::size_t number_bytes = 7;  // the largest one is 2^53
constexpr std::size_t feed_bytes = node_bytes + 2 * number_bytes;
constexpr std::size_t checksum_bytes = 4;
constexpr std::uint64_t ring_feed = 0;
constexpr std::uint64_t lossy_feed = 1;
constexpr unsigned scope_hash_bits = 32;
constexpr std::uint64_t ring_factor = 256;

Bytes checksum_of(BytesView bytes) {
    Bytes sum;
    append_big_endian(sum, checksum(bytes), checksum_bytes);
    return sum;
}

/// Removes the first bytes, and returns them as a number.
std::uint64_t take(BytesView& left, std::size_t bytes) {
    const std::uint64_t number = big_endian(left.substr(0, bytes));
    left.remove_prefix(bytes);
    return number;
}

}  // namespace

std::uint64_t watch_scope(const std::vector<std::string>& keys, std::string_view prefix) {
    if (keys.empty())
        return (std::uint64_t{prefix.size() + 1} << scope_hash_bits) |
               (checksum(prefix) >> scope_hash_bits);
    std::uint64_t hash = 0;
    for (const std::string& key : std::set(keys.begin(), keys.end())) hash = checksum(key, hash);
    return hash >> scope_hash_bits;
}

bool is_in_scope(std::uint64_t scope, const std::vector<std::string>& keys,
                 std::string_view prefix) {
    const std::uint64_t length = scope >> scope_hash_bits;
    if (length == 0) return scope == 0 || scope == watch_scope(keys, prefix);
    const auto is_within = [&](std::string_view key) {
        return watch_scope({}, key.substr(0, length - 1)) == scope;
    };
    return keys.empty() ? is_within(prefix) : std::ranges::all_of(keys, is_within);
}

std::string to_text(const WatchPlace& place) {
    std::vector<WatchPlace::Feed> entries = place.feeds;
    for (const std::uint32_t node : place.lossy) entries.push_back({node, lossy_feed, 0});
    if (place.ring != 0 && place.cluster != 0)
        entries.push_back({place.cluster, ring_feed, place.scope});
    if (place.ring != 0)
        entries.push_back(
            {place.settled_s, ring_feed, place.ring * ring_factor + place.ring - place.first_ring});
    Bytes out;
    append_big_endian(out, format, 1);
    append_big_endian(out, entries.size(), 2);
    for (const WatchPlace::Feed& feed : entries) {
        append_big_endian(out, feed.node, node_bytes);
        append_big_endian(out, feed.feed, number_bytes);
        append_big_endian(out, feed.number, number_bytes);
    }
    for (const std::uint64_t state : place.states) append_big_endian(out, state);
    return to_base64(out + checksum_of(out));
}

Result<WatchPlace> place_from_text(std::string_view text) {
    const auto no_token = [] {
        return fail(
            Code::bad_request,
            "this is not a token of dyn-watch, or only a part of one; copy all of it, or make "
            "a new one with dyn-watch --print-token");
    };
    Bytes bytes;
    if (!from_base64(text, bytes) || bytes.size() < 3 + checksum_bytes) return no_token();
    BytesView left = BytesView(bytes).substr(0, bytes.size() - checksum_bytes);
    if (checksum_of(left) != BytesView(bytes).substr(left.size())) return no_token();
    if (take(left, 1) != format)
        return fail(Code::bad_request, "the token comes from a newer dyn-watch; use that version");
    const std::uint64_t count = take(left, 2);
    if (left.size() < count * feed_bytes || (left.size() - count * feed_bytes) % 8 != 0)
        return no_token();
    WatchPlace place;
    for (std::uint64_t i = 0; i < count; ++i) {
        const auto node = static_cast<std::uint32_t>(take(left, node_bytes));
        const std::uint64_t feed = take(left, number_bytes);
        const std::uint64_t number = take(left, number_bytes);
        if (feed == ring_feed && i + 1 < count) {
            place.cluster = node;
            place.scope = number;
        } else if (feed == ring_feed) {
            place.ring = number / ring_factor;
            place.first_ring = place.ring - std::min(number % ring_factor, place.ring);
            place.settled_s = node;
        } else if (feed == lossy_feed) {
            place.lossy.push_back(node);
        } else {
            place.feeds.push_back({node, feed, number});
        }
    }
    while (!left.empty()) place.states.push_back(take(left, 8));
    return place;
}

}  // namespace dynamo
