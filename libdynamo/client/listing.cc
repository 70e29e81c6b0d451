// Client::keys: merges the listings of several owners into one page.
#include <algorithm>
#include <charconv>
#include <map>
#include <set>

#include "libdynamo/base/bytes.h"
#include "libdynamo/base/hash.h"
#include "libdynamo/client/parts.h"
#include "libdynamo/ring/transition.h"
#include "libdynamo/version/siblings.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

constexpr unsigned most_keys = 1000;

/// The start of a page: "PARTITION:ROW", with the row in hexadecimal digits.
struct Place {
    unsigned partition = 0;
    Bytes row;
};

std::string to_text(const Place& place) {
    return std::to_string(place.partition) + ":" + to_hex(place.row);
}

Result<Place> place_of(const KeyQuery& query, unsigned partitions) {
    Place place{query.partition.value_or(0), {}};
    if (!query.cursor.empty()) {
        const char* end = query.cursor.data() + query.cursor.size();
        const auto number = std::from_chars(query.cursor.data(), end, place.partition);
        const std::string_view rest(number.ptr, static_cast<std::size_t>(end - number.ptr));
        const bool whole = number.ec == std::errc{} && rest.starts_with(':') &&
                           from_hex(rest.substr(1), place.row);
        if (!whole || (query.partition && place.partition != *query.partition))
            return fail(Code::bad_request,
                        "'" + query.cursor + "' is not a cursor of this listing");
    }
    if (place.partition >= partitions)
        return fail(Code::bad_request, "there is no partition " + std::to_string(place.partition) +
                                           "; the ring has " + std::to_string(partitions));
    return place;
}

/// The owners' answers about one row: the first one, and how many were equal to it.
struct Row {
    wire::KeyRow said;
    std::size_t agree = 0;
};

/// Merges the owners' pages. From the smallest `next` on, some owners have not listed their rows
/// yet, so these rows are left to the next page.
std::map<Bytes, Row> joined(const std::vector<wire::KeysReply>& pages, Bytes& next) {
    for (const auto& page : pages)
        if (!page.next.empty() && (next.empty() || page.next < next)) next = page.next;
    std::map<Bytes, Row> rows;
    for (const auto& page : pages)
        for (const auto& said : page.rows) {
            if (!next.empty() && said.row >= next) break;
            if (said.row.size() <= position_bytes)
                continue;  // not a valid daemon: the row has no key
            Row& row = rows.try_emplace(said.row, Row{said, 0}).first->second;
            if (row.said.digest == said.digest && !said.digest.empty()) ++row.agree;
        }
    return rows;
}

KeyInfo info_of(const wire::KeyRow& said, unsigned partition) {
    return {
        said.row.substr(position_bytes), said.values, said.tombstone, partition, {}, said.bytes};
}

/// The owners of one live list, and how many of them have all that W of them stored.
struct Listers {
    std::vector<std::string> addresses;
    std::size_t needed = 0;
};

std::vector<Listers> listers_of(const Routes& routes, std::uint16_t partition) {
    std::vector<Listers> all;
    for (const OwnerList& list : routes.all_lists(partition)) {
        Listers& listers = all.emplace_back();
        for (const NodeId& owner : list.owners)
            if (const Member* const member = routes.find(owner); member && !routes.is_lost(owner))
                listers.addresses.push_back(member->client_address);
        listers.needed =
            std::min(listers.addresses.size(),
                     owners_that_meet(list.replication.write_quorum, list.owners.size()));
    }
    return all;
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

Result<KeyPage> Client::keys(const KeyQuery& query) {
    const auto kept = this->parts();
    Parts& parts = *kept;
    const bool is_new = !parts.ring || (query.cursor.empty() && query.tree_level == 0);
    auto page = parts.list(query, is_new);
    // Owners refuse a partition that they have handed over since.
    if (!page && page.error().code == Code::quorum_not_met &&
        (!is_new || !parts.ring_routes.moving().empty()))
        page = parts.list(query, true);
    // Decided here, so that one owner that knows of the loss is not outvoted by the others.
    if (page && page->lost && !query.allow_lost)
        return fail(Code::lost,
                    "keys may be missing: partition " +
                        std::to_string(place_of(query, parts.ring_routes.partitions())->partition) +
                        " has lost data on too many nodes; see dyn-repair lost");
    return page;
}

Result<KeyPage> Client::Parts::list(const KeyQuery& query, bool learns_ring) {
    if (learns_ring)
        if (const auto learned = learn_ring(); !learned) return std::unexpected(learned.error());
    const auto place = place_of(query, ring_routes.partitions());
    if (!place) return std::unexpected(place.error());
    const auto partition = static_cast<std::uint16_t>(place->partition);
    const auto lists = query.node.empty() ? listers_of(ring_routes, partition)
                                          : std::vector<Listers>{{{query.node}, 1}};
    std::vector<std::string> addresses;
    for (const Listers& listers : lists)
        for (const std::string& address : listers.addresses)
            if (std::ranges::find(addresses, address) == addresses.end())
                addresses.push_back(address);
    std::size_t spare = addresses.size();
    for (const Listers& listers : lists)
        spare = std::min(spare, listers.addresses.size() - listers.needed);
    std::size_t enough = addresses.size() - spare;
    if (query.r > 0) {
        const auto heard = std::ranges::count_if(
            addresses, [this](const std::string& address) { return !silent.contains(address); });
        enough = std::min(enough, std::max<std::size_t>(query.r, static_cast<std::size_t>(heard)));
    }
    const wire::KeysRequest request{.partition = partition,
                                    .first = place->row,
                                    .prefix = query.prefix,
                                    .limit = std::clamp(query.limit, 1u, most_keys),
                                    .level = static_cast<std::uint8_t>(query.tree_level),
                                    .node = query.tree_node,
                                    .allow_lost = true};
    std::vector<wire::KeysReply> pages;
    std::set<std::string> answered;
    Error last;
    for (auto& completion : ask_enough(addresses, request, enough)) {
        const std::string address = completion.address;
        auto page = reply_as<wire::KeysReply>(std::move(completion));
        if (page) {
            pages.push_back(std::move(*page));
            answered.insert(address);
            continue;
        }
        last = page.error();
        if (last.code == Code::timed_out || last.code == Code::unreachable) silent.insert(address);
    }
    bool is_partial = false;
    for (const Listers& listers : lists) {
        const auto count = !query.node.empty()
                               ? pages.size()
                               : static_cast<std::size_t>(std::ranges::count_if(
                                     listers.addresses, [&](const std::string& address) {
                                         return answered.contains(address);
                                     }));
        if (count >= listers.needed) continue;
        is_partial = true;
        if (query.r > 0 && pages.size() >= query.r) continue;
        if (last.code == Code::not_permitted) return std::unexpected(last);
        ring.reset();  // it may be outdated and have the wrong owners
        return fail(Code::quorum_not_met,
                    "partition " + std::to_string(partition) + ": " + std::to_string(count) +
                        " of its " + std::to_string(listers.addresses.size()) +
                        " owners answered, a listing needs " +
                        std::to_string(query.r > 0 ? std::min<std::size_t>(query.r, listers.needed)
                                                   : listers.needed) +
                        "; " + last.message);
    }
    auto page = to_page(query, partition, pages);
    if (page) page->partial = is_partial;
    return page;
}

Result<KeyPage> Client::Parts::to_page(const KeyQuery& query, unsigned partition,
                                       const std::vector<wire::KeysReply>& pages) {
    KeyPage page;
    page.lost = std::ranges::any_of(pages, &wire::KeysReply::lost);
    Bytes next;
    std::vector<KeyInfo> keys;
    std::vector<std::size_t> doubtful;
    for (const auto& [row, what] : joined(pages, next)) {
        keys.push_back(info_of(what.said, partition));
        if (what.agree < pages.size())
            doubtful.push_back(keys.size() - 1);
        else
            keys.back().digest = to_hex(what.said.digest);
    }
    if (query.node.empty())
        if (const auto settled = settle(keys, doubtful, query.r, page.lost); !settled)
            return std::unexpected(settled.error());
    // Keys that no owner holds any more: they were removed during the listing.
    std::erase_if(keys, [](const KeyInfo& info) { return info.key.empty(); });
    page.keys = std::move(keys);
    const bool more = !query.partition && partition + 1 < ring_routes.partitions();
    if (!next.empty())
        page.cursor = to_text({partition, next});
    else if (more)
        page.cursor = to_text({partition + 1, {}});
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
