// Splits what a caller sends into commands: arrays of bulk strings, or lines of words.
//
// Threads: value type
// Errors:  bad_request with Redis' text; the connection cannot go on
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "dynamo/error.h"

namespace dynamo::cli::redis {

using Words = std::vector<std::string>;

/// Accepts only the shortest decimal form, as Redis does.
[[nodiscard]] std::optional<std::int64_t> integer_in(std::string_view text);
[[nodiscard]] std::string lower(std::string text);

struct RequestLimits {
    std::size_t words = 0;
    std::size_t bytes = 0;  ///< of all words of a command
};

class Parser {
  public:
    /// Takes bytes off the front of `input`, up to the end of a command, and returns that. None:
    /// all were taken, and more are needed. A command has at least one word.
    [[nodiscard]] Result<std::optional<Words>> feed(std::string_view& input,
                                                    const RequestLimits& limits);
    [[nodiscard]] bool has_begun() const { return words_left_ > 0 || !line_.empty(); }

  private:
    [[nodiscard]] Result<void> take_line(std::string_view line, const RequestLimits& limits);

    std::string line_;
    Words words_;
    std::size_t words_left_ = 0;
    std::size_t bytes_left_ = 0;  ///< of the last word, and its line end
    std::size_t bytes_ = 0;
};

}  // namespace dynamo::cli::redis
