#include "libdynamo/archive/dump_parts.h"

#include <utility>
#include <vector>

#include "libdynamo/base/hash.h"
#include "libdynamo/base/numbers.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

constexpr std::int64_t every_partition = -1;
constexpr std::size_t length_bytes = 4;

struct RuleBody {
    Bytes prefix;
    std::uint64_t ttl_ms = 0;
    bool last_write_wins = false;
    std::uint8_t consistency = 0;
    static constexpr auto fields(auto&& use) {
        return use(wire::bin("prefix", &RuleBody::prefix), wire::field("ttl_ms", &RuleBody::ttl_ms),
                   wire::field("last_write_wins", &RuleBody::last_write_wins),
                   wire::field("consistency", &RuleBody::consistency));
    }
};

struct WitnessBody {
    Bytes key;
    Bytes state;
    static constexpr auto fields(auto&& use) {
        return use(wire::bin("key", &WitnessBody::key), wire::bin("state", &WitnessBody::state));
    }
};

struct HeadBody {
    std::string cluster;
    Bytes cluster_id;
    std::int64_t wall_ms = 0;
    std::uint32_t partitions = 0;
    std::int64_t partition = every_partition;
    Bytes prefix;
    std::uint32_t copies = 0;
    std::uint32_t read_quorum = 0;
    std::uint32_t write_quorum = 0;
    bool last_write_wins = false;
    std::vector<RuleBody> rules;
    std::int64_t since_ms = 0;
    Bytes since_root;
    std::vector<WitnessBody> witnesses;
    bool full = false;
    Bytes writers;
    bool salvage = false;
    bool limited = false;
    std::vector<Bytes> prefixes;
    std::vector<std::uint32_t> only_partitions;
    bool limited_client = false;
    Bytes since_content_root;
    std::uint64_t tokens_ahead_ms = 0;
    static constexpr auto fields(auto&& use) {
        return use(
            wire::str("cluster", &HeadBody::cluster),
            wire::bin("cluster_id", &HeadBody::cluster_id),
            wire::field("wall_ms", &HeadBody::wall_ms),
            wire::field("partitions", &HeadBody::partitions),
            wire::field("partition", &HeadBody::partition), wire::bin("prefix", &HeadBody::prefix),
            wire::field("copies", &HeadBody::copies),
            wire::field("read_quorum", &HeadBody::read_quorum),
            wire::field("write_quorum", &HeadBody::write_quorum),
            wire::field("last_write_wins", &HeadBody::last_write_wins),
            wire::field("rules", &HeadBody::rules), wire::field("since_ms", &HeadBody::since_ms),
            wire::bin("since_root", &HeadBody::since_root),
            wire::field("witnesses", &HeadBody::witnesses), wire::field("full", &HeadBody::full),
            wire::bin("writers", &HeadBody::writers), wire::field("salvage", &HeadBody::salvage),
            wire::field("limited", &HeadBody::limited), wire::bin("prefixes", &HeadBody::prefixes),
            wire::field("only_partitions", &HeadBody::only_partitions),
            wire::field("limited_client", &HeadBody::limited_client),
            wire::bin("since_content_root", &HeadBody::since_content_root),
            wire::field("tokens_ahead_ms", &HeadBody::tokens_ahead_ms));
    }
};

}  // namespace

Result<Object> object_in(const KeyState& state) {
    return state.empty() ? Object{} : wire::decode_object(state.octets);
}

Bytes encode_writers(const std::set<std::string>& writers) {
    Bytes bytes;
    for (const std::string& writer : writers)
        if (Bytes id; from_hex(writer, id) && id.size() == sizeof(NodeId)) bytes += id;
    return bytes;
}

std::set<std::string> decode_writers(BytesView bytes) {
    std::set<std::string> writers;
    for (; bytes.size() >= sizeof(NodeId); bytes.remove_prefix(sizeof(NodeId)))
        writers.insert(to_hex(bytes.substr(0, sizeof(NodeId))));
    return writers;
}

DumpOrigin decode_origin(BytesView body) {
    const auto read = wire::decode_message<HeadBody>(body, wire::Style::map).value_or(HeadBody{});
    return {decode_writers(read.writers), read.salvage, read.limited};
}

DumpSelection decode_selection(BytesView body) {
    auto read = wire::decode_message<HeadBody>(body, wire::Style::map).value_or(HeadBody{});
    const bool is_limited = read.prefixes.empty() ? read.limited : read.limited_client;
    return {std::move(read.prefixes),
            {read.only_partitions.begin(), read.only_partitions.end()},
            is_limited};
}

std::string decode_since_content_root(BytesView body) {
    const auto read = wire::decode_message<HeadBody>(body, wire::Style::map);
    return read ? to_hex(read->since_content_root) : "";
}

std::uint64_t decode_tokens_ahead_ms(BytesView body) {
    const auto read = wire::decode_message<HeadBody>(body, wire::Style::map);
    return read ? read->tokens_ahead_ms : 0;
}

Bytes encode_head(const DumpHead& head, const DumpOrigin& origin, const DumpSelection& selection,
                  std::string_view since_content_root, std::uint64_t tokens_ahead_ms) {
    HeadBody body;
    body.tokens_ahead_ms = tokens_ahead_ms;
    body.prefixes = selection.prefixes;
    body.only_partitions.assign(selection.partitions.begin(), selection.partitions.end());
    body.limited_client = selection.is_of_limited_client;
    body.writers = encode_writers(origin.writers);
    body.salvage = origin.is_salvage;
    body.limited = origin.is_limited || !selection.prefixes.empty();
    body.cluster = head.cluster;
    (void)from_hex(head.cluster_id, body.cluster_id);
    body.wall_ms = head.wall_ms;
    body.partitions = head.partitions;
    if (head.partition) body.partition = *head.partition;
    body.prefix = head.prefix;
    if (head.settings) {
        body.copies = head.settings->quorums.copies;
        body.read_quorum = head.settings->quorums.read_quorum;
        body.write_quorum = head.settings->quorums.write_quorum;
        body.last_write_wins = head.settings->last_write_wins;
        for (const PrefixRule& rule : head.settings->rules)
            body.rules.push_back({rule.prefix, rule.ttl_ms, rule.last_write_wins,
                                  std::to_underlying(rule.consistency)});
    }
    if (head.since) {
        body.since_ms = head.since->wall_ms;
        (void)from_hex(head.since->root, body.since_root);
        (void)from_hex(since_content_root, body.since_content_root);
        for (const DumpRecord& witness : head.since->witnesses)
            body.witnesses.push_back({witness.key, witness.state.octets});
        body.full = head.since->is_full;
    }
    return wire::encode_message(body, wire::Style::map);
}

Result<DumpHead> decode_head(BytesView body) {
    auto read = wire::decode_message<HeadBody>(body, wire::Style::map);
    if (!read) return std::unexpected(read.error());
    DumpHead head{read->cluster, to_hex(read->cluster_id),
                  read->wall_ms, read->partitions,
                  std::nullopt,  read->prefix};
    if (read->partition >= 0) head.partition = static_cast<unsigned>(read->partition);
    if (read->copies > 0) {
        head.settings = {
            {read->copies, read->read_quorum, read->write_quorum}, read->last_write_wins, {}};
        for (RuleBody& rule : read->rules)
            head.settings->rules.push_back({std::move(rule.prefix), rule.ttl_ms,
                                            rule.last_write_wins,
                                            PrefixRule::Consistency{rule.consistency}});
    }
    if (!read->since_root.empty()) {
        head.since = {read->since_ms, to_hex(read->since_root), {}, read->full};
        for (WitnessBody& witness : read->witnesses)
            head.since->witnesses.push_back(
                {0, std::move(witness.key), {std::move(witness.state)}});
    }
    return head;
}

/// A source without versions has those of the state.
Bytes encode_successor(const Object& state, const Object& source) {
    const Bytes encoded = wire::encode(state);
    Bytes body;
    append_big_endian(body, encoded.size(), length_bytes);
    body += encoded;
    if (!source.empty())
        body += wire::encode(source.siblings == state.siblings ? Object{source.clock, {}} : source);
    return body;
}

Result<DumpRecord> decode_record(const Frame& frame, std::uint64_t number) {
    if (frame.key.empty()) return fail(Code::corrupt, "its key is empty");
    const bool is_successor = static_cast<DumpPart>(frame.kind) == DumpPart::successor;
    BytesView state = frame.body;
    BytesView source;
    if (is_successor) {
        const std::size_t length = big_endian(state.substr(0, length_bytes));
        if (length + length_bytes > state.size())
            return fail(Code::corrupt, "its length is invalid");
        source = state.substr(length_bytes + length);
        state = state.substr(length_bytes, length);
    }
    auto object = wire::decode_object(state);
    if (!object) return fail(Code::corrupt, object.error().message);
    DumpRecord record{number, std::string(frame.key), {std::string(state)}};
    if (is_successor) record.source.emplace();
    if (source.empty()) return record;
    auto read = wire::decode_object(source);
    if (!read) return fail(Code::corrupt, read.error().message);
    if (read->siblings.empty()) read->siblings = std::move(object->siblings);
    record.source = {wire::encode(*read)};
    return record;
}

Bytes row_of_key(BytesView key) { return position_of(key).prefix().append(key); }

void IndexLeaf::append_to(Bytes& index) const {
    append_big_endian(index, place, length_bytes);
    for (const std::uint64_t field : {offset, number, sum.high, sum.low})
        append_big_endian(index, field);
}

IndexLeaf IndexLeaf::at(BytesView index, std::size_t entry) {
    const BytesView leaf = index.substr(entry * bytes, bytes);
    const auto field = [&](std::size_t at) { return big_endian_at(leaf, length_bytes + at * 8); };
    return {static_cast<std::uint32_t>(big_endian(leaf.substr(0, length_bytes))),
            field(0),
            field(1),
            {field(2), field(3)}};
}

void add_leaf(Bytes& index, const IndexLeaf& leaf) {
    const std::size_t entries = index.size() / IndexLeaf::bytes;
    IndexLeaf last = entries == 0 ? IndexLeaf{} : IndexLeaf::at(index, entries - 1);
    if (entries == 0 || last.place != leaf.place) return leaf.append_to(index);
    last.sum += leaf.sum;
    index.resize(index.size() - IndexLeaf::bytes);
    last.append_to(index);
}

}  // namespace dynamo
