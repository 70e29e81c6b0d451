// Client::keys: merges the listings of several owners into one page.
#include <algorithm>

#include "libdynamo/base/bytes.h"
#include "libdynamo/base/hash.h"
#include "libdynamo/base/numbers.h"
#include "libdynamo/client/channel/clock.h"
#include "libdynamo/client/listing_cursor.h"
#include "libdynamo/client/listing_quorum.h"
#include "libdynamo/client/parts.h"
#include "libdynamo/text/prefix_end.h"
#include "libdynamo/text/reserved_keys.h"
#include "libdynamo/version/siblings.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {

/// What the owners have answered.
struct Listed {
    ListingQuorum quorum;
    std::vector<wire::KeysReply> pages = {};
    bool is_range = false;     ///< of all partitions
    bool is_partial = false;   ///< too few for a partition
    bool is_building = false;  ///< a node has no index yet
    Error last = {};           ///< of a node that gave no page
};

namespace {

constexpr unsigned most_keys = 1000;
/// A cursor of a sorted listing is this, and the next key in hexadecimal digits.
constexpr std::string_view key_cursor = "key:";
constexpr Duration while_index_is_built = std::chrono::milliseconds(50);

/// The owners' answers about one row: the first one, and how many were equal to it.
struct Row {
    wire::KeyRow* said = nullptr;
    unsigned agree = 0;
};

BytesView sort_key(const wire::KeyRow& said, bool sorted) {
    return BytesView(said.row).substr(sorted ? position_bytes : 0);
}

/// Merges the owners' pages. From the earliest `next` on, some owners have not listed their rows
/// yet, so these rows are left to the next page.
std::vector<Row> joined(std::vector<wire::KeysReply>& pages, const Listing& query, Bytes& next) {
    const bool sorted = query.sorted;
    const auto is_before = [&query](BytesView one, BytesView other) {
        return query.is_reversed ? one > other : one < other;
    };
    for (const auto& page : pages)
        if (!page.next.empty() && (next.empty() || is_before(page.next, next))) next = page.next;
    const auto key_of = [sorted](const Row& row) { return sort_key(*row.said, sorted); };
    std::vector<Row> all;
    for (auto& page : pages)
        for (auto& said : page.rows)
            // A valid daemon sends no row without a key.
            if (said.row.size() > position_bytes &&
                (next.empty() || is_before(sort_key(said, sorted), next)))
                all.push_back({&said, said.digest.empty() ? 0U : 1U});
    std::ranges::stable_sort(all, is_before, key_of);
    std::vector<Row> rows;
    for (const Row& one : all) {
        if (rows.empty() || rows.back().said->row != one.said->row) {
            rows.push_back(one);
        } else if (Row& row = rows.back(); row.said->digest == one.said->digest) {
            row.agree += one.agree;
            if (!one.said->state.empty()) row.said = one.said;
        }
    }
    return rows;
}

std::uint16_t partition_of_row(const Routes& routes, BytesView row) {
    return routes.partition_of({big_endian(row.substr(0, position_bytes))});
}

}  // namespace

Result<void> Client::Parts::learn_ring() {
    const auto reply = reply_as<wire::RingReply>(ask_for_ring());
    if (!reply) return std::unexpected(reply.error());
    auto state = wire::decode_ring(reply->state);
    if (!state) return std::unexpected(state.error());
    ring = std::move(*state);
    ring_routes = Routes(*ring, wire::digest_of(ring->head()));
    return {};
}

Result<KeyPage> Client::keys(const KeyQuery& query) { return parts()->keys({query}); }

Result<KeyPage> Client::keys_reversed(const KeyQuery& query) {
    Listing listing{query, true};
    listing.sorted = true;
    return parts()->keys(listing);
}

Result<KeyPage> Client::Parts::keys(const Listing& asked) {
    const auto kept = shared_from_this();
    Listing query = asked;
    query.cursor.resize(std::min(query.cursor.find('.'), query.cursor.size()));
    const bool is_new = !ring || (query.cursor.empty() && query.tree_level == 0);
    auto page = list(query, is_new);
    // Owners refuse a partition that they have handed over since.
    if (!page && page.error().code == Code::quorum_not_met &&
        (!is_new || !ring_routes.moving().empty()))
        page = list(query, true);
    if (page) {
        const std::string tag = cursor_tag(query, ring->cluster);
        if (asked.cursor != query.cursor && asked.cursor != query.cursor + tag)
            return fail(Code::bad_request,
                        "'" + asked.cursor +
                            "' is not a cursor of this listing; give it the "
                            "cluster, prefix, partition and order of the first page");
        if (!page->cursor.empty()) page->cursor += tag;
    }
    // Decided here, so that one owner that knows of the loss is not outvoted by the others.
    if (!page || !page->lost || query.allow_lost) return page;
    const std::string which =
        query.sorted
            ? "a partition"
            : "partition " + std::to_string(place_of(query, ring_routes.partitions())->partition);
    return fail(Code::lost, "keys may be missing: " + which +
                                " has lost data on too many nodes; see dyn-repair lost");
}

Result<KeyPage> Client::Parts::list(const Listing& query, bool learns_ring) {
    if (learns_ring)
        if (const auto learned = learn_ring(); !learned) return std::unexpected(learned.error());
    if (query.sorted) return list_sorted(query);
    const auto place = place_of(query, ring_routes.partitions());
    if (!place) return std::unexpected(place.error());
    lists_by_index = lists_by_index || query.cursor.empty();
    if (lists_by_index && !query.prefix.empty() && !query.partition && query.node.empty()) {
        if (auto page = list_by_index(query, *place)) return std::move(*page);
        lists_by_index = false;
    }
    return list_partition(query, *place);
}

/// What is not plainly whole is left to the partitions: they can say where it is not.
std::optional<Result<KeyPage>> Client::Parts::list_by_index(const Listing& query,
                                                            const ListingPlace& place) {
    Bytes first;
    append_big_endian(first, place.partition * (UINT64_MAX / ring_routes.partitions() + 1));
    Listed listed = ask_range(query, std::max(first, place.row), query.to);
    if (listed.is_partial || std::ranges::any_of(listed.pages, &wire::KeysReply::lost))
        return std::nullopt;
    Bytes next;
    auto page = to_page(query, listed, next);
    if (page && page->lost) return std::nullopt;
    if (page && !next.empty()) page->cursor = to_text({partition_of_row(ring_routes, next), next});
    return page;
}

Result<KeyPage> Client::Parts::list_sorted(const Listing& query) {
    if (query.partition || !query.node.empty())
        return fail(Code::bad_request, "a sorted listing is of all partitions and nodes");
    Bytes first;
    if (!query.cursor.empty() && (!query.cursor.starts_with(key_cursor) ||
                                  !from_hex(query.cursor.substr(key_cursor.size()), first)))
        return fail(Code::bad_request, "'" + query.cursor + "' is not a cursor of this listing");
    if (first > std::max(query.prefix, query.from) && !first.starts_with(query.prefix))
        return fail(Code::bad_request, "'" + query.cursor + "' is a cursor of another prefix");
    Listed listed = query.is_reversed
                        ? ask_range(query, query.from,
                                    first.empty() ? query.to : lower_end(first + '\0', query.to))
                        : ask_range(query, std::max(first, query.from), query.to);
    if (listed.is_partial && listed.is_building) {
        // An empty page lets the caller stop.
        const Instant until = steady_now() + while_index_is_built;
        while (steady_now() < until) poll(until - steady_now());
        return KeyPage{.cursor = std::string(key_cursor) + to_hex(first)};
    }
    if (const auto met = listed.quorum.check(listed.last); !met)
        return std::unexpected(met.error());
    Bytes next;
    auto page = to_page(query, listed, next);
    if (page && !next.empty()) page->cursor = std::string(key_cursor) + to_hex(next);
    return page;
}

Listed Client::Parts::ask_range(const Listing& query, const Bytes& first, const Bytes& end) {
    Listed listed{.quorum = ListingQuorum(ring_routes, query), .is_range = true};
    const std::vector<std::string>& all = listed.quorum.addresses();
    // In a large cluster each node has only a share of the page.
    const std::size_t limit = std::clamp(query.limit, 1U, most_keys);
    const std::size_t share =
        limit * ring_routes.replication().copies / std::max<std::size_t>(all.size(), 1) + 8;
    const wire::RangeRequest range{query.prefix, query.sorted, first, end,
                                   static_cast<std::uint32_t>(std::min(limit, share))};
    const auto request =
        query.is_reversed ? wire::ClientRequest(wire::ReverseRangeRequest{range}) : range;
    Error& last = listed.last;
    last = {Code::busy, "copies are being rebuilt; try again, or see dyn-repair status"};
    for (auto& completion : ask_enough(all, request, listed.quorum.enough(silent))) {
        const std::string address = completion.address;
        auto reply =
            query.is_reversed
                ? Result<wire::RangeReply>(reply_as<wire::ReverseRangeReply>(std::move(completion)))
                : reply_as<wire::RangeReply>(std::move(completion));
        if (!reply) {
            last = reply.error();
            if (last.code == Code::unknown_op)
                last.message =
                    address + " runs an older release; upgrade it, or sort the plain listing";
            continue;
        }
        listed.is_building = listed.is_building || reply->building;
        if (reply->partitions.empty())
            last.message = address + " has no index of keys, or no complete copy; see its log";
        listed.quorum.count(address, std::move(reply->partitions));
        listed.pages.push_back(std::move(*reply));
    }
    listed.is_partial = listed.quorum.is_partial();
    return listed;
}

Result<KeyPage> Client::Parts::list_partition(const Listing& query, const ListingPlace& place) {
    const auto partition = static_cast<std::uint16_t>(place.partition);
    wire::KeysRequest request{.partition = partition,
                              .first = place.row,
                              .prefix = query.prefix,
                              .limit = std::clamp(query.limit, 1u, most_keys),
                              .level = static_cast<std::uint8_t>(query.tree_level),
                              .node = query.tree_node,
                              .allow_lost = true};
    if (query.states && ring_routes.stable(partition))
        for (const NodeId& owner : ring_routes.owners(partition))
            if (const Member* const member = ring_routes.find(owner);
                request.states_from.empty() && member && !silent.contains(member->client_address))
                request.states_from = owner.bytes();
    Listed listed{ListingQuorum(ring_routes, query, partition)};
    ListingQuorum& quorum = listed.quorum;
    for (auto& completion : ask_enough(quorum.addresses(), request, quorum.enough(silent))) {
        // The caller may have spelt the node's address in another way.
        const std::string address = query.node.empty() ? completion.address : query.node;
        if (auto page = reply_as<wire::KeysReply>(std::move(completion))) {
            quorum.count(address, {partition});
            listed.pages.push_back(std::move(*page));
        } else {
            listed.last = page.error();
        }
    }
    listed.is_partial = quorum.is_partial();
    if (const auto met = quorum.check(listed.last); !met) {
        if (met.error().code == Code::quorum_not_met) ring.reset();  // it may have the wrong owners
        return std::unexpected(met.error());
    }
    Bytes next;
    auto page = to_page(query, listed, next);
    if (!page) return page;
    for (KeyInfo& info : page->keys) info.partition = partition;
    if (!next.empty())
        page->cursor = to_text({partition, next});
    else if (!query.partition && partition + 1 < ring_routes.partitions())
        page->cursor = to_text({partition + 1U, {}});
    return page;
}

Result<KeyPage> Client::Parts::to_page(const Listing& query, Listed& listed, Bytes& next) {
    KeyPage page;
    page.lost = std::ranges::any_of(listed.pages, &wire::KeysReply::lost);
    page.partial = listed.is_partial;
    std::vector<Row> rows = joined(listed.pages, query, next);
    if (const unsigned limit = std::clamp(query.limit, 1U, most_keys);
        listed.is_range && rows.size() > limit) {
        next = sort_key(*rows[limit].said, query.sorted);
        rows.resize(limit);
    }
    const unsigned r = query.r != 0 ? query.r : ring_routes.replication().read_quorum;
    std::vector<KeyInfo>& keys = page.keys;
    keys.reserve(rows.size());
    std::vector<std::size_t> doubtful;
    for (const auto& [said, agree] : rows) {
        if (is_reserved_key(sort_key(*said, true), query.prefix)) continue;
        const std::uint16_t partition = partition_of_row(ring_routes, said->row);
        KeyInfo& info = keys.emplace_back(said->row.substr(position_bytes), said->values,
                                          said->tombstone, partition, std::string(), said->bytes);
        if (agree < (listed.is_range ? listed.quorum.answers(partition) : listed.pages.size())) {
            doubtful.push_back(keys.size() - 1);
            continue;
        }
        info.digest = to_hex(said->digest);
        if (agree >= r) info.state.octets = std::move(said->state);
    }
    if (query.node.empty())
        if (const auto settled = settle(keys, doubtful, query.r, page.lost); !settled)
            return std::unexpected(settled.error());
    // Keys that no owner holds any more: they were removed during the listing.
    std::erase_if(keys, [](const KeyInfo& info) { return info.key.empty(); });
    return page;
}

Result<void> Client::Parts::settle(std::vector<KeyInfo>& keys,
                                   const std::vector<std::size_t>& doubtful, unsigned r,
                                   bool& lost) {
    std::optional<Error> failed;
    std::size_t left = doubtful.size();
    for (const std::size_t at : doubtful)
        submit(wire::GetRequest{keys[at].key, r}, [&, at](Completion completion) {
            --left;
            auto reply = reply_as<wire::GetReply>(std::move(completion));
            if (!reply && reply.error().code == Code::lost) {
                lost = true;
                return keys[at].key.clear();
            }
            if (!reply) {
                failed = reply.error();
                return;
            }
            Got got;
            for (auto& version : reply->versions)
                got.versions.push_back(to_version(std::move(version), ring_routes));
            keys[at].values = static_cast<unsigned>(got.values().size());
            keys[at].tombstone = std::ranges::any_of(got.versions, &Version::tombstone);
            keys[at].bytes = 0;
            for (const Version& version : got.versions) keys[at].bytes += version.value.size();
            if (got.versions.empty()) keys[at].key.clear();
        });
    while (left > 0) poll(std::chrono::hours(1));
    if (failed) return std::unexpected(*failed);
    return {};
}

}  // namespace dynamo
