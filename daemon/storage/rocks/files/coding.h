// Numbers and strings as RocksDB's files have them: lowest byte first, or as varints.
//
// Threads: plain values
#pragma once

#include <cstdint>

#include "libdynamo/base/bytes.h"

namespace dynamo::rocks {

inline constexpr unsigned varint_bits = 7;
inline constexpr std::uint64_t varint_more = 1U << varint_bits;

inline void append_fixed(Bytes& out, std::uint64_t number, std::size_t bytes) {
    for (std::size_t at = 0; at < bytes; ++at) out += static_cast<char>(number >> (8 * at));
}

inline void append_varint(Bytes& out, std::uint64_t number) {
    for (; number >= varint_more; number >>= varint_bits)
        out += static_cast<char>(number | varint_more);
    out += static_cast<char>(number);
}

inline void append_sized(Bytes& out, BytesView bytes) {
    append_varint(out, bytes.size());
    out += bytes;
}

/// Takes fields off the front. Beyond the end they are empty or 0, and the decoder has failed.
class Decoder {
  public:
    explicit Decoder(BytesView bytes) : left_(bytes) {}

    BytesView bytes(std::uint64_t size) {
        if (size > left_.size()) {
            fail();
            return {};
        }
        const BytesView taken = left_.substr(0, size);
        left_.remove_prefix(size);
        return taken;
    }
    std::uint64_t fixed(std::size_t size) {
        std::uint64_t number = 0;
        unsigned shift = 0;
        for (const char byte : bytes(size)) {
            number |= std::uint64_t{static_cast<unsigned char>(byte)} << shift;
            shift += 8;
        }
        return number;
    }
    std::uint64_t varint() {
        std::uint64_t number = 0;
        for (unsigned shift = 0; shift < 64; shift += varint_bits) {
            const std::uint64_t byte = fixed(1);
            number |= (byte % varint_more) << shift;
            if (byte < varint_more) return number;
        }
        fail();
        return 0;
    }
    BytesView sized() { return bytes(varint()); }

    void fail() {
        left_ = {};
        has_failed_ = true;
    }
    [[nodiscard]] bool has_failed() const { return has_failed_; }
    [[nodiscard]] bool is_at_end() const { return left_.empty(); }
    [[nodiscard]] BytesView rest() const { return left_; }

  private:
    BytesView left_;
    bool has_failed_ = false;
};

}  // namespace dynamo::rocks
