#include "libdynamo/wire/peer_frames.h"

#include <utility>

#include "libdynamo/wire/struct_codec.h"

namespace dynamo::wire {
namespace {

constexpr std::uint64_t kind_peer = 3;
constexpr std::string_view peer_op = "peer";
constexpr std::size_t peer_kinds = std::variant_size_v<PeerMessage>;

/// Calls `use` with the index of the message, as a constant; returns false when there is none.
template <typename Use>
bool with_place(std::uint64_t place, const Use& use) {
    const auto one = [&]<std::size_t I>(std::integral_constant<std::size_t, I> index) {
        if (I != place) return false;
        use(index);
        return true;
    };
    return [&]<std::size_t... I>(std::index_sequence<I...>) {
        return (one(std::integral_constant<std::size_t, I>{}) || ...);
    }(std::make_index_sequence<peer_kinds>{});
}

void decode_envelope(Reader& reader, PeerEnvelope& envelope) {
    const std::size_t count = reader.array();
    if (count < 4) reader.fail_number("", 4, " elements", count);
    const std::uint64_t kind = reader.number();
    if (kind != kind_peer) reader.fail_number("kind ", kind_peer, "", kind);
    (void)reader.number();  // the id: messages between peers have their own
    if (!reader.failed() && reader.str() != peer_op) reader.fail("not a peer's frame");
    decode_struct(reader, envelope, Style::array);
    for (std::size_t i = 4; i < count; ++i) reader.skip();
}

void decode_message_into(Reader& reader, std::vector<PeerMessage>& messages) {
    const std::size_t elements = reader.array();
    if (!reader.failed() && elements == 0) reader.fail("a message without its number");
    const std::uint64_t place = reader.number();
    if (reader.failed()) return;
    const bool known = with_place(place, [&](auto index) {
        PeerMessage& message = messages.emplace_back(std::in_place_index<index.value>);
        decode_listed(reader, std::get<index.value>(message), elements - 1);
    });
    for (std::size_t skipped = 1; !known && skipped < elements; ++skipped) reader.skip();
    if (reader.failed()) reader.within("message " + std::to_string(place));
}

Result<void> decode_peer_into(PeerFrame& frame, BytesView header, BytesView body) {
    if (auto checked = check_frames(header, body, max_peer_frame_bytes); !checked) return checked;
    Reader reader;
    bool is_begun = false;
    const auto decode_header = [&] {
        if (std::exchange(is_begun, true)) frame.envelope = {};
        decode_envelope(reader, frame.envelope);
    };
    if (!reader.read(header, decode_header))
        return fail(Code::bad_request, "header: " + reader.reason());
    const auto decode_messages = [&] {
        frame.messages.clear();
        const std::size_t count = reader.array();
        frame.messages.reserve(count);
        for (std::size_t i = 0; i < count && !reader.failed(); ++i)
            decode_message_into(reader, frame.messages);
    };
    if (!reader.read(body, decode_messages))
        return fail(Code::bad_request, "peer: " + reader.reason());
    return {};
}

}  // namespace

Frames encode_peer(const PeerFrame& frame) {
    std::vector<const PeerMessage*> messages;
    messages.reserve(frame.messages.size());
    for (const PeerMessage& message : frame.messages) messages.push_back(&message);
    return encode_peer(frame.envelope, messages);
}

Frames encode_peer(const PeerEnvelope& envelope, std::span<const PeerMessage* const> messages) {
    constexpr std::size_t usual_header_bytes = 112;
    Frames frames;
    frames.header.reserve(usual_header_bytes);
    Writer header(frames.header);
    header.array(4);
    header.number(kind_peer);
    header.number(0);
    header.str(peer_op);
    encode_struct(header, envelope, Style::array);

    std::size_t room = 5;
    for (const PeerMessage* message : messages)
        room += std::visit([](const auto& body) { return room_for(body); }, *message);
    frames.body.reserve(room);
    Writer body(frames.body);
    body.array(messages.size());
    for (const PeerMessage* message : messages) {
        std::visit(
            [&]<typename Message>(const Message& fields) {
                body.array(1 + field_count<Message>);
                body.number(message->index());
                encode_fields(body, fields, Style::array);
            },
            *message);
    }
    return frames;
}

Result<PeerFrame> decode_peer(BytesView header, BytesView body) {
    Result<PeerFrame> frame;  // the only one that is returned, so it is not moved
    if (auto decoded = decode_peer_into(*frame, header, body); !decoded)
        frame = std::unexpected(std::move(decoded.error()));
    return frame;
}

}  // namespace dynamo::wire
