// The frames of a ZeroMQ message between client and daemon, and their limits (man/dynamo-wire.7).
//
//     "DYN1" | [kind, id, op, {meta}] | {body}                 one request or reply
//     "DYN1" | [kind, 0, "batch", {}] | [h1, b1, h2, b2, ...]  many at once
//
// kind is 0 for a request, 1 for a reply (op is then the code, 0 for success). An empty frame
// before "DYN1" (a REQ socket's delimiter) is handled by the transport and not seen here.
//
// Header:  a request's meta may have "timeout_ms" (from 0 to a day), "cluster" (bin, 16 bytes),
//          "attempt" (an array) and "long", a reply's "ring", "drained" and "time_ms". Other keys,
//          and elements after the fourth, are ignored. Ids are chosen by the client, at most 2^53.
// Batch:   each h and b is a bin with exactly the bytes of the two frames that the request would
//          have by itself. So an error in one request does not affect the others.
//
// Errors:  bad_request, unknown_op or too_large. If the header was readable, `Rejected` has its id,
//          so that the client gets an answer and does not have to wait. In a batch, an unreadable
//          header gives the id 0. A reply that cannot be read becomes an ErrorReply (internal,
//          maybe applied), so its caller does not have to wait either.
#pragma once

#include <functional>
#include <vector>

#include "libdynamo/base/time.h"
#include "libdynamo/wire/attempt.h"
#include "libdynamo/wire/client_messages.h"

namespace dynamo::wire {

inline constexpr std::string_view magic = "DYN1";
/// Largest number of requests in a batch and of bytes in a frame; beyond either, the whole message
/// is refused.
inline constexpr std::size_t max_batch = 4096;
inline constexpr std::size_t max_frame_bytes = 16u << 20;
/// Coordinators that write one key at the same time cannot keep its siblings within a frame. So the
/// body of a message that carries them may be a long frame, if the receiver accepts one: a peer
/// with Stores::long_frames, or a client that has sent Request::long_replies. A request never is.
inline constexpr std::size_t max_peer_frame_bytes = 144u << 20;
/// A reply may join the objects of several replicas.
inline constexpr std::size_t max_reply_frame_bytes = 512u << 20;

/// Limits of requests, which a daemon announces in `hello`.
struct Limits {
    std::size_t key_bytes = 1024;
    std::size_t value_bytes = 1u << 20;
    std::size_t context_bytes = 8192;
};

struct Request {
    std::uint64_t id = 0;
    Duration timeout{0};  ///< meta "timeout_ms"; 0: the daemon's default
    Bytes cluster;  ///< meta "cluster": refuse if the daemon belongs to another one; may be empty
    ClientRequest body;
    Attempt attempt = {};       ///< meta "attempt"
    bool long_replies = false;  ///< meta "long": from now on the connection accepts long frames
};
struct Reply {
    std::uint64_t id = 0;
    /// Meta "ring": the daemon's ring version; if it is newer, refresh the ring.
    std::uint64_t ring = 0;
    ClientReply body;
    bool drained = false;  ///< meta "drained": the daemon is about to stop; ask another first
    WallMs time_ms = 0;    ///< meta "time_ms": cluster time; 0: left out
};
/// A request that was not understood, although its id was readable.
struct Rejected {
    std::uint64_t id = 0;
    Error error;
};
/// Header and body frames of one or several messages; a single one is sent without a batch unless
/// `batch` is set.
struct Frames {
    Bytes header;
    Bytes body;
};

/// Returns too_large when either is longer than a frame may be.
[[nodiscard]] Result<void> check_frames(BytesView header, BytesView body,
                                        std::size_t max_body_bytes);

[[nodiscard]] Frames encode_requests(const std::vector<Request>& requests);
/// `batched`: the requests came in a batch, so their replies may go in one.
[[nodiscard]] Result<std::vector<std::variant<Request, Rejected>>> decode_requests(
    BytesView header, BytesView body, const Limits& limits, bool& batched);

[[nodiscard]] Frames encode_reply(const Reply& reply);
[[nodiscard]] Frames encode_replies(const std::vector<Reply>& replies, bool batch);
/// Returns a too_large error for each reply in `frames`, which the client does not accept.
[[nodiscard]] Frames refuse_long_replies(const Frames& frames);
/// `op_of(id)` returns the operation of the request with that id, because replies do not repeat it.
/// Empty: unknown; that reply is skipped.
[[nodiscard]] Result<std::vector<Reply>> decode_replies(
    BytesView header, BytesView body, const std::function<std::string_view(std::uint64_t)>& op_of);

/// Returns the op name of a request.
[[nodiscard]] std::string_view op_of(const ClientRequest& request);
/// Returns one client body by itself, as a map (a request's without the fields that have their
/// defaults). ForwardRequest and ForwardReply contain it.
[[nodiscard]] Bytes encode_body(const ClientRequest& request);
[[nodiscard]] Bytes encode_body(const ClientReply& reply);
[[nodiscard]] Result<ClientRequest> decode_request_body(std::string_view op, BytesView body,
                                                        const Limits& limits);
[[nodiscard]] Result<ClientReply> decode_reply_body(std::string_view op, std::uint16_t code,
                                                    BytesView body);

[[nodiscard]] ErrorReply to_reply(const Error& error);
[[nodiscard]] Error to_error(const ErrorReply& reply);

}  // namespace dynamo::wire
