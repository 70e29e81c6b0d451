#include "cli/common/lists/object_finder.h"

#include <algorithm>

namespace dynamo::cli {
namespace {

constexpr std::string_view line_ends = "\r\n";
constexpr std::string_view mark = "\xEF\xBB\xBF";

bool is_line_end(char byte) { return byte == '\n' || byte == '\r'; }

}  // namespace

void ObjectFinder::count_lines(std::string_view passed) {
    for (const char byte : passed) {
        // CR LF is one line end.
        line_ += byte == '\r' || (byte == '\n' && before_ != '\r') ? 1 : 0;
        before_ = byte;
    }
}

void ObjectFinder::skip_filler(std::string_view here, std::size_t& taken) {
    constexpr std::string_view filler = " \t\r\n,[]";
    for (;;) {
        const auto end = std::min(here.find_first_not_of(filler, taken), here.size());
        count_lines(here.substr(taken, end - taken));
        taken = end;
        if (!here.substr(taken).starts_with(mark)) {
            return;
        }
        taken += mark.size();
    }
}

void ObjectFinder::scan_byte(std::string_view item) {
    const char byte = item[scanned_];
    if (in_string_) {
        if (is_line_end(byte)) {
            state_ = State::broken;
        } else if (escaped_) {
            escaped_ = false;
        } else {
            escaped_ = byte == '\\';
            in_string_ = byte != '"';
        }
    } else if (byte == '"') {
        in_string_ = true;
    } else if (byte == '{' || byte == '[') {
        // If objects begin at the start of a line, the lines inside them are indented.
        const bool next_object = byte == '{' && depth_ > 0 && at_line_start_ && scanned_ > 0 &&
                                 is_line_end(item[scanned_ - 1]);
        state_ = next_object ? State::broken : state_;
        ++depth_;
    } else if ((byte == '}' || byte == ']') && --depth_ == 0) {
        state_ = State::ended;
    }
}

void ObjectFinder::scan(std::string_view item) {
    if (state_ == State::other) {
        const auto end = item.find_first_of(line_ends, scanned_);
        scanned_ = std::min(end, item.size());
        state_ = end == std::string_view::npos ? state_ : State::broken;
    }
    while (state_ == State::object && scanned_ < item.size()) {
        scan_byte(item);
        scanned_ += state_ == State::broken ? 0 : 1;
    }
}

std::optional<std::size_t> ObjectFinder::length(std::string_view here, bool last) const {
    if (state_ != State::ended) {
        return state_ == State::broken || last ? std::optional(scanned_) : std::nullopt;
    }
    const auto next = here.find_first_not_of(" \t", scanned_);
    if (next == std::string_view::npos) {
        return last ? std::optional(scanned_) : std::nullopt;
    }
    if (std::string_view("\r\n,]{").find(here[next]) != std::string_view::npos) {
        return scanned_;
    }
    const auto end = here.find_first_of(line_ends, next);
    return end != std::string_view::npos ? std::optional(end)
           : last                        ? std::optional(here.size())
                                         : std::nullopt;
}

std::optional<Line> ObjectFinder::next(std::string_view here, bool last, std::size_t& taken) {
    taken = 0;
    for (;;) {
        if (state_ == State::between) {
            skip_filler(here, taken);
            if (taken == here.size() || (!last && mark.starts_with(here.substr(taken)))) {
                return std::nullopt;
            }
            state_ = here[taken] == '{' ? State::object : State::other;
            at_line_start_ = is_line_end(before_);
        }
        const std::string_view rest = here.substr(taken);
        scan(rest);
        const auto end = length(rest, last);
        const bool over = end.value_or(rest.size()) > longest_;
        if (!end && !over) {
            return std::nullopt;
        }
        const std::string_view text = rest.substr(0, end.value_or(rest.size()));
        constexpr std::size_t shown = 1024;
        Line line{.number = line_,
                  .text = std::string(over ? text.substr(0, std::min(longest_, shown)) : text),
                  .too_long = over};
        const bool was_told = was_told_;
        taken += text.size();
        count_lines(text);
        scanned_ = 0;
        was_told_ = !end;
        if (end) {
            state_ = State::between;
            depth_ = 0;
            in_string_ = escaped_ = false;
        }
        if (!was_told) {
            return line;
        }
    }
}

}  // namespace dynamo::cli
