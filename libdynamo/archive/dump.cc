#include "dynamo/dump.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "libdynamo/archive/dump_parts.h"
#include "libdynamo/archive/frames.h"
#include "libdynamo/base/bytes.h"
#include "libdynamo/base/hash.h"
#include "libdynamo/base/numbers.h"
#include "libdynamo/version/successor.h"
#include "libdynamo/wire/state_codec.h"
#include "libdynamo/wire/struct_codec.h"

namespace dynamo {
namespace {

constexpr std::string_view magic = "DYNDUMP1";
constexpr std::string_view linked_magic = "DYNDUMP2";
/// About as many records as a node has under a leaf of its trees.
constexpr std::uint64_t records_per_leaf = 8;
constexpr std::size_t max_inherited_entries = 64;

std::string part(DumpPart kind, std::uint64_t number, std::string_view key, std::string_view body) {
    return framed(static_cast<char>(kind), number, key, body);
}

/// The actor of the versions that dumps of one cluster make up.
Actor dump_actor(BytesView cluster) { return {dump_node, checksum(cluster) >> 2 | 2}; }

/// Returns it without the clock entries that no version needs. Otherwise a key's records would
/// gather the actors of all restarts, from chain to chain.
Object without_history(Object object) {
    Clock kept;
    for (const Clock::Entry& entry : object.clock.entries())
        if (std::ranges::any_of(object.siblings,
                                [&](const Sibling& one) { return one.dot.actor == entry.actor; }))
            kept.add(entry.actor, entry.interval);
    object.clock = std::move(kept);
    return object;
}

/// A touch leaves the clock as it is.
bool is_touched(const Object& source, const Object& outline) {
    Object merged = outline;
    Object later = source;
    for (Sibling& version : later.siblings) version.value.clear();
    merge(merged, later);
    return std::ranges::any_of(merged.siblings, [&](const Sibling& version) {
        return std::ranges::count(outline.siblings, version) == 0;
    });
}

/// Returns the body of the head at the beginning of `bytes`; empty if it is not there.
BytesView head_body_in(std::string_view bytes) {
    const auto frame = cut_frame(bytes.substr(std::min(magic.size(), bytes.size())), 0);
    return frame && *frame ? (*frame)->body : BytesView();
}

/// Returns the body of the tail at the beginning of `bytes`; an empty one if it is not there.
DumpTailBody tail_body_in(std::string_view bytes) {
    constexpr std::size_t number_bytes = 8;
    if (bytes.size() <= number_bytes) return {};
    const auto frame = cut_frame(bytes, big_endian_at(bytes, 1));
    if (!frame || !*frame) return {};
    return wire::decode_message<DumpTailBody>((*frame)->body, wire::Style::map)
        .value_or(DumpTailBody{});
}

}  // namespace

void DumpRoot::add(std::string_view checksum) {
    bytes_ += checksum;
    bytes_ = sha256_bytes(bytes_);
}

std::string DumpRoot::text() const { return to_hex(bytes_); }

void DumpContentRoot::add(std::string_view bytes) {
    const Frame frame = frame_of(bytes);
    const bool is_successor = static_cast<DumpPart>(frame.kind) == DumpPart::successor;
    const KeyState read =
        is_successor ? decode_record(frame, 0).value_or(DumpRecord{}).as_read() : KeyState{};
    if (is_successor && read.empty()) {
        is_renumbered_ = true;
        return;
    }
    ++records_;
    if (!is_successor && !is_renumbered_) return root_.add(frame.checksum);
    const std::string_view state = is_successor ? std::string_view(read.octets) : frame.body;
    root_.add(checksum_in(part(DumpPart::record, records_, frame.key, state)));
}

// ----------------------------------------------------------------------------------------- writing

std::string DumpWriter::head(const DumpHead& head) { return this->head(head, {}); }

std::string DumpWriter::head(const DumpHead& head, const DumpOrigin& origin) {
    return this->head(head, origin, {.is_of_limited_client = origin.is_limited});
}

std::string DumpWriter::head(const DumpHead& head, const DumpOrigin& origin,
                             const DumpSelection& selection) {
    return this->head(head, origin, selection, {}, 0);
}

std::string DumpWriter::head(const DumpHead& head, const DumpOrigin& origin,
                             const DumpSelection& selection, std::string_view since_content_root,
                             std::uint64_t tokens_ahead_ms) {
    head_ = head;
    (void)from_hex(head.cluster_id, cluster_);
    std::string out =
        std::string(head.since ? linked_magic : magic) +
        part(DumpPart::head, 0, {},
             encode_head(head, origin, selection, since_content_root, tokens_ahead_ms));
    bytes_ = out.size();
    return out;
}

std::string DumpWriter::record(std::string_view key, const KeyState& state) {
    return add(std::to_underlying(DumpPart::record), state.octets, {std::string(key)}, state);
}

Result<std::string> DumpWriter::change(const DumpedKey& before, const KeyState& now,
                                       bool may_be_old) {
    const bool is_new = before.digest != (now.empty() ? "" : to_hex(digest_bytes(now.octets)));
    const auto older = object_in(before.outline);
    const auto source = object_in(now);
    if (!older || !source) return std::unexpected(older ? source.error() : older.error());
    const bool is_old =
        may_be_old && older->clock.covers(source->clock) && !is_touched(*source, *older);
    if ((!is_new || is_old) && (head_.is_incremental() || now.empty())) return "";
    const DumpedKey replaced = head_.is_incremental() ? before : DumpedKey{before.key};
    const bool forgets = !head_.is_incremental() && older->clock.size() > max_inherited_entries;
    const Object state = is_old ? *source
                                : successor(forgets ? without_history(*older) : *older, *source,
                                            is_new, dump_actor(cluster_), head_.wall_ms);
    if (state == *source)
        return add(std::to_underlying(DumpPart::record), now.octets, replaced, now);
    return add(std::to_underlying(DumpPart::successor), encode_successor(state, *source), replaced,
               now);
}

std::string DumpWriter::add(char kind, std::string_view body, const DumpedKey& before,
                            const KeyState& read) {
    std::string out = framed(kind, ++records_, before.key, body);
    root_.add(checksum_in(out));
    const Bytes row = row_of_key(before.key);
    IndexLeaf leaf{static_cast<std::uint32_t>(big_endian_at(row, 0) >> (64 - IndexLeaf::max_bits)),
                   bytes_,
                   records_,
                   {}};
    bytes_ += out.size();
    if (!read.empty()) leaf.sum = tree_sum(ClusterId::from(cluster_), row, read.octets);
    leaf.sum -= {before.high, before.low};
    if (index_ && !index_->empty() &&
        IndexLeaf::at(*index_, index_->size() / IndexLeaf::bytes - 1).place > leaf.place)
        index_.reset();
    if (index_) add_leaf(*index_, leaf);
    return out;
}

std::string DumpWriter::tail(std::uint64_t unread_keys, std::uint64_t unread_partitions) {
    return tail(unread_keys, unread_partitions, {});
}

std::string DumpWriter::tail(std::uint64_t unread_keys, std::uint64_t unread_partitions,
                             const DumpEnd& end) {
    return tail(unread_keys, unread_partitions, end, {});
}

std::string DumpWriter::tail(std::uint64_t unread_keys, std::uint64_t unread_partitions,
                             const DumpEnd& end, std::string_view content_root) {
    DumpTailBody body{records_, {}, unread_keys, unread_partitions, IndexLeaf::max_bits, {}, {}};
    body.ended_ms = end.wall_ms;
    body.live_keys = end.live_keys ? static_cast<std::int64_t>(*end.live_keys) : -1;
    body.accepts_falls = end.accepts_falls;
    (void)from_hex(root_.text(), body.root);
    (void)from_hex(content_root, body.content_root);
    // The leaves of an incremental dump have to fit under those of any full one.
    if (!head_.is_incremental()) {
        const std::uint64_t leaves =
            std::max<std::uint64_t>({records_ / records_per_leaf, head_.partitions, 1});
        body.index_bits =
            std::min(body.index_bits, static_cast<std::uint32_t>(std::bit_width(leaves)) - 1);
    }
    if (index_) append_big_endian(body.offset, bytes_);
    for (std::size_t at = 0; index_ && at < index_->size() / IndexLeaf::bytes; ++at) {
        IndexLeaf leaf = IndexLeaf::at(*index_, at);
        leaf.place >>= IndexLeaf::max_bits - body.index_bits;
        add_leaf(body.index, leaf);
    }
    return part(DumpPart::tail, records_ + 1, {}, wire::encode_message(body, wire::Style::map));
}

// ----------------------------------------------------------------------------------------- reading

DumpOrigin dump_origin(std::string_view bytes) { return decode_origin(head_body_in(bytes)); }

DumpSelection dump_selection(std::string_view bytes) {
    return decode_selection(head_body_in(bytes));
}

std::string dump_since_content_root(std::string_view bytes) {
    return decode_since_content_root(head_body_in(bytes));
}

std::uint64_t dump_tokens_ahead_ms(std::string_view bytes) {
    return decode_tokens_ahead_ms(head_body_in(bytes));
}

DumpEnd dump_end(std::string_view bytes) { return tail_body_in(bytes).end(); }

std::string dump_content_root(std::string_view bytes) {
    return to_hex(tail_body_in(bytes).content_root);
}

bool is_live_state(const KeyState& state) {
    const auto object = object_in(state);
    return object && !std::ranges::all_of(object->siblings, &Sibling::tombstone);
}

std::unexpected<Error> DumpReader::damaged(const std::string& why) const {
    const std::string where =
        stage_ == Stage::head ? "the head" : "record " + std::to_string(records_ + 1);
    return fail(Code::corrupt, where + " of the dump is damaged: " + why);
}

Result<DumpReader::Part> DumpReader::cut_off(std::string_view here) const {
    if (stage_ == Stage::magic && here.size() < magic.size())
        return fail(Code::corrupt, here.empty() ? "the input is empty, not a dump"
                                                : "this is not a dump of dyn-dump");
    if (stage_ != Stage::records)
        return fail(Code::corrupt, "the dump is truncated within its head");
    return fail(Code::corrupt,
                "the dump is truncated or damaged " +
                    (here.empty() ? "after record " + std::to_string(records_)
                                  : "within record " + std::to_string(records_ + 1)) +
                    ": its trailer is missing");
}

Result<DumpReader::Part> DumpReader::next(std::string_view here, bool ended, std::size_t& taken) {
    taken = 0;
    if (stage_ == Stage::after_tail) {
        if (here.empty()) return Part{};
        return fail(Code::corrupt, "there is data after the dump's trailer");
    }
    const std::size_t before = stage_ == Stage::magic ? magic.size() : 0;
    if (!magic.starts_with(here.substr(0, before)) && here.substr(0, before) != linked_magic)
        return fail(Code::corrupt, "this is not a dump of dyn-dump");
    const std::string_view rest = here.substr(std::min(before, here.size()));
    const Stage was = stage_;
    if (was == Stage::magic) stage_ = Stage::head;
    const auto frame = cut_frame(rest, stage_ == Stage::head ? 0 : records_ + 1);
    if (!frame) return damaged(frame.error().message);
    if (!*frame) {
        stage_ = was;
        return ended ? cut_off(here) : Part{};
    }
    taken = before + (*frame)->octets;
    return part_of(**frame);
}

Result<DumpReader::Part> DumpReader::part_of(const Frame& frame) {
    const auto kind = static_cast<DumpPart>(frame.kind);
    if (kind == DumpPart::head && stage_ == Stage::head) {
        auto head = decode_head(frame.body);
        if (!head) return damaged(head.error().message);
        stage_ = Stage::records;
        return std::move(*head);
    }
    if ((kind == DumpPart::record || kind == DumpPart::successor) && stage_ == Stage::records) {
        auto record = decode_record(frame, records_ + 1);
        if (!record) return damaged(record.error().message);
        root_.add(frame.checksum);
        ++records_;
        return std::move(*record);
    }
    if (kind == DumpPart::tail && stage_ == Stage::records) {
        const auto body = wire::decode_message<DumpTailBody>(frame.body, wire::Style::map);
        if (!body) return fail(Code::corrupt, "the dump's trailer: " + body.error().message);
        if (body->records != records_ || to_hex(body->root) != root_.text())
            return fail(Code::corrupt, "the dump's trailer does not match its records");
        stage_ = Stage::after_tail;
        return DumpTail{records_, root_.text(), body->unread_keys, body->unread_partitions};
    }
    return damaged("its kind is invalid");
}

}  // namespace dynamo
