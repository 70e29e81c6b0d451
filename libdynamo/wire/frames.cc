#include "libdynamo/wire/frames.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "libdynamo/base/check.h"
#include "libdynamo/base/quote.h"
#include "libdynamo/wire/struct_codec.h"

namespace dynamo::wire {
namespace {

constexpr std::uint64_t kind_request = 0;
constexpr std::uint64_t kind_reply = 1;
constexpr std::string_view batch_op = "batch";
constexpr std::uint64_t longest_timeout_ms = std::uint64_t{24} * 60 * 60 * 1000;
constexpr std::size_t id_octets = 16;

constexpr std::size_t request_kinds = std::variant_size_v<ClientRequest>;
// A request's reply has the index of the request plus 1, because ErrorReply comes first.
static_assert(std::variant_size_v<ClientReply> == request_kinds + 1);

/// Calls `use` with the index of the request called `op`, as a constant; returns false when there
/// is none.
template <typename Use>
bool with_op(std::string_view op, const Use& use) {
    const auto one = [&]<std::size_t I>(std::integral_constant<std::size_t, I> index) {
        if (std::variant_alternative_t<I, ClientRequest>::op != op) return false;
        use(index);
        return true;
    };
    return [&]<std::size_t... I>(std::index_sequence<I...>) {
        return (one(std::integral_constant<std::size_t, I>{}) || ...);
    }(std::make_index_sequence<request_kinds>{});
}

// ------------------------------------------------------------------------------------------ limits

Result<void> check_size(std::string_view what, std::size_t octets, std::size_t limit) {
    if (octets <= limit) return {};
    return fail(Code::too_large, "the " + std::string(what) + " has " + std::to_string(octets) +
                                     " bytes, the limit is " + std::to_string(limit));
}

Result<void> check_value_size(std::size_t bytes, const Limits& limits) {
    auto checked = check_size("value", bytes, limits.value_bytes);
    if (!checked) checked.error().message += "; split it, or see --max-value in dynamod(8)";
    return checked;
}

/// Refuses a value that is too large before it is copied, which would take milliseconds. Leaves a
/// body with other faults to the decoder and check_limits().
Result<void> check_value_in(Reader& reader, BytesView body, const Limits& limits) {
    std::size_t bytes = 0;
    const bool is_valid = reader.read(body, [&] {
        std::uint64_t marks = 0;
        for (std::size_t left = reader.map(); left > 0 && !reader.failed(); --left) {
            if (reader.key(marks) == "value")
                bytes = reader.bin().size();
            else
                reader.skip();
        }
    });
    return is_valid ? check_value_size(bytes, limits) : Result<void>{};
}

template <typename Message>
Result<void> check_limits(const Message& message, const Limits& limits) {
    Result<void> checked;
    if constexpr (requires { message.key; }) {
        if (message.key.empty()) return fail(Code::bad_request, "the key is empty or missing");
        checked = check_size("key", message.key.size(), limits.key_bytes);
    }
    if constexpr (requires { message.value; }) {
        if (checked) checked = check_value_size(message.value.size(), limits);
    }
    if constexpr (requires { message.context; }) {
        if (checked) checked = check_size("context", message.context.size(), limits.context_bytes);
    }
    return checked;
}

// ----------------------------------------------------------------------------------------- headers

/// The content of the first frame. If only a part of it is valid, `problem` describes the rest.
struct Header {
    std::uint64_t id = 0;
    std::string_view op;     ///< of a request or a batch; points into the frame
    std::uint16_t code = 0;  ///< of a reply
    Duration timeout{0};
    BytesView cluster;
    Attempt attempt;
    bool long_replies = false;
    std::uint64_t ring = 0;
    bool drained = false;
    WallMs time_ms = 0;
    std::optional<Error> problem;
};

void decode_meta(Reader& reader, Header& header) {
    const std::size_t count = reader.map();
    std::uint64_t marks = 0;
    for (std::size_t i = 0; i < count && !reader.failed(); ++i) {
        const std::string_view name = reader.key(marks);
        if (name == "timeout_ms")
            header.timeout = std::chrono::milliseconds(reader.number(longest_timeout_ms));
        else if (name == "cluster")
            header.cluster = reader.bin();
        else if (name == "attempt")
            decode_struct(reader, header.attempt, Style::array);
        else if (name == "long")
            header.long_replies = reader.boolean();
        else if (name == "ring")
            header.ring = reader.number();
        else if (name == "drained")
            header.drained = reader.boolean();
        else if (name == "time_ms")
            header.time_ms = static_cast<WallMs>(reader.number(max_client_number));
        else
            reader.skip();
        if (reader.failed()) reader.within(name);
    }
    if (!header.cluster.empty() && header.cluster.size() != id_octets)
        reader.fail("cluster: expected " + std::to_string(id_octets) + " bytes, got " +
                    std::to_string(header.cluster.size()));
}

/// Returns whether at least the id is readable.
bool decode_header_into(Header& header, Reader& reader, std::uint64_t kind) {
    const std::size_t count = reader.array();
    if (count < 4) reader.fail_number("", 4, " elements", count);
    const std::uint64_t given_kind = reader.number();
    if (given_kind != kind) reader.fail_number("kind ", kind, "", given_kind);
    header.id = reader.number(max_client_number);
    if (reader.failed()) return false;

    if (reader.is_at_number())
        header.code = static_cast<std::uint16_t>(reader.number(UINT16_MAX));
    else
        header.op = reader.str();
    if (kind == kind_reply && !header.op.empty() && header.op != batch_op)
        reader.fail("expected a code, got str");
    decode_meta(reader, header);
    for (std::size_t i = 4; i < count; ++i) reader.skip();
    return true;
}

/// Reads a header of the given kind. Returns an error when even its id is unreadable.
Result<Header> decode_header(Reader& reader, BytesView frame, std::uint64_t kind) {
    Result<Header> header;
    bool has_id = false;
    const bool is_valid =
        reader.read(frame, [&] { has_id = decode_header_into(*header = Header{}, reader, kind); });
    if (is_valid) return header;
    const Error problem{Code::bad_request, "header: " + reader.reason()};
    if (!has_id) return std::unexpected(problem);
    header->problem = problem;
    return header;
}

void encode_header(Writer& writer, const Request& request) {
    writer.array(4);
    writer.number(kind_request);
    writer.number(request.id);
    writer.str(op_of(request.body));
    const bool timed = request.timeout.count() > 0;
    const bool has_deadline = request.attempt.deadline_us != 0;
    writer.map((timed ? 1U : 0U) + (request.cluster.empty() ? 0U : 1U) + (has_deadline ? 1U : 0U) +
               (request.long_replies ? 1U : 0U));
    if (timed) {
        writer.str("timeout_ms");
        // Rounded up, because 0 would mean no timeout.
        const auto ms = std::chrono::ceil<std::chrono::milliseconds>(request.timeout).count();
        writer.number(std::min(static_cast<std::uint64_t>(ms), longest_timeout_ms));
    }
    if (!request.cluster.empty()) {
        writer.str("cluster");
        writer.bin(request.cluster);
    }
    if (has_deadline) {
        writer.str("attempt");
        encode_struct(writer, request.attempt, Style::array);
    }
    if (request.long_replies) {
        writer.str("long");
        writer.boolean(true);
    }
}

void encode_header(Writer& writer, const Reply& reply) {
    const auto* error = std::get_if<ErrorReply>(&reply.body);
    DYN_CHECK(!error || error->code != 0);  // it would mean success
    writer.array(4);
    writer.number(kind_reply);
    writer.number(reply.id);
    writer.number(error ? error->code : 0U);
    writer.map(1 + std::size_t{reply.drained} + std::size_t{reply.time_ms > 0});
    writer.str("ring");
    writer.number(std::min(reply.ring, max_client_number));
    if (reply.drained) {
        writer.str("drained");
        writer.boolean(true);
    }
    if (reply.time_ms > 0) {
        writer.str("time_ms");
        writer.number(std::min(static_cast<std::uint64_t>(reply.time_ms), max_client_number));
    }
}

void encode_batch_header(Writer& writer, std::uint64_t kind) {
    writer.array(4);
    writer.number(kind);
    writer.number(0);
    writer.str(batch_op);
    writer.map(0);
}

// --------------------------------------------------------------------------------- one and batches

void encode_into(Bytes& out, const ClientRequest& request) {
    Writer writer(out);
    std::visit(
        [&](const auto& message) {
            out.reserve(room_for(message));
            encode_sparse(writer, message);
        },
        request);
}

void encode_into(Bytes& out, const ClientReply& reply) {
    Writer writer(out);
    std::visit(
        [&](const auto& message) {
            out.reserve(room_for(message));
            encode_struct(writer, message, Style::map);
        },
        reply);
}

constexpr std::size_t room_for_headers = 128;

template <typename Item>
Frames encode_one(const Item& item) {
    Frames frames;
    if constexpr (std::is_same_v<Item, Request>) frames.header.reserve(room_for_headers);
    Writer header(frames.header);
    encode_header(header, item);
    encode_into(frames.body, item.body);
    return frames;
}

/// Appends a body as one bin. Its length is known only then, so the head of the bin is put in
/// afterwards: that of a large one takes all the room that was left for it, and nothing has to
/// move.
template <typename Body>
void append_large(Bytes& out, const Body& body) {
    constexpr std::size_t longest_head = 5;
    const std::size_t before = out.size();
    out.append(longest_head, '\0');
    encode_into(out, body);
    Bytes head;
    Writer(head).bin_head(out.size() - before - longest_head);
    out.replace(before, longest_head, head);
}

template <typename Item>
Frames encode_batch(const std::vector<Item>& items, std::uint64_t kind) {
    constexpr std::size_t large_batch = 64u << 10;
    Frames frames;
    Writer header(frames.header);
    encode_batch_header(header, kind);
    std::size_t room = 5;
    for (const Item& item : items)
        room += room_for_headers +
                std::visit([](const auto& message) { return room_for(message); }, item.body);
    frames.body.reserve(room);
    Writer body(frames.body);
    body.array(items.size() * 2);
    Bytes scratch;
    for (const Item& item : items) {
        Writer part(scratch);
        scratch.clear();
        encode_header(part, item);
        body.bin(scratch);
        if (room >= large_batch) {
            append_large(frames.body, item.body);
            continue;
        }
        scratch.clear();
        encode_into(scratch, item.body);
        body.bin(scratch);
    }
    return frames;
}

/// The header and body of each message in a batch.
using Pairs = std::vector<std::pair<BytesView, BytesView>>;

Result<Pairs> decode_batch(BytesView body) {
    Reader reader;
    Pairs pairs;
    std::size_t count = 0;
    const bool is_valid = reader.read(body, [&] {
        pairs.clear();
        count = reader.array();
        if (!reader.failed() && count % 2 != 0) reader.fail("a header without a body");
        if (count / 2 > max_batch) return;
        pairs.reserve(count / 2);
        for (std::size_t i = 0; i < count / 2 && !reader.failed(); ++i) {
            const BytesView head = reader.bin();
            pairs.emplace_back(head, reader.bin());
        }
    });
    if (count % 2 == 0 && count / 2 > max_batch)
        return fail(Code::too_large, "the batch has " + std::to_string(count / 2) +
                                         " requests, the limit is " + std::to_string(max_batch));
    if (!is_valid) return fail(Code::bad_request, "batch: " + reader.reason());
    return pairs;
}

// --------------------------------------------------------------------------------- single messages

std::unexpected<Error> no_such(std::string_view op) {
    return fail(Code::unknown_op, "there is no operation " + quote(op));
}

/// Decodes in place. `reader` is only reused memory: all items of a batch share one.
Result<void> decode_request_into(ClientRequest& out, Reader& reader, std::string_view op,
                                 BytesView body, const Limits& limits) {
    Result<void> checked;
    const bool known = with_op(op, [&](auto index) {
        if constexpr (requires { std::get<index.value>(out).value; }) {
            if (body.size() > limits.value_bytes) checked = check_value_in(reader, body, limits);
            if (!checked) return;
        }
        const auto decode = [&] { decode_struct(reader, out.emplace<index.value>(), Style::map); };
        if (reader.read(body, decode))
            checked = check_limits(std::get<index.value>(out), limits);
        else
            checked = fail(Code::bad_request, std::string(op) + ": " + reader.reason());
    });
    return known ? checked : no_such(op);
}

Result<void> decode_reply_into(ClientReply& out, Reader& reader, std::string_view op,
                               std::uint16_t code, BytesView body) {
    const auto read = [&](auto index) {
        return reader.read(body,
                           [&] { decode_struct(reader, out.emplace<index.value>(), Style::map); });
    };
    if (code != 0) {
        if (!read(std::integral_constant<std::size_t, 0>{}))
            return fail(Code::bad_request, "error: " + reader.reason());
        std::get<ErrorReply>(out).code = code;
        return {};
    }
    bool is_valid = false;
    const bool known = with_op(op, [&](auto index) {
        is_valid = read(std::integral_constant<std::size_t, index.value + 1>{});
    });
    if (!known) return no_such(op);
    if (!is_valid) return fail(Code::bad_request, std::string(op) + ": " + reader.reason());
    return {};
}

using Understood = std::variant<Request, Rejected>;

void decode_request(std::vector<Understood>& out, Reader& reader, const Header& header,
                    BytesView body, const Limits& limits) {
    auto& request = std::get<Request>(out.emplace_back(std::in_place_type<Request>));
    request.id = header.id;
    request.timeout = header.timeout;
    request.cluster = header.cluster;
    request.attempt = header.attempt;
    request.long_replies = header.long_replies;
    Result<void> checked;
    if (header.problem)
        checked = std::unexpected(*header.problem);
    else
        checked = decode_request_into(request.body, reader, header.op, body, limits);
    if (!checked) out.back() = Rejected{header.id, std::move(checked.error())};
}

/// Adds nothing when no request waits for the reply.
template <typename OpOf>
void decode_reply(std::vector<Reply>& out, Reader& reader, const Header& header, BytesView body,
                  const OpOf& op_of) {
    const std::string_view op = op_of(header.id);
    if (op.empty()) return;
    Reply& reply = out.emplace_back();
    reply.id = header.id;
    reply.ring = header.ring;
    reply.drained = header.drained;
    reply.time_ms = header.time_ms;
    const Result<void> read = header.problem
                                  ? std::unexpected(*header.problem)
                                  : decode_reply_into(reply.body, reader, op, header.code, body);
    if (read) return;
    // The daemon has answered, so the request may have been applied.
    reply.body = to_reply(
        {Code::internal, "the reply cannot be read: " + read.error().message, {}, Applied::maybe});
}

}  // namespace

Result<void> check_frames(BytesView header, BytesView body, std::size_t max_body_bytes) {
    const Result<void> checked = check_size("header", header.size(), max_frame_bytes);
    return checked ? check_size("body", body.size(), max_body_bytes) : checked;
}

// ---------------------------------------------------------------------------------------- requests

Frames encode_requests(const std::vector<Request>& requests) {
    return requests.size() == 1 ? encode_one(requests.front())
                                : encode_batch(requests, kind_request);
}

Result<std::vector<Understood>> decode_requests(BytesView header, BytesView body,
                                                const Limits& limits, bool& batched) {
    batched = false;
    if (auto checked = check_frames(header, body, max_frame_bytes); !checked)
        return std::unexpected(checked.error());
    Reader reader;
    const Result<Header> head = decode_header(reader, header, kind_request);
    if (!head) return std::unexpected(head.error());

    std::vector<Understood> requests;
    if (head->op != batch_op) {
        decode_request(requests, reader, *head, body, limits);
        return requests;
    }
    batched = true;
    const Result<Pairs> pairs = decode_batch(body);
    if (!pairs) return std::unexpected(pairs.error());
    requests.reserve(pairs->size());
    for (const auto& [part_header, part_body] : *pairs) {
        const Result<Header> part = decode_header(reader, part_header, kind_request);
        if (part)
            decode_request(requests, reader, *part, part_body, limits);
        else
            requests.emplace_back(Rejected{0, part.error()});
    }
    return requests;
}

// ----------------------------------------------------------------------------------------- replies

Frames encode_reply(const Reply& reply) { return encode_one(reply); }

Frames encode_replies(const std::vector<Reply>& replies, bool batch) {
    return !batch && replies.size() == 1 ? encode_one(replies.front())
                                         : encode_batch(replies, kind_reply);
}

Frames refuse_long_replies(const Frames& frames) {
    const ErrorReply error = to_reply(
        {Code::too_large,
         "the reply has " + std::to_string(frames.body.size()) +
             " bytes, more than this client accepts; read it with a client of 0.18 or later, or "
             "replace the siblings of the key: dyn-put --overwrite, or dyn-del"});
    Reader reader;
    const Result<Header> head = decode_header(reader, frames.header, kind_reply);
    const bool is_batch = head && head->op == batch_op;
    const Pairs pairs = is_batch ? decode_batch(frames.body).value_or(Pairs{})
                                 : Pairs{{frames.header, frames.body}};
    std::vector<Reply> replies;
    for (const auto& pair : pairs)
        if (const Result<Header> part = decode_header(reader, pair.first, kind_reply))
            replies.push_back({part->id, part->ring, error, part->drained, part->time_ms});
    return encode_replies(replies, is_batch);
}

Result<std::vector<Reply>> decode_replies(
    BytesView header, BytesView body, const std::function<std::string_view(std::uint64_t)>& op_of) {
    if (auto checked = check_frames(header, body, max_reply_frame_bytes); !checked)
        return std::unexpected(checked.error());
    Reader reader;
    const Result<Header> head = decode_header(reader, header, kind_reply);
    if (!head) return std::unexpected(head.error());

    std::vector<Reply> replies;
    if (head->op != batch_op) {
        decode_reply(replies, reader, *head, body, op_of);
        return replies;
    }
    const Result<Pairs> pairs = decode_batch(body);
    if (!pairs) return std::unexpected(pairs.error());
    replies.reserve(pairs->size());
    for (const auto& [part_header, part_body] : *pairs) {
        const Result<Header> part = decode_header(reader, part_header, kind_reply);
        if (!part) continue;  // it has no request id, so there is no caller to inform
        decode_reply(replies, reader, *part, part_body, op_of);
    }
    return replies;
}

// ------------------------------------------------------------------------------------------ bodies

std::string_view op_of(const ClientRequest& request) {
    return std::visit([]<typename Message>(const Message&) { return Message::op; }, request);
}

Bytes encode_body(const ClientRequest& request) {
    Bytes out;
    encode_into(out, request);
    return out;
}

Bytes encode_body(const ClientReply& reply) {
    Bytes out;
    encode_into(out, reply);
    return out;
}

Result<ClientRequest> decode_request_body(std::string_view op, BytesView body,
                                          const Limits& limits) {
    Reader reader;
    ClientRequest request;
    const Result<void> checked = decode_request_into(request, reader, op, body, limits);
    if (!checked) return std::unexpected(checked.error());
    return request;
}

Result<ClientReply> decode_reply_body(std::string_view op, std::uint16_t code, BytesView body) {
    Reader reader;
    ClientReply reply;
    const Result<void> read = decode_reply_into(reply, reader, op, code, body);
    if (!read) return std::unexpected(read.error());
    return reply;
}

}  // namespace dynamo::wire
