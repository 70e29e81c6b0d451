// Epochs, rings and their digests (state_codec.h).
#include <algorithm>
#include <utility>

#include "libdynamo/wire/state_codec.h"
#include "libdynamo/wire/state_parts.h"

namespace dynamo::wire {
namespace {

void encode_member(Writer& writer, const Member& member) {
    writer.array(6);
    writer.bin(member.id.bytes());
    writer.str(member.name);
    writer.str(member.zone);
    writer.number(member.weight);
    writer.str(member.client_address);
    writer.str(member.peer_address);
}

Member decode_member(Reader& reader) {
    Member member;
    if (reader.failed()) return member;
    expect_array(reader, 6);
    member.id = id_from<NodeId>(reader);
    member.name = reader.str();
    member.zone = reader.str();
    member.weight = medium_number(reader);
    member.client_address = reader.str();
    member.peer_address = reader.str();
    if (reader.failed()) reader.within("member");
    return member;
}

void decode_members(Reader& reader, std::vector<Member>& members) {
    const std::size_t count = reader.array();
    members.reserve(count);
    for (std::size_t i = 0; i < count && !reader.failed(); ++i) {
        members.push_back(decode_member(reader));
        if (i > 0 && members[i].id <= members[i - 1].id)
            reader.fail("members are repeated or not sorted");
    }
}

Bytes encode_table(const std::vector<std::uint16_t>& table) {
    Bytes out;
    out.reserve(table.size() * 2);
    for (const std::uint16_t index : table) append_big_endian(out, index, 2);
    return out;
}

/// Refuses indexes without a member, so that a decoded epoch can be used without further checks.
void decode_table(Reader& reader, Epoch& epoch) {
    const BytesView octets = reader.bin();
    if (reader.failed()) return;
    if (octets.size() != std::size_t{epoch.partitions} * epoch.copies * 2)
        return reader.fail("the table does not have Q times N places");
    epoch.table.reserve(octets.size() / 2);
    for (std::size_t at = 0; at < octets.size(); at += 2) {
        const auto index = static_cast<std::uint16_t>(big_endian(octets.substr(at, 2)));
        if (index != Epoch::nobody && index >= epoch.members.size())
            return reader.fail("an owner that is not a member");
        epoch.table.push_back(index);
    }
}

void decode_versions(Reader& reader, Epoch& epoch) {
    const std::size_t count = reader.array();
    if (!reader.failed() && count != epoch.partitions)
        reader.fail("expected a version for each partition");
    for (std::size_t i = 0; i < count && !reader.failed(); ++i)
        epoch.version.push_back(reader.number());
}

void decode_covers(Reader& reader, std::map<NodeId, std::uint64_t>& covers) {
    const std::size_t count = reader.array();
    for (std::size_t i = 0; i < count && !reader.failed(); ++i) {
        expect_array(reader, 2);
        const auto issuer = id_from<NodeId>(reader);
        const std::uint64_t last = reader.number();
        if (!reader.failed() && (last == 0 || (i > 0 && issuer <= covers.rbegin()->first)))
            reader.fail("covers: repeated, not sorted or 0");
        if (!reader.failed()) covers.emplace_hint(covers.end(), issuer, last);
    }
}

void encode_covers(Writer& writer, const std::map<NodeId, std::uint64_t>& covers) {
    writer.array(covers.size());
    for (const auto& [issuer, last] : covers) {
        writer.array(2);
        writer.bin(issuer.bytes());
        writer.number(last);
    }
}

void encode_rule(Writer& writer, const PrefixRule& rule) {
    writer.array(4);
    writer.bin(rule.prefix);
    writer.number(rule.ttl_ms);
    writer.boolean(rule.last_write_wins);
    writer.number(static_cast<std::uint64_t>(rule.consistency));
}

PrefixRule decode_rule(Reader& reader) {
    PrefixRule rule;
    expect_array(reader, 4);
    rule.prefix = Bytes(reader.bin());
    rule.ttl_ms = reader.number();
    rule.last_write_wins = reader.boolean();
    rule.consistency = static_cast<PrefixRule::Consistency>(reader.number(UINT8_MAX));
    if (reader.failed()) reader.within("rule");
    return rule;
}

void decode_rules(Reader& reader, std::vector<PrefixRule>& rules, bool may_be_empty) {
    const std::size_t count = reader.array();
    if (!reader.failed() && count == 0 && !may_be_empty)
        reader.fail("an empty list of rules must be left out");
    for (std::size_t i = 0; i < count && !reader.failed(); ++i)
        rules.push_back(decode_rule(reader));
    if (const auto valid = validate(rules); !valid && !reader.failed())
        reader.fail(valid.error().message);
}

void encode_replication(Writer& writer, const Replication& replication) {
    writer.array(3);
    writer.number(replication.copies);
    writer.number(replication.read_quorum);
    writer.number(replication.write_quorum);
}

Replication decode_replication(Reader& reader) {
    expect_array(reader, 3);
    return {small_number(reader), small_number(reader), small_number(reader)};
}

bool has_long_form(const Epoch& epoch) { return epoch.read_quorum != 0 || !epoch.forced.empty(); }

void encode_long_form(Writer& writer, const Epoch& epoch) {
    writer.number(epoch.read_quorum);
    writer.number(epoch.write_quorum);
    writer.array(epoch.forced.size());
    for (const auto& [node, wall_ms] : epoch.forced) {
        writer.array(2);
        writer.bin(node.bytes());
        writer.signed_number(wall_ms);
    }
    writer.bin(epoch.lacking);
}

void decode_long_form(Reader& reader, Epoch& epoch) {
    epoch.read_quorum = small_number(reader);
    epoch.write_quorum = small_number(reader);
    const std::size_t count = reader.array();
    for (std::size_t i = 0; i < count && !reader.failed(); ++i) {
        expect_array(reader, 2);
        const auto node = id_from<NodeId>(reader);
        if (!reader.failed() && i > 0 && node <= epoch.forced.rbegin()->first)
            reader.fail("forced removals are repeated or not sorted");
        epoch.forced.emplace(node, reader.signed_number());
    }
    epoch.lacking = Bytes(reader.bin());
    if (!reader.failed() && !has_long_form(epoch)) reader.fail("default values must be left out");
}

bool is_about_replication(MemberOp::Kind kind) {
    return kind == MemberOp::Kind::replicate || kind == MemberOp::Kind::forced;
}

bool has_any(const RingState& state, bool (*is_such)(MemberOp::Kind)) {
    return std::ranges::any_of(state.history, [&](const auto& issued) {
        return std::ranges::any_of(issued.second, is_such, &MemberOp::kind);
    });
}

/// A discard that keeps everything has no effect, and leaves no gap in the numbers.
void hide_operations(RingState& state, bool (*is_hidden)(MemberOp::Kind)) {
    std::map<NodeId, std::uint64_t> all;
    for (const auto& [issuer, operations] : state.history)
        if (!operations.empty()) all[issuer] = operations.size();
    for (auto& [issuer, operations] : state.history)
        for (MemberOp& operation : operations)
            if (is_hidden(operation.kind))
                operation = {issuer,
                             operation.seq,
                             operation.issued,
                             MemberOp::Kind::discard,
                             {},
                             operation.note,
                             all};
}

/// What follows the last zero byte of a note. The caller comes after it.
constexpr std::string_view caller_tag = "by ";
constexpr std::string_view out_tag = "out ";
constexpr std::string_view in_tag = "in ";

std::string tagged_note(const MemberOp& operation) {
    if (!is_out_or_in(operation.kind) && operation.caller.empty()) return operation.note;
    const std::string_view tag = operation.kind == MemberOp::Kind::out  ? out_tag
                                 : operation.kind == MemberOp::Kind::in ? in_tag
                                                                        : caller_tag;
    return operation.note + '\0' + std::string(tag) + operation.caller;
}

void split_note(MemberOp& operation) {
    const std::size_t end = operation.note.rfind('\0');
    if (end == std::string::npos) return;
    const std::string_view rest = std::string_view(operation.note).substr(end + 1);
    const bool is_set = operation.kind == MemberOp::Kind::set;
    if (is_set && rest.starts_with(out_tag))
        operation.kind = MemberOp::Kind::out;
    else if (is_set && rest.starts_with(in_tag))
        operation.kind = MemberOp::Kind::in;
    else if (!rest.starts_with(caller_tag) || rest == caller_tag)
        return;
    operation.caller = rest.substr(rest.find(' ') + 1);
    operation.note.resize(end);
}

void encode_operation(Writer& writer, const MemberOp& operation) {
    const bool discards = operation.kind == MemberOp::Kind::discard;
    writer.array(6);
    writer.number(operation.seq);
    writer.signed_number(operation.issued.wall_ms);
    writer.number(operation.issued.count);
    writer.number(
        std::to_underlying(is_out_or_in(operation.kind) ? MemberOp::Kind::set : operation.kind));
    if (discards)
        encode_covers(writer, operation.kept);
    else if (is_about_rule(operation.kind))
        encode_rule(writer, operation.rule);
    else if (operation.kind == MemberOp::Kind::replicate)
        encode_replication(writer, operation.replication);
    else
        encode_member(writer, operation.subject);
    writer.str(tagged_note(operation));
}

MemberOp decode_operation(Reader& reader, const NodeId& issuer) {
    MemberOp operation;
    operation.issuer = issuer;
    expect_array(reader, 6);
    operation.seq = reader.number();
    operation.issued.wall_ms = reader.signed_number();
    operation.issued.count = medium_number(reader);
    const std::uint64_t kind = reader.number(UINT8_MAX);
    operation.kind = static_cast<MemberOp::Kind>(kind);
    const bool is_known = is_about_rule(operation.kind) || is_about_replication(operation.kind) ||
                          (kind >= static_cast<std::uint64_t>(MemberOp::Kind::add) &&
                           kind <= static_cast<std::uint64_t>(MemberOp::Kind::discard));
    if (!is_known) reader.fail("an operation of an unknown kind");
    if (operation.kind == MemberOp::Kind::discard)
        decode_covers(reader, operation.kept);
    else if (is_about_rule(operation.kind))
        operation.rule = decode_rule(reader);
    else if (operation.kind == MemberOp::Kind::replicate)
        operation.replication = decode_replication(reader);
    else
        operation.subject = decode_member(reader);
    operation.note = reader.str();
    split_note(operation);
    return operation;
}

void decode_lost(Reader& reader, std::vector<NodeId>& lost, bool may_be_empty) {
    const std::size_t count = reader.array();
    if (!reader.failed() && count == 0 && !may_be_empty)
        reader.fail("an empty list of lost nodes must be left out");
    for (std::size_t i = 0; i < count && !reader.failed(); ++i) {
        lost.push_back(id_from<NodeId>(reader));
        if (i > 0 && lost[i] <= lost[i - 1]) reader.fail("lost nodes are repeated or not sorted");
    }
}

void encode_history(Writer& writer, const std::map<NodeId, std::vector<MemberOp>>& history) {
    // An issuer without operations is not written.
    writer.array(static_cast<std::size_t>(
        std::ranges::count_if(history, [](const auto& line) { return !line.second.empty(); })));
    for (const auto& [issuer, operations] : history) {
        if (operations.empty()) continue;
        writer.array(2);
        writer.bin(issuer.bytes());
        writer.array(operations.size());
        for (const MemberOp& operation : operations) encode_operation(writer, operation);
    }
}

void decode_history(Reader& reader, std::map<NodeId, std::vector<MemberOp>>& history) {
    if (reader.failed()) return;
    const std::size_t issuers = reader.array();
    for (std::size_t i = 0; i < issuers && !reader.failed(); ++i) {
        expect_array(reader, 2);
        const auto issuer = id_from<NodeId>(reader);
        if (!reader.failed() && i > 0 && issuer <= history.rbegin()->first)
            reader.fail("issuers are repeated or not sorted");
        const std::size_t count = reader.array();
        if (count == 0) reader.fail("an issuer without operations");
        auto& operations = history[issuer];
        for (std::size_t at = 0; at < count && !reader.failed(); ++at)
            operations.push_back(decode_operation(reader, issuer));
    }
    if (reader.failed()) reader.within("history");
}

void decode_settings(Reader& reader, ClusterSettings& settings) {
    if (reader.failed()) return;
    const std::size_t elements = reader.array();
    if (!reader.failed() && elements != 5 && elements != 6) reader.fail("expected 5 or 6 elements");
    settings.name = reader.str();
    settings.copies = small_number(reader);
    settings.partitions = small_number(reader);
    settings.read_quorum = small_number(reader);
    settings.write_quorum = small_number(reader);
    if (elements == 6) settings.last_write_wins = reader.boolean();
    if (!reader.failed() && elements == 6 && !settings.last_write_wins)
        reader.fail("a default value must be left out");
    if (reader.failed()) reader.within("settings");
}

void encode_notes(Writer& writer, const RingState& state) {
    writer.array(state.synced.size());
    for (const auto& [version, nodes] : state.synced) {
        writer.array(2);
        writer.number(version);
        writer.array(nodes.size());
        for (const auto& [node, partitions] : nodes) {
            writer.array(2);
            writer.bin(node.bytes());
            writer.bin(partitions);
        }
    }
    writer.array(state.released.size());
    for (const auto& [node, number] : state.released) {
        writer.array(2);
        writer.bin(node.bytes());
        writer.number(number);
    }
}

void decode_synced(Reader& reader, RingState& state) {
    const std::size_t versions = reader.array();
    for (std::size_t i = 0; i < versions && !reader.failed(); ++i) {
        expect_array(reader, 2);
        const std::uint64_t version = reader.number();
        if (i > 0 && !reader.failed() && version <= state.synced.rbegin()->first)
            reader.fail("versions are repeated or not sorted");
        const std::size_t count = reader.array();
        if (count == 0) reader.fail("a version without nodes");
        if (reader.failed()) return;
        auto& nodes = state.synced[version];
        for (std::size_t at = 0; at < count && !reader.failed(); ++at) {
            expect_array(reader, 2);
            const auto node = id_from<NodeId>(reader);
            if (at > 0 && !reader.failed() && node <= nodes.rbegin()->first)
                reader.fail("nodes are repeated or not sorted");
            nodes.emplace_hint(nodes.end(), node, Bytes(reader.bin()));
        }
    }
}

void decode_notes(Reader& reader, RingState& state) {
    decode_synced(reader, state);
    const std::size_t count = reader.array();
    for (std::size_t i = 0; i < count && !reader.failed(); ++i) {
        expect_array(reader, 2);
        const auto node = id_from<NodeId>(reader);
        const std::uint64_t number = reader.number();
        if (!reader.failed() && (number == 0 || (i > 0 && node <= state.released.rbegin()->first)))
            reader.fail("released nodes are repeated or not sorted, or in no ring");
        state.released.emplace_hint(state.released.end(), node, number);
    }
    if (!reader.failed() && state.synced.empty() && state.released.empty())
        reader.fail("an empty list of copies must be left out");
    if (reader.failed()) reader.within("notes");
}

/// Each epoch has the digest of the one before it; the first one has none.
Result<void> decode_epochs(Reader& reader, std::vector<Epoch>& epochs) {
    const std::size_t count = reader.array();
    Sha256 parent{};
    for (std::size_t i = 0; i < count && !reader.failed(); ++i) {
        const BytesView bytes = reader.bin();
        if (reader.failed()) break;
        Result<Epoch> epoch = decode_epoch(bytes);
        if (!epoch) return std::unexpected(std::move(epoch.error()));
        const bool follows_forgotten = i == 0 && epoch->number > 1;
        if (!follows_forgotten && epoch->parent != parent)
            reader.fail("epoch " + std::to_string(epoch->number) + " names another parent");
        parent = sha256(bytes);
        epochs.push_back(std::move(*epoch));
    }
    return {};
}

}  // namespace

Bytes encode(const Epoch& epoch) {
    Bytes out;
    Writer writer(out);
    const std::size_t elements = has_long_form(epoch)   ? 18
                                 : !epoch.rules.empty() ? 14
                                 : !epoch.lost.empty()  ? 13
                                                        : 12;
    writer.array(elements);
    writer.number(state_format);
    writer.number(epoch.number);
    writer.bin(view_of(epoch.parent));
    writer.bin(epoch.proposer.bytes());
    writer.signed_number(epoch.issued.wall_ms);
    writer.number(epoch.issued.count);
    writer.array(epoch.members.size());
    for (const Member& member : epoch.members) encode_member(writer, member);
    writer.number(epoch.copies);
    writer.number(epoch.partitions);
    writer.bin(encode_table(epoch.table));
    writer.array(epoch.version.size());
    for (const std::uint64_t version : epoch.version) writer.number(version);
    encode_covers(writer, epoch.covers);
    if (elements == 12) return out;
    writer.array(epoch.lost.size());
    for (const NodeId& node : epoch.lost) writer.bin(node.bytes());
    if (elements == 13) return out;
    writer.array(epoch.rules.size());
    for (const PrefixRule& rule : epoch.rules) encode_rule(writer, rule);
    if (elements > 14) encode_long_form(writer, epoch);
    return out;
}

Result<Epoch> decode_epoch(BytesView bytes) {
    Reader reader(bytes);
    Epoch epoch;
    const std::size_t elements = expect_format(reader, {12, 13, 14, 18});
    epoch.number = reader.number();
    const BytesView parent = fixed_bin(reader, epoch.parent.size());
    if (!reader.failed()) std::ranges::copy(parent, epoch.parent.begin());
    epoch.proposer = id_from<NodeId>(reader);
    epoch.issued.wall_ms = reader.signed_number();
    epoch.issued.count = medium_number(reader);
    decode_members(reader, epoch.members);
    epoch.copies = small_number(reader);
    epoch.partitions = small_number(reader);
    decode_table(reader, epoch);
    decode_versions(reader, epoch);
    decode_covers(reader, epoch.covers);
    if (elements >= 13) decode_lost(reader, epoch.lost, elements > 13);
    if (elements >= 14) decode_rules(reader, epoch.rules, elements > 14);
    if (elements > 14) decode_long_form(reader, epoch);
    if (auto finished = finish(reader, "epoch"); !finished)
        return std::unexpected(finished.error());
    return epoch;
}

Bytes encode(const RingHistory& history) {
    Bytes out;
    Writer writer(out);
    encode_history(writer, history);
    return out;
}

Result<RingHistory> decode_history(BytesView bytes) {
    Reader reader(bytes);
    RingHistory history;
    decode_history(reader, history);
    if (auto finished = finish(reader, "history"); !finished)
        return std::unexpected(finished.error());
    return history;
}

Bytes encode(const RingState& state) {
    Bytes out;
    Writer writer(out);
    const bool has_notes = !state.synced.empty() || !state.released.empty();
    writer.array(has_notes ? 7 : 5);
    writer.number(state_format);
    writer.bin(state.cluster.bytes());
    writer.array(state.settings.last_write_wins ? 6 : 5);
    writer.str(state.settings.name);
    writer.number(state.settings.copies);
    writer.number(state.settings.partitions);
    writer.number(state.settings.read_quorum);
    writer.number(state.settings.write_quorum);
    if (state.settings.last_write_wins) writer.boolean(true);
    encode_history(writer, state.history);
    writer.array(state.epochs.size());
    for (const Epoch& epoch : state.epochs) writer.bin(encode(epoch));
    if (has_notes) encode_notes(writer, state);
    return out;
}

Result<RingState> decode_ring(BytesView bytes) {
    Reader reader(bytes);
    RingState state;
    const std::size_t elements = expect_format(reader, {5, 7});
    state.cluster = id_from<ClusterId>(reader);
    decode_settings(reader, state.settings);
    decode_history(reader, state.history);
    if (auto decoded = decode_epochs(reader, state.epochs); !decoded)
        return std::unexpected(decoded.error());
    if (elements == 7) decode_notes(reader, state);
    if (auto finished = finish(reader, "ring"); !finished) return std::unexpected(finished.error());
    if (auto valid = validate(state); !valid) return std::unexpected(valid.error());
    return state;
}

bool has_rules(const RingState& state) { return has_any(state, is_about_rule); }

bool has_replication(const RingState& state) { return has_any(state, is_about_replication); }

RingState without_replication(RingState state) {
    for (auto& [issuer, operations] : state.history)
        for (MemberOp& operation : operations)
            if (operation.kind == MemberOp::Kind::forced) operation.kind = MemberOp::Kind::lost;
    hide_operations(state, is_about_replication);
    const Replication present = replication_of(state.settings, state.head());
    while (std::ranges::any_of(state.epochs,
                               [&](const Epoch& epoch) { return epoch.copies != present.copies; }))
        state.epochs.erase(state.epochs.begin());
    std::erase_if(state.synced,
                  [&](const auto& noted) { return noted.first <= state.epochs.front().number; });
    state.settings.copies = present.copies;
    state.settings.read_quorum = present.read_quorum;
    state.settings.write_quorum = present.write_quorum;
    for (std::size_t i = 0; i < state.epochs.size(); ++i) {
        Epoch& epoch = state.epochs[i];
        epoch.read_quorum = epoch.write_quorum = 0;
        epoch.forced.clear();
        epoch.lacking.clear();
        if (i > 0) epoch.parent = digest_of(state.epochs[i - 1]);
    }
    return state;
}

RingState without_tags(RingState state) {
    for (auto& [issuer, operations] : state.history)
        for (MemberOp& operation : operations) {
            operation.caller.clear();
            if (is_out_or_in(operation.kind)) operation.kind = MemberOp::Kind::set;
        }
    return state;
}

RingState without_rules(RingState state) {
    hide_operations(state, is_about_rule);
    for (std::size_t i = 0; i < state.epochs.size(); ++i) {
        state.epochs[i].rules.clear();
        if (i > 0) state.epochs[i].parent = digest_of(state.epochs[i - 1]);
    }
    return state;
}

Sha256 digest_of(const Epoch& epoch) { return sha256(encode(epoch)); }

Sha256 digest_of(const RingState& state) { return sha256(encode(state)); }

std::string plan_id(const Epoch& planned) {
    const Sha256 digest = digest_of(planned);
    return "p-" + to_hex(view_of(digest).substr(0, 4));
}

}  // namespace dynamo::wire
