// How a Writer writes (codec.h). Every message has dozens of short elements, so the shortest forms
// are written here; msgpack's packer writes the others.
#define MSGPACK_NO_BOOST
#include <bit>
#include <cstring>
#include <msgpack.hpp>
#include <utility>

#include "libdynamo/base/check.h"
#include "libdynamo/base/numbers.h"
#include "libdynamo/wire/codec.h"

namespace dynamo::wire {
namespace {

/// The output of msgpack's packer: appends to a string.
class Appender {
  public:
    explicit Appender(Bytes& out) : out_(out) {}
    void write(const char* octets, std::size_t count) { out_.append(octets, count); }

  private:
    Bytes& out_;
};

/// A packer has only a reference to its buffer, so creating one costs nothing. Not inlined, because
/// few elements need it, and registers would be saved for it each time.
template <typename Pack>
[[gnu::noinline]] void pack(Bytes& out, Pack&& how) {
    Appender appender(out);
    msgpack::packer<Appender> packer(appender);
    std::forward<Pack>(how)(packer);
}

/// Returns a length as msgpack represents it; our own buffers are always much smaller.
std::uint32_t length_of(std::size_t count) {
    DYN_CHECK(count <= UINT32_MAX);
    return static_cast<std::uint32_t>(count);
}

[[gnu::noinline, gnu::cold]] void grow(Bytes& out, std::size_t size) { out.reserve(size); }

/// Lets `write` append up to `most` bytes; it returns the end of what it wrote. An element takes
/// half as many instructions as with std::string's own functions, which are not compiled into this.
/// It is flattened, or each element would call reserve() for nothing.
template <typename Write>
[[gnu::always_inline, gnu::flatten]] inline void append(Bytes& out, std::size_t most,
                                                        const Write& write) {
    const std::size_t before = out.size();
    if (out.capacity() - before < most) grow(out, before + most);
    if (out.capacity() < before + most) std::unreachable();
    out.resize_and_overwrite(before + most, [&](char* bytes, std::size_t) {
        return static_cast<std::size_t>(write(bytes + before) - bytes);
    });
}

[[gnu::always_inline]] inline void append_byte(Bytes& out, std::uint64_t byte) {
    append(out, 1, [byte](char* at) {
        *at = static_cast<char>(byte);
        return at + 1;
    });
}

/// Appends a head and a number, its highest byte first.
template <typename Number>
void append_number_after(char head, Bytes& out, std::uint64_t value) {
    append(out, 1 + sizeof(Number), [=](char* at) {
        *at = head;
        auto number = static_cast<Number>(value);
        if constexpr (std::endian::native == std::endian::little) number = std::byteswap(number);
        std::memcpy(at + 1, &number, sizeof number);
        return at + 1 + sizeof number;
    });
}

}  // namespace

void Writer::array(std::size_t count) {
    if (count < 16) return append_byte(out_, 0x90 | count);
    pack(out_, [&](auto& packer) { packer.pack_array(length_of(count)); });
}

void Writer::map(std::size_t count) {
    if (count < 16) return append_byte(out_, 0x80 | count);
    pack(out_, [&](auto& packer) { packer.pack_map(length_of(count)); });
}

void Writer::number(std::uint64_t value) {
    if (value < 0x80) return append_byte(out_, value);
    if (value <= UINT8_MAX) return append_number_after<std::uint8_t>('\xcc', out_, value);
    if (value <= UINT16_MAX) return append_number_after<std::uint16_t>('\xcd', out_, value);
    if (value <= UINT32_MAX) return append_number_after<std::uint32_t>('\xce', out_, value);
    append_number_after<std::uint64_t>('\xcf', out_, value);
}

void Writer::signed_number(std::int64_t value) {
    if (value >= 0) return number(static_cast<std::uint64_t>(value));
    pack(out_, [&](auto& packer) { packer.pack_int64(value); });
}

void Writer::real(double value) {
    // pack_double() is not used: it writes whole numbers as integers, even those above
    // max_client_number.
    const auto bits = std::bit_cast<std::uint64_t>(value);
    out_ += '\xcb';
    append_big_endian(out_, bits);
}

void Writer::boolean(bool value) { append_byte(out_, value ? 0xc3 : 0xc2); }

void Writer::nil() { append_byte(out_, 0xc0); }

void Writer::bin(BytesView value) {
    if (value.size() <= UINT8_MAX)
        return append(out_, 2 + value.size(), [&](char* at) {
            *at = '\xc4';
            at[1] = static_cast<char>(value.size());
            return at + 2 + value.copy(at + 2, value.size());
        });
    bin_head(value.size());
    out_.append(value);
}

void Writer::bin_head(std::size_t size) {
    pack(out_, [&](auto& packer) { packer.pack_bin(length_of(size)); });
}

void Writer::str(std::string_view value) {
    if (value.size() < 32)
        return append(out_, 1 + value.size(), [&](char* at) {
            *at = static_cast<char>(0xa0 | value.size());
            return at + 1 + value.copy(at + 1, value.size());
        });
    pack(out_, [&](auto& packer) { packer.pack_str(length_of(value.size())); });
    out_.append(value);
}

}  // namespace dynamo::wire
