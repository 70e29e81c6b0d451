#include "tests/bench/etcd_connection.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <ranges>
#include <stdexcept>
#include <utility>

namespace dynamo::bench {
namespace {

void require(bool holds, const std::string& otherwise) {
    if (!holds) throw std::runtime_error("etcd: " + otherwise);
}

/// A field of bytes in the encoding of Protocol Buffers.
std::string bytes_field(unsigned number, std::string_view bytes) {
    constexpr unsigned has_length = 2;
    std::string field(1, static_cast<char>((number << 3U) | has_length));
    std::size_t length = bytes.size();
    for (; length >= 0x80; length >>= 7U) field += static_cast<char>(length | 0x80U);
    field += static_cast<char>(length);
    return field.append(bytes);
}

/// gRPC puts a flag for compression and the length before each message.
std::string framed(const std::string& message) {
    std::string frame(1, '\0');
    for (const unsigned shift : {24U, 16U, 8U, 0U})
        frame += static_cast<char>(message.size() >> shift);
    return frame + message;
}

nghttp2_nv header(std::string& name, std::string& value) {
    return {.name = reinterpret_cast<std::uint8_t*>(name.data()),
            .value = reinterpret_cast<std::uint8_t*>(value.data()),
            .namelen = name.size(),
            .valuelen = value.size(),
            .flags = NGHTTP2_NV_FLAG_NONE};
}

std::string_view text_of(const std::uint8_t* bytes, std::size_t size) {
    return {reinterpret_cast<const char*>(bytes), size};
}

// NOLINTNEXTLINE(readability-function-size): nghttp2 sets the parameters.
ssize_t read_unsent(nghttp2_session* /*session*/, std::int32_t /*stream*/, std::uint8_t* buffer,
                    std::size_t room, std::uint32_t* flags, nghttp2_data_source* source,
                    void* /*connection*/) {
    std::string& unsent = *static_cast<std::string*>(source->ptr);
    const std::size_t size = unsent.copy(reinterpret_cast<char*>(buffer), room);
    unsent.erase(0, size);
    if (unsent.empty()) *flags |= NGHTTP2_DATA_FLAG_EOF;
    return static_cast<ssize_t>(size);
}

}  // namespace

EtcdConnection::EtcdConnection(int socket) : socket_(socket) {
    nghttp2_session_callbacks* callbacks = nullptr;
    require(nghttp2_session_callbacks_new(&callbacks) == 0, "no memory");
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
        callbacks, [](nghttp2_session*, std::uint8_t, std::int32_t stream, const std::uint8_t* data,
                      std::size_t size, void* self) {
            static_cast<EtcdConnection*>(self)->calls_[stream].reply += text_of(data, size);
            return 0;
        });
    nghttp2_session_callbacks_set_on_header_callback(
        callbacks, [](nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                      std::size_t name_size, const std::uint8_t* value, std::size_t value_size,
                      std::uint8_t, void* self) {
            if (text_of(name, name_size) == "grpc-status")
                static_cast<EtcdConnection*>(self)->calls_[frame->hd.stream_id].status =
                    text_of(value, value_size);
            return 0;
        });
    nghttp2_session_callbacks_set_on_stream_close_callback(
        callbacks, [](nghttp2_session*, std::int32_t, std::uint32_t, void* self) {
            --static_cast<EtcdConnection*>(self)->open_;
            return 0;
        });
    nghttp2_session* session = nullptr;
    const int made = nghttp2_session_client_new(&session, callbacks, this);
    nghttp2_session_callbacks_del(callbacks);
    require(made == 0, "no memory");
    session_.reset(session);
    require(nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, nullptr, 0) == 0, "no memory");
    // The default window of 64 KiB would hold back the answers to many requests.
    require(nghttp2_session_set_local_window_size(session, NGHTTP2_FLAG_NONE, 0,
                                                  NGHTTP2_MAX_WINDOW_SIZE) == 0,
            "no memory");
}

void EtcdConnection::put(const std::vector<std::string>& keys, std::string_view value) {
    for (const std::string& key : keys)
        submit("/etcdserverpb.KV/Put", bytes_field(1, key) + bytes_field(2, value));
    finish();
}

void EtcdConnection::get(const std::vector<std::string>& keys, std::string_view value) {
    for (const std::string& key : keys) submit("/etcdserverpb.KV/Range", bytes_field(1, key));
    constexpr unsigned value_of_pair = 5;
    const std::string expected = bytes_field(value_of_pair, value);
    for (const Call& call : finish() | std::views::values)
        require(call.reply.contains(expected), "a key does not have its value");
}

void EtcdConnection::submit(std::string_view path, const std::string& message) {
    auto texts =
        std::to_array<std::pair<std::string, std::string>>({{":method", "POST"},
                                                            {":scheme", "http"},
                                                            {":path", std::string(path)},
                                                            {":authority", "localhost"},
                                                            {"content-type", "application/grpc"},
                                                            {"te", "trailers"}});
    std::array<nghttp2_nv, texts.size()> headers{};
    std::ranges::transform(texts, headers.begin(),
                           [](auto& text) { return header(text.first, text.second); });
    const auto stream =
        static_cast<std::int32_t>(nghttp2_session_get_next_stream_id(session_.get()));
    Call& call = calls_[stream];
    call.unsent = framed(message);
    const nghttp2_data_provider body{.source = {.ptr = &call.unsent}, .read_callback = read_unsent};
    require(nghttp2_submit_request(session_.get(), nullptr, headers.data(), headers.size(), &body,
                                   nullptr) == stream,
            "cannot begin a request");
    ++open_;
}

std::map<std::int32_t, EtcdConnection::Call> EtcdConnection::finish() {
    for (send(); open_ > 0; send()) receive();
    for (const Call& call : calls_ | std::views::values)
        require(call.status == "0", "a request has ended with the status '" + call.status + "'");
    return std::exchange(calls_, {});
}

/// All frames go out in one write, as the requests to the other systems do.
void EtcdConnection::send() {
    std::string frames;
    for (;;) {
        const std::uint8_t* data = nullptr;
        const ssize_t size = nghttp2_session_mem_send(session_.get(), &data);
        require(size >= 0, "cannot encode a request");
        if (size == 0) break;
        frames += text_of(data, static_cast<std::size_t>(size));
    }
    if (frames.empty()) return;
    require(::write(socket_, frames.data(), frames.size()) == std::ssize(frames), "cannot send");
}

void EtcdConnection::receive() {
    std::array<std::uint8_t, 16U << 10U> buffer{};
    const ssize_t size = ::read(socket_, buffer.data(), buffer.size());
    require(size > 0, "the connection is closed");
    require(nghttp2_session_mem_recv(session_.get(), buffer.data(),
                                     static_cast<std::size_t>(size)) == size,
            "its answer is no HTTP/2");
}

}  // namespace dynamo::bench
