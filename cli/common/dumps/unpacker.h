// Decompresses gzip input; other input is passed on unchanged.
//
// Threads: one owner
// Errors:  corrupt for damaged or truncated input; bad_request for zstd, xz, bzip2 and lz4, with
//          the command to decompress it
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "dynamo/error.h"

namespace dynamo::cli {

class Unpacker {
  public:
    Unpacker();
    Unpacker(Unpacker&& other) noexcept;
    Unpacker& operator=(Unpacker&& other) noexcept;
    ~Unpacker();

    /// Decompresses `bytes`, the next part of the input, and appends the result. `ended`: they are
    /// the last part.
    [[nodiscard]] Result<void> unpack(std::string_view bytes, bool ended, std::string& out);

  private:
    enum class Kind : std::uint8_t { unknown, plain, gzip };
    struct Inflater;

    [[nodiscard]] Result<void> recognise(bool ended);
    [[nodiscard]] Result<void> inflate(std::string_view bytes, bool ended, std::string& out);

    Kind kind_ = Kind::unknown;
    std::string first_;  ///< the beginning, until its format is known
    std::unique_ptr<Inflater> inflater_;
};

}  // namespace dynamo::cli
