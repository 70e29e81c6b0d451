// Converts text to UTF-8.
//
// Only UTF-16 is converted: with a byte-order mark, or with every second byte NUL, which no other
// text has. All other bytes are kept, also those that are not UTF-8.
//
// Threads: one owner
// Errors:  bad_request for truncated or damaged UTF-16
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "dynamo/error.h"

namespace dynamo {

class TextDecoder {
  public:
    enum class Coding : std::uint8_t { unknown, plain, little, big };

    /// With `unknown` the first bytes decide.
    explicit TextDecoder(Coding coding = Coding::unknown) : coding_(coding) {}
    /// Appends the text of `bytes` to `out`; they follow those of the last call. `last`: no more
    /// follow.
    [[nodiscard]] Result<void> decode(std::string_view bytes, bool last, std::string& out);

    /// Whether text that begins with `bytes` would be converted.
    [[nodiscard]] static bool would_turn(std::string_view bytes);

  private:
    [[nodiscard]] static Coding coding_of(std::string_view bytes);
    [[nodiscard]] Result<void> take_unit(unsigned unit, std::string& out);

    Coding coding_;
    std::string rest_;         ///< bytes that are too few to decide, or half a unit
    unsigned high_half_ = 0;   ///< a surrogate that needs its second half
    std::uint64_t units_ = 0;  ///< units read so far, for messages
};

}  // namespace dynamo
