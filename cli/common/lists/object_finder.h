// Finds the JSON objects of a list in the text that has arrived.
//
// An object is usually on one line, but can also span several lines, as jq(1) prints it, and be in
// an array with commas. An invalid object affects only its own line.
//
// Threads: a plain value
// Errors:  an invalid object is returned unchanged; parsing it gives the error
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "cli/common/lists/line.h"

namespace dynamo::cli {

class ObjectFinder {
  public:
    explicit ObjectFinder(std::size_t longest) : longest_(longest) {}

    /// Returns the next object of `here`, which begins where `taken` of the last call ended. None:
    /// more text is needed, or, if `last` is true, nothing is left.
    [[nodiscard]] std::optional<Line> next(std::string_view here, bool last, std::size_t& taken);

  private:
    enum class State : std::uint8_t {
        between,  ///< objects
        object,
        other,  ///< other text, up to the end of its line
        ended,  ///< the item is complete; the rest of its line is not known yet
        broken  ///< the item ends here, but is incomplete
    };

    void skip_filler(std::string_view here, std::size_t& taken);
    void scan(std::string_view item);
    void scan_byte(std::string_view item);
    /// Returns the length of the item, with text after it that does not belong there; none if its
    /// end has not arrived.
    [[nodiscard]] std::optional<std::size_t> length(std::string_view here, bool last) const;
    void count_lines(std::string_view passed);

    std::size_t longest_;
    std::uint64_t line_ = 1;  ///< line of the next byte
    char before_ = '\n';      ///< the last byte that was read
    State state_ = State::between;
    // State of the current item:
    std::size_t scanned_ = 0;
    unsigned depth_ = 0;
    bool in_string_ = false;
    bool escaped_ = false;
    bool at_line_start_ = false;
    bool was_told_ = false;  ///< it is too long and was returned as such
};

}  // namespace dynamo::cli
