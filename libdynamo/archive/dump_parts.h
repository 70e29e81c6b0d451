// The bodies of a dump's parts; dyn-dump(1) has the layout.
//
// Threads: thread-safe
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "dynamo/dump.h"
#include "libdynamo/archive/frames.h"
#include "libdynamo/base/tree_sum.h"
#include "libdynamo/version/siblings.h"
#include "libdynamo/wire/struct_codec.h"

namespace dynamo {

enum class DumpPart : char { head = 'H', record = 'R', successor = 'S', tail = 'T' };

/// Stands for the node of versions that dumps and loads make up.
inline constexpr NodeId dump_node = [] {
    NodeId node;
    node.octets.fill(0xfd);
    return node;
}();

[[nodiscard]] Result<Object> object_in(const KeyState& state);
[[nodiscard]] Bytes encode_writers(const std::set<std::string>& writers);
[[nodiscard]] std::set<std::string> decode_writers(BytesView bytes);

[[nodiscard]] Bytes encode_head(const DumpHead& head, const DumpOrigin& origin,
                                const DumpSelection& selection, std::string_view since_content_root,
                                std::uint64_t tokens_ahead_ms);
[[nodiscard]] std::uint64_t decode_tokens_ahead_ms(BytesView body);
[[nodiscard]] std::string decode_since_content_root(BytesView body);
[[nodiscard]] DumpSelection decode_selection(BytesView body);
[[nodiscard]] DumpOrigin decode_origin(BytesView body);
[[nodiscard]] Result<DumpHead> decode_head(BytesView body);
/// Returns the body of a successor, whose `source` differs from its `state`.
[[nodiscard]] Bytes encode_successor(const Object& state, const Object& source);
/// Reads a record or a successor.
[[nodiscard]] Result<DumpRecord> decode_record(const Frame& frame, std::uint64_t number);

/// Returns the first 64 bits of the position, then the key: records are sorted by it.
[[nodiscard]] Bytes row_of_key(BytesView key);

/// The records whose positions begin with the same bits.
struct IndexLeaf {
    std::uint32_t place = 0;  ///< those bits
    std::uint64_t offset = 0;
    std::uint64_t number = 0;  ///< of the first record
    TreeSum sum;               ///< in an incremental dump, by how much it has changed
    static constexpr std::size_t bytes = 36;
    static constexpr unsigned max_bits = 19;
    void append_to(Bytes& index) const;
    [[nodiscard]] static IndexLeaf at(BytesView index, std::size_t entry);
};
/// Appends the leaf, or adds its sum to the last one if that has the same place.
void add_leaf(Bytes& index, const IndexLeaf& leaf);

struct DumpTailBody {
    std::uint64_t records = 0;
    Bytes root;
    std::uint64_t unread_keys = 0;
    std::uint64_t unread_partitions = 0;
    std::uint32_t index_bits = 0;
    Bytes index;
    Bytes offset;  ///< of this part, in 8 bytes; encoded last, so that it is found from the end
    std::int64_t ended_ms = 0;
    std::int64_t live_keys = -1;  ///< -1: unknown
    bool accepts_falls = false;
    Bytes content_root = {};  ///< only of a full dump that follows another

    [[nodiscard]] DumpEnd end() const {
        return {ended_ms, live_keys < 0 ? std::nullopt : std::optional<std::uint64_t>(live_keys),
                accepts_falls};
    }
    static constexpr auto fields(auto&& use) {
        using Body = DumpTailBody;
        return use(wire::field("records", &Body::records), wire::bin("root", &Body::root),
                   wire::field("unread_keys", &Body::unread_keys),
                   wire::field("unread_partitions", &Body::unread_partitions),
                   wire::field("ended_ms", &Body::ended_ms),
                   wire::field("live_keys", &Body::live_keys),
                   wire::field("accepts_falls", &Body::accepts_falls),
                   wire::bin("content_root", &Body::content_root),
                   wire::field("index_bits", &Body::index_bits), wire::bin("index", &Body::index),
                   wire::bin("offset", &Body::offset));
    }
};

}  // namespace dynamo
