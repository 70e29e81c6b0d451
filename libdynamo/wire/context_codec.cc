// Contexts (state_codec.h).
//
// Released clients read tokens too, to route a write and to compare what was seen. So a tag has a
// form that they accept: a clock entry of a node that does not exist. A released daemon stores this
// entry with the object, where it does no harm: all tags of one secret are one interval there.
// Clocks from such objects lose it here. The calls are such an entry too.
#include <algorithm>
#include <array>
#include <bit>

#include "libdynamo/base/numbers.h"
#include "libdynamo/wire/context_cluster.h"
#include "libdynamo/wire/state_codec.h"
#include "libdynamo/wire/state_parts.h"

namespace dynamo::wire {
namespace {

constexpr char context_version = 1;
constexpr std::size_t checksum_bytes = 8;

/// The node of the entries that are tags. It is the highest id, so they are a clock's last entries.
constexpr NodeId tag_node = [] {
    NodeId id;
    id.octets.fill(0xff);
    return id;
}();

constexpr NodeId calls_node = [] {
    NodeId id;
    id.octets.fill(0xfc);
    return id;
}();
/// A coordinator needs them only if it has missed a write, and tokens go into headers and shells.
constexpr std::size_t max_context_calls = 4;
/// A call is one counter: its beginning since forgotten_ms, then its number.
constexpr unsigned call_shift = 8 * CallId::number_bytes;
constexpr WallMs max_call_span_ms = WallMs{1} << (62 - call_shift);

bool is_tag(const Clock::Entry& entry) { return entry.actor.node == tag_node; }

bool is_call(const Clock::Entry& entry) { return entry.actor.node == calls_node; }

bool is_no_write(const Clock::Entry& entry) { return is_tag(entry) || is_call(entry); }

/// `spare`: entries that will be added.
Clock only_writes(const Clock& clock, std::size_t spare = 0) {
    Clock rest;
    rest.reserve(clock.entries().size() + spare);
    for (const Clock::Entry& entry : clock.entries())
        if (!is_no_write(entry)) rest.append(entry.actor, entry.interval);
    return rest;
}

void add_calls(Clock& clock, const RecentCalls& calls) {
    const std::size_t first = calls.size() - std::min(calls.size(), max_context_calls);
    WallMs forgotten_ms = std::max(calls.forgotten_ms(), calls.last_ms() - max_call_span_ms);
    if (first > 0) forgotten_ms = std::max(forgotten_ms, calls[first - 1].began_ms);
    const Actor actor{calls_node, static_cast<std::uint64_t>(forgotten_ms)};
    clock.add({actor, 1});
    for (std::size_t at = first; at < calls.size(); ++at)
        if (const CallId call = calls[at]; call.began_ms > forgotten_ms)
            clock.add(
                {actor, static_cast<std::uint64_t>(call.began_ms - forgotten_ms) << call_shift |
                            call.number});
}

void read_call(const Clock::Entry& entry, RecentCalls& calls) {
    constexpr auto max_forgotten_ms = static_cast<std::uint64_t>(CallId::max_ms);
    const auto forgotten_ms = static_cast<WallMs>(std::min(entry.actor.birth, max_forgotten_ms));
    calls.forget_until(forgotten_ms);
    // The two versions of a resent call have adjacent numbers.
    for (const std::uint64_t counter : {entry.interval.first, entry.interval.last}) {
        const WallMs began_ms = forgotten_ms + static_cast<WallMs>(counter >> call_shift);
        if (began_ms > forgotten_ms && began_ms <= CallId::max_ms)
            calls.add({began_ms, counter & ((std::uint64_t{1} << call_shift) - 1)});
    }
}

/// Position::bytes() would allocate.
void encode_position(Writer& writer, const Position& position) {
    const auto octets = std::bit_cast<std::array<char, sizeof position>>(
        std::array{detail::ordered(position.high, std::endian::big),
                   detail::ordered(position.low, std::endian::big)});
    writer.bin({octets.data(), octets.size()});
}

void encode_seen(Writer& writer, const Context& context) {
    const bool has_calls = context.calls.last_ms() != 0;
    if (!has_calls && context.tags.empty() &&
        std::ranges::none_of(context.seen.entries(), is_no_write))
        return encode_clock(writer, context.seen);
    Clock clock = only_writes(context.seen, 1 + max_context_calls + context.tags.size());
    if (has_calls) add_calls(clock, context.calls);
    for (const ContextTag& tag : context.tags) clock.add({tag_node, tag.secret}, {1, tag.hash});
    encode_clock(writer, clock);
}

void decode_seen(Reader& reader, Context& context) {
    context.seen = decode_clock(reader);
    if (reader.failed() || std::ranges::none_of(context.seen.entries(), is_no_write)) return;
    for (const Clock::Entry& entry : context.seen.entries()) {
        if (is_call(entry)) read_call(entry, context.calls);
        if (!is_tag(entry)) continue;
        if (entry.interval.first != 1) return reader.fail("a tag does not begin with 1");
        context.tags.push_back({entry.actor.birth, entry.interval.last});
    }
    context.seen = only_writes(context.seen);
}

/// Returns the part of a token that its checksum covers, without the version.
Result<BytesView> checked_context(BytesView token) {
    if (token.size() <= 1 + checksum_bytes || token.front() != context_version)
        return fail(Code::bad_context, "not a context token");
    const BytesView checked = token.substr(0, token.size() - checksum_bytes);
    if (big_endian_at(token, checked.size()) != checksum(checked))
        return fail(Code::bad_context, "the context token is damaged");
    return checked.substr(1);
}

}  // namespace

Bytes encode(const Context& context) {
    Bytes out;
    out.reserve(192 + context.seen.size() * 48);
    out += context_version;
    Writer writer(out);
    writer.array(context.fastest.is_none() ? 3 : 4);
    writer.bin(context.cluster.bytes());
    encode_position(writer, context.key);
    encode_seen(writer, context);
    if (!context.fastest.is_none()) writer.bin(context.fastest.bytes());
    append_big_endian(out, checksum(out));
    return out;
}

std::optional<ClusterId> cluster_of_context(BytesView token) {
    const auto encoded = checked_context(token);
    if (!encoded) return std::nullopt;
    Reader reader(*encoded);
    reader.array();
    const auto cluster = id_from<ClusterId>(reader);
    return reader.failed() ? std::nullopt : std::optional(cluster);
}

namespace {

void decode_into(Context& context, Reader& reader) {
    const std::size_t elements = reader.array();
    if (!reader.failed() && elements != 3 && elements != 4) reader.fail("expected 3 or 4 elements");
    context.cluster = id_from<ClusterId>(reader);
    const BytesView position = fixed_bin(reader, 16);
    if (!reader.failed()) context.key = {big_endian_at(position, 0), big_endian_at(position, 8)};
    decode_seen(reader, context);
    if (elements == 4) context.fastest = id_from<NodeId>(reader);
    if (!reader.failed() && elements == 4 && context.fastest.is_none())
        reader.fail("the fastest node is invalid");
}

}  // namespace

Result<Context> decode_context(BytesView token, const ClusterId& cluster, const Position& key) {
    const auto encoded = checked_context(token);
    if (!encoded) return std::unexpected(encoded.error());
    Reader reader;
    Context context;
    (void)reader.read(*encoded, [&] { decode_into(context = Context{}, reader); });
    if (auto finished = finish(reader, "context"); !finished)
        return fail(Code::bad_context, std::move(finished.error().message));
    if (context.cluster != cluster)
        return fail(Code::bad_context, "the context token belongs to another cluster");
    if (context.key != key)
        return fail(Code::bad_context, "the context token belongs to another key");
    return context;
}

}  // namespace dynamo::wire
