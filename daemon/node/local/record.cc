#include "daemon/node/local/record.h"

#include "libdynamo/base/check.h"
#include "libdynamo/base/hash.h"
#include "libdynamo/base/numbers.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

constexpr char whole_format = 1;
constexpr char partial_format = 2;
constexpr char whole_format_with_calls = 3;
constexpr char partial_format_with_calls = 4;
constexpr std::size_t head_bytes = 1 + 8 + 8;
constexpr std::size_t checksum_bytes = 8;
constexpr std::size_t max_size_bytes = 4;
constexpr unsigned size_bits_per_byte = 7;
constexpr unsigned size_continues = 1U << size_bits_per_byte;

std::uint64_t checksum_of(BytesView row, BytesView body) { return checksum(body, checksum(row)); }

void append_size(Bytes& out, std::size_t size) {
    for (; size >= size_continues; size >>= size_bits_per_byte)
        out += static_cast<char>(size % size_continues | size_continues);
    out += static_cast<char>(size);
}

/// Where the calls are. The object follows them.
struct CallsExtent {
    std::size_t begin = head_bytes;
    std::size_t size = 0;
    [[nodiscard]] std::size_t end() const { return begin + size; }
};

/// The checksum follows the head, so the size cannot be read beyond the record.
CallsExtent calls_extent(BytesView record_bytes) {
    CallsExtent calls;
    if (record_bytes[0] < whole_format_with_calls) return calls;
    for (std::size_t at = 0; at < max_size_bytes; ++at) {
        const auto byte = static_cast<unsigned char>(record_bytes[calls.begin++]);
        calls.size |= std::size_t{byte % size_continues} << (at * size_bits_per_byte);
        if (byte < size_continues) break;
    }
    return calls;
}

}  // namespace

Bytes encode_record(BytesView row, const Record& record) {
    return encode_record(row, record, wire::encode(record.object));
}

Bytes encode_record(BytesView row, const Record& record, BytesView object, BytesView calls) {
    Bytes out;
    out.reserve(head_bytes + max_size_bytes + calls.size() + object.size() + checksum_bytes);
    if (calls.empty())
        out += record.partial ? partial_format : whole_format;
    else
        out += record.partial ? partial_format_with_calls : whole_format_with_calls;
    append_number(out, record.own_birth);
    append_number(out, record.own_run);
    if (!calls.empty()) {
        append_size(out, calls.size());
        out += calls;
    }
    out += object;
    append_number(out, checksum_of(row, out));
    return out;
}

bool is_partial(BytesView record_bytes) {
    return record_bytes[0] == partial_format || record_bytes[0] == partial_format_with_calls;
}

Result<BytesView> object_bytes(BytesView row, BytesView record_bytes) {
    if (record_bytes.size() < head_bytes + checksum_bytes)
        return fail(Code::corrupt, "a stored record is too short to be one");
    const BytesView body = record_bytes.substr(0, record_bytes.size() - checksum_bytes);
    if (number_at(record_bytes, body.size()) != checksum_of(row, body))
        return fail(Code::corrupt, "a stored record's checksum does not match");
    const std::size_t begin = calls_extent(record_bytes).end();
    if (body[0] < whole_format || body[0] > partial_format_with_calls || begin > body.size())
        return fail(Code::corrupt, "a stored record is of an unknown format");
    return body.substr(begin);
}

BytesView known_object_bytes(BytesView record_bytes) {
    DYN_CHECK(record_bytes.size() >= head_bytes + checksum_bytes);
    return record_bytes.substr(0, record_bytes.size() - checksum_bytes)
        .substr(calls_extent(record_bytes).end());
}

BytesView calls_bytes(BytesView record_bytes) {
    const CallsExtent calls = calls_extent(record_bytes);
    return record_bytes.substr(calls.begin, calls.size);
}

std::size_t content_bytes(BytesView row, BytesView record_bytes) {
    return row.size() - position_bytes + record_bytes.size() - calls_extent(record_bytes).begin -
           checksum_bytes;
}

StoredState StoredState::of(const Object& object) {
    if (object.empty()) return {};
    const Bytes calls = wire::encode_calls(object);
    const Bytes encoded = wire::encode(object);
    return {calls + encoded, calls.size(), encoded.size(), calls.size()};
}

Result<Record> decode_record(BytesView row, BytesView bytes) {
    const auto object = object_bytes(row, bytes);
    if (!object) return std::unexpected(object.error());
    auto decoded = wire::decode_object(*object, calls_bytes(bytes));
    if (!decoded) return fail(Code::corrupt, "a stored record: " + decoded.error().message);
    return Result<Record>(std::in_place, std::move(*decoded), number_at(bytes, 1),
                          number_at(bytes, 9), is_partial(bytes));
}

}  // namespace dynamo
