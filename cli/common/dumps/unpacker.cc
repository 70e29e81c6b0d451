#include "cli/common/dumps/unpacker.h"

#include <fmt/format.h>
#include <zlib.h>

#include <array>
#include <cerrno>
#include <utility>

namespace dynamo::cli {
namespace {

/// First bytes of compressed files, and the command that decompresses them to standard output.
struct Packing {
    std::string_view magic;
    std::string_view name;
    std::string_view command;
};
constexpr std::string_view gzip_magic = "\x1f\x8b";
constexpr std::array others = {Packing{"\x28\xb5\x2f\xfd", "zstd", "zstdcat"},
                               Packing{std::string_view("\xfd"
                                                        "7zXZ\0",
                                                        6),
                                       "xz", "xzcat"},
                               Packing{"BZh", "bzip2", "bzcat"},
                               Packing{"\x04\x22\x4d\x18", "lz4", "lz4cat"}};
constexpr std::size_t longest_magic = 6;

std::unexpected<Error> damaged(std::string_view how) {
    return fail(Code::corrupt, fmt::format("the input is compressed with gzip, and {}", how));
}

}  // namespace

struct Unpacker::Inflater {
    Inflater() {
        constexpr int gzip_only = 16;
        usable = ::inflateInit2(&stream, gzip_only + MAX_WBITS) == Z_OK;
    }
    Inflater(const Inflater&) = delete;
    Inflater& operator=(const Inflater&) = delete;
    ~Inflater() { ::inflateEnd(&stream); }

    z_stream stream{};
    bool usable = false;
    bool between = false;  ///< between two gzip members
    bool padded = false;   ///< only zeros follow, as on a tape
};

Unpacker::Unpacker() = default;
Unpacker::Unpacker(Unpacker&& other) noexcept = default;
Unpacker& Unpacker::operator=(Unpacker&& other) noexcept = default;
Unpacker::~Unpacker() = default;

Result<void> Unpacker::unpack(std::string_view bytes, bool ended, std::string& out) {
    if (kind_ == Kind::plain) {
        out += bytes;
        return {};
    }
    if (kind_ == Kind::gzip) {
        return inflate(bytes, ended, out);
    }
    first_ += bytes;
    if (const auto recognised = recognise(ended); !recognised || kind_ == Kind::unknown) {
        return recognised;
    }
    return unpack(std::exchange(first_, {}), ended, out);
}

Result<void> Unpacker::recognise(bool ended) {
    if (first_.size() < longest_magic && !ended) {
        return {};
    }
    for (const Packing& packing : others) {
        if (first_.starts_with(packing.magic)) {
            return fail(
                Code::bad_request,
                fmt::format("the input is compressed with {}; decompress it first: {} FILE | {} -",
                            packing.name, packing.command, program_invocation_short_name));
        }
    }
    kind_ = first_.starts_with(gzip_magic) ? Kind::gzip : Kind::plain;
    if (kind_ == Kind::gzip) {
        inflater_ = std::make_unique<Inflater>();
        if (!inflater_->usable) {
            return fail(Code::bad_request, "out of memory while decompressing the input");
        }
    }
    return {};
}

Result<void> Unpacker::inflate(std::string_view bytes, bool ended, std::string& out) {
    z_stream& stream = inflater_->stream;
    std::string input(bytes);
    // zlib does not write to its input.
    stream.next_in = reinterpret_cast<Bytef*>(input.data());  // NOLINT(*-reinterpret-cast)
    stream.avail_in = static_cast<uInt>(input.size());
    std::array<char, 65536> chunk;
    bool full = false;  // the output buffer was full, so more output may follow without new input
    while (stream.avail_in > 0 || full) {
        if (inflater_->between) {
            // Several gzip files can be concatenated, with zeros at the end.
            inflater_->padded = inflater_->padded || *stream.next_in == 0;
            if (inflater_->padded && *stream.next_in != 0) {
                return damaged("other data follows it");
            }
            if (inflater_->padded) {
                ++stream.next_in;
                --stream.avail_in;
                continue;
            }
            ::inflateReset(&stream);
            inflater_->between = false;
        }
        stream.next_out = reinterpret_cast<Bytef*>(chunk.data());  // NOLINT(*-reinterpret-cast)
        stream.avail_out = chunk.size();
        const int result = ::inflate(&stream, Z_NO_FLUSH);
        if (result != Z_OK && result != Z_STREAM_END && result != Z_BUF_ERROR) {
            return damaged("damaged");
        }
        out.append(chunk.data(), chunk.size() - stream.avail_out);
        full = stream.avail_out == 0 && result != Z_STREAM_END;
        inflater_->between = result == Z_STREAM_END;
    }
    return ended && !inflater_->between ? damaged("truncated") : Result<void>();
}

}  // namespace dynamo::cli
