#include "libdynamo/client/listing_cursor.h"

#include <charconv>

#include "libdynamo/base/hash.h"
#include "libdynamo/base/numbers.h"

namespace dynamo {

std::string to_text(const ListingPlace& place) {
    return std::to_string(place.partition) + ":" + to_hex(place.row);
}

std::string cursor_tag(const Listing& query, const ClusterId& cluster) {
    std::uint64_t kind = query.partition ? 1 : 0;
    if (query.is_reversed) kind = 2;
    Bytes tag;
    append_big_endian(
        tag, checksum(Bytes(cluster.bytes()) + (query.sorted ? "" : query.prefix), kind), 4);
    return "." + to_hex(tag);
}

Result<ListingPlace> place_of(const Listing& query, unsigned partitions) {
    ListingPlace place{query.partition.value_or(0), {}};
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

}  // namespace dynamo
