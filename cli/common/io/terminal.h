// Prints stored data safely: on a terminal, control characters are shown instead of obeyed.
//
// Threads: any, one at a time
// Errors:  a write that fails returns false
#pragma once

#include <string>
#include <string_view>

namespace dynamo::cli {

/// Writes to stdout: unchanged, but on a terminal through for_terminal().
bool write_data(std::string_view bytes);
/// The same for a value that stands alone: on a terminal its last line is ended.
bool write_value(std::string_view value);

/// Keeps line ends and TABs; shows other control characters and bytes that are not UTF-8 as \xNN.
[[nodiscard]] std::string for_terminal(std::string_view bytes);

/// The size of the terminal at stdout; 0: there is none.
struct TerminalSize {
    std::size_t columns = 0;
    std::size_t rows = 0;
};
[[nodiscard]] TerminalSize terminal_size();

}  // namespace dynamo::cli
