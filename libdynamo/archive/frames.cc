#include "libdynamo/archive/frames.h"

#include "libdynamo/base/hash.h"
#include "libdynamo/base/numbers.h"

namespace dynamo {
namespace {

constexpr std::size_t front_bytes = 1 + 8 + 4 + 4;
constexpr std::size_t checksum_bytes = 16;
constexpr std::size_t most_key_bytes = 64u << 10;
constexpr std::size_t most_body_bytes = 512u << 20;  // any state that a daemon returns

}  // namespace

std::string sha256_bytes(std::string_view bytes) {
    const Sha256 sum = sha256(bytes);
    return {reinterpret_cast<const char*>(sum.data()), sum.size()};
}

std::string framed(char kind, std::uint64_t number, std::string_view key, std::string_view body) {
    std::string out;
    out.reserve(front_bytes + key.size() + body.size() + checksum_bytes);
    out += kind;
    append_big_endian(out, number, 8);
    append_big_endian(out, key.size(), 4);
    append_big_endian(out, body.size(), 4);
    out += key;
    out += body;
    out += sha256_bytes(out).substr(0, checksum_bytes);
    return out;
}

std::string_view checksum_in(std::string_view part) {
    return part.substr(part.size() - checksum_bytes);
}

Frame frame_of(std::string_view part) {
    const std::size_t key_bytes = big_endian(part.substr(9, 4));
    return {part[0], part.substr(front_bytes, key_bytes),
            part.substr(front_bytes + key_bytes, big_endian(part.substr(13, 4))), checksum_in(part),
            part.size()};
}

Result<std::optional<Frame>> cut_frame(std::string_view here, std::uint64_t number) {
    if (here.size() < front_bytes) return std::nullopt;
    const std::size_t key_bytes = big_endian(here.substr(9, 4));
    const std::size_t body_bytes = big_endian(here.substr(13, 4));
    if (key_bytes > most_key_bytes || body_bytes > most_body_bytes)
        return fail(Code::corrupt, "its length is invalid");
    const std::size_t whole = front_bytes + key_bytes + body_bytes + checksum_bytes;
    if (here.size() < whole) return std::nullopt;
    const std::string_view bytes = here.substr(0, whole);
    const std::string_view checked = bytes.substr(0, whole - checksum_bytes);
    if (sha256_bytes(checked).substr(0, checksum_bytes) != checksum_in(bytes))
        return fail(Code::corrupt, "its checksum does not match");
    if (big_endian(bytes.substr(1, 8)) != number)
        return fail(Code::corrupt, "it has the number of another part");
    return frame_of(bytes);
}

}  // namespace dynamo
