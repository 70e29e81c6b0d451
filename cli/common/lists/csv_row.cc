#include "cli/common/lists/csv_row.h"

#include <algorithm>

namespace dynamo::cli {

bool CsvRow::is_blank() const {
    return !has_quotes_ && std::ranges::all_of(cells_, [](const std::string& cell) {
        return cell.find_first_not_of(" \t") == std::string::npos;
    });
}

/// Appends the bytes up to the next one that has a meaning.
void CsvRow::read_run(std::string_view here) {
    const char stops[] = {delimiter_, '\r', '\n'};
    const auto end = state_ == State::quoted
                         ? here.find('"', at_)
                         : here.find_first_of(std::string_view(stops, std::size(stops)), at_);
    const auto run = here.substr(at_, end == std::string_view::npos ? end : end - at_);
    cells_.back() += run;
    at_ += run.size();
}

void CsvRow::end_cell() {
    const std::string& cell = cells_.back();
    const auto text = cell.find_first_not_of(' ');
    if (state_ == State::plain && text > 0 && text != std::string::npos && cell[text] == '"') {
        problem_ = "has a space before a double quote";
    }
}

void CsvRow::read_byte(char byte) {
    if (state_ == State::closed && byte == '"') {
        cells_.back() += '"';
        state_ = State::quoted;
    } else if (state_ == State::quoted) {
        state_ = State::closed;
    } else if (state_ == State::begun && byte == '"') {
        has_quotes_ = true;
        state_ = State::quoted;
    } else if (byte == delimiter_) {
        // An empty cell takes one byte here and many in memory. No spreadsheet has more.
        constexpr std::size_t max_cells = 16'384;
        if (cells_.size() == max_cells) {
            problem_ = "has more than 16384 cells";
        }
        end_cell();
        cells_.emplace_back();
        state_ = State::begun;
    } else if (byte == '\n' || byte == '\r') {
        end_cell();
        line_end_ = byte == '\n' ? "\n" : "\r";
        state_ = byte == '\n' ? State::ended : State::cr;
    } else if (state_ == State::closed) {
        problem_ = "has text after a closing double quote";
    }
}

bool CsvRow::read(std::string_view here, bool last) {
    while (state_ != State::ended && problem_.empty() && at_ < here.size()) {
        if (state_ == State::cr) {
            line_end_ = here[at_] == '\n' ? "\r\n" : "\r";
            at_ += here[at_] == '\n' ? 1 : 0;
            state_ = State::ended;
            break;
        }
        const char byte = here[at_];
        if (spaced_ && byte == ' ' && state_ == State::begun && cells_.size() > 1) {
            ++at_;
            continue;
        }
        const bool has_meaning = byte == '"' ? state_ != State::plain
                                             : state_ != State::quoted &&
                                                   (state_ == State::closed || byte == delimiter_ ||
                                                    byte == '\n' || byte == '\r');
        if (has_meaning) {
            ++at_;
            read_byte(byte);
            continue;
        }
        state_ = state_ == State::begun ? State::plain : state_;
        read_run(here);
    }
    if (last && state_ == State::quoted) {
        problem_ = "has a double quote without a closing one";
    } else if (last && state_ != State::ended) {
        end_cell();
        state_ = State::ended;
    }
    return state_ == State::ended || !problem_.empty();
}

}  // namespace dynamo::cli
