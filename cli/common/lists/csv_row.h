// Splits one row of a CSV file into cells while its bytes arrive.
//
//     a,"b ""c""",d  ->  a | b "c" | d
//
// Shape:   a row ends in LF, CR LF or CR outside of quotes, or with the file
// Threads: a plain value
// Errors:  problem() if the quotes can be read in more than one way
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace dynamo::cli {

class CsvRow {
  public:
    /// `spaced`: spaces after a delimiter do not belong to the next cell.
    explicit CsvRow(char delimiter, bool spaced = false) : delimiter_(delimiter), spaced_(spaced) {}

    /// Reads `here`, which begins at the row and has grown since the last call. Returns whether the
    /// row is whole, with its line end. `last`: nothing follows.
    [[nodiscard]] bool read(std::string_view here, bool last);

    /// Returns how many bytes were read: the length of the row when it is whole.
    [[nodiscard]] std::size_t length() const { return at_; }
    [[nodiscard]] char delimiter() const { return delimiter_; }
    [[nodiscard]] std::vector<std::string>& cells() { return cells_; }
    [[nodiscard]] const std::vector<std::string>& cells() const { return cells_; }
    /// Whether all cells are empty. A cell in quotes is never empty.
    [[nodiscard]] bool is_blank() const;
    [[nodiscard]] bool is_in_quotes() const { return state_ == State::quoted; }
    /// Returns the line end: "\n", "\r\n", "\r", or "" at the end of the file.
    [[nodiscard]] std::string_view line_end() const { return line_end_; }
    /// Returns why the row cannot be read; empty if it can.
    [[nodiscard]] const std::string& problem() const { return problem_; }

  private:
    enum class State : std::uint8_t {
        begun,   ///< a cell without any byte
        plain,   ///< a cell without quotes
        quoted,  ///< between quotes
        closed,  ///< after a quote that ends the cell, or is the first of two
        cr,      ///< after a CR; a LF may follow
        ended,
    };

    void read_byte(char byte);
    void end_cell();
    void read_run(std::string_view here);

    char delimiter_;
    bool spaced_;
    State state_ = State::begun;
    std::size_t at_ = 0;  ///< the next byte
    std::vector<std::string> cells_{1};
    bool has_quotes_ = false;
    std::string_view line_end_;
    std::string problem_;
};

}  // namespace dynamo::cli
