#include "cli/common/lists/lines.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "cli/common/lists/json_item.h"
#include "cli/common/lists/printed_lists.h"

namespace dynamo::cli {
namespace {

/// Replaces a JSON object by its key. Returns false for the last line of a page, which has none.
bool take_key(Line& line) {
    KeyObject object = key_object(line.text);
    if (object.kind == KeyObject::Kind::none) {
        const auto parsed = object_from(line.text);
        object.wrong = parsed ? bytes_in(*parsed, "key").error() : parsed.error();
    }
    line.object = std::exchange(line.text, std::move(object.key));
    line.is_key = true;
    line.wrong = std::move(object.wrong);
    line.unknown_fields = std::move(object.unknown_fields);
    return object.kind != KeyObject::Kind::end;
}

bool is_end(const Line& line) {
    return line.text.starts_with("{\"schema\"") &&
           key_object(line.text).kind == KeyObject::Kind::end;
}

/// Returns why a finder refuses its list; none for those that never do.
const std::optional<Error>& failure_of(const auto& finder) {
    static const std::optional<Error> none;
    return std::visit(
        [](const auto& found) -> const std::optional<Error>& {
            if constexpr (requires { found.failure(); }) {
                return found.failure();
            } else {
                return none;
            }
        },
        finder);
}

}  // namespace

std::optional<Line> ExactFinder::next(std::string_view here, bool last, std::size_t& taken) {
    taken = 0;
    for (;;) {
        const std::string_view rest = here.substr(taken);
        auto end = rest.find(separator_, scanned_);
        const bool whole = end != std::string_view::npos;
        if (!whole) {
            scanned_ = rest.size();
            end = rest.size();
            if (!(last && end > 0) && end <= longest_) {
                return std::nullopt;
            }
        }
        taken += whole ? end + 1 : end;
        scanned_ = 0;
        if (std::exchange(skipping_, !whole && !last)) {
            continue;
        }
        constexpr std::size_t shown = 1024;
        const bool over = end > longest_;
        return Line{.number = ++number_,
                    .text = std::string(rest.substr(0, over ? std::min(longest_, shown) : end)),
                    .too_long = over};
    }
}

Result<LineReader> LineReader::open(const std::string& source, char separator, std::size_t longest,
                                    ListKind kind, const ListFormat& format) {
    if (source != "-" && !source.starts_with("@")) {
        return fail(Code::bad_request,
                    fmt::format("write - for stdin or @FILE for a file, not '{}'", source));
    }
    auto opened =
        source == "-" ? Result<Source>(Source::of_stdin()) : Source::open(source.substr(1));
    if (!opened) {
        return std::unexpected(opened.error());
    }
    if (kind == ListKind::exact || separator == '\0') {
        return LineReader(std::move(*opened), ListKind::exact, ExactFinder(separator, longest),
                          longest);
    }
    opened->expect_text();
    const bool is_table = format.columns.are_given() || (format.is_csv && kind != ListKind::keys);
    Finder finder = is_table                    ? Finder(CsvFinder(kind, longest, format))
                    : kind == ListKind::objects ? Finder(ObjectFinder(longest))
                                                : Finder(TextFinder(kind, format.is_tsv, longest));
    LineReader reader(std::move(*opened), kind, std::move(finder), longest);
    reader.may_be_csv_ = format.is_csv;
    if (const auto checked = reader.check_file(); !checked) {
        return std::unexpected(checked.error());
    }
    return reader;
}

/// Reads the whole file first, so that an invalid list is refused before anything is done.
Result<void> LineReader::check_file() {
    if (!is_text() || !source_.rewind()) {
        return {};
    }
    looked_ahead_ = true;
    const Finder fresh = finder_;
    while (!at_end() && is_text()) {
        while (next()) {
        }
        if (const auto filled = fill(std::chrono::milliseconds(1000)); !filled) {
            return filled;
        }
    }
    finder_ = fresh;
    knows_form_ = false;
    static_cast<void>(source_.rewind());
    return {};
}

/// Treats keys or pairs as JSON if it begins with an object over several lines, or with an array,
/// and as CSV if it has the titles of a tool, or if that is wanted and one title is for the keys.
bool LineReader::knows_form() {
    if (knows_form_ || kind_ == ListKind::exact || std::holds_alternative<CsvFinder>(finder_)) {
        return true;
    }
    std::string_view here = source_.here();
    here.remove_prefix(here.starts_with(byte_order_mark) ? byte_order_mark.size() : 0);
    const auto titled = may_be_csv_ ? CsvFinder::has_titles(source_.here(), source_.ended())
                                    : has_printed_titles(here, source_.ended());
    if (titled == true) {
        finder_ = CsvFinder(kind_ == ListKind::objects ? ListKind::pairs : kind_, longest_);
        if (kind_ == ListKind::keys && !may_be_csv_) {
            guessed_titles_ = here.substr(0, here.find_first_of("\r\n"));
        }
    }
    if (titled != false || kind_ == ListKind::objects) {
        knows_form_ = titled.has_value();
        return knows_form_;
    }
    here.remove_prefix(std::min(here.find_first_not_of("\r\n"), here.size()));
    const bool is_pair = kind_ != ListKind::keys && here.substr(0, here.find('\n')).contains('\t');
    const JsonStart start = is_pair ? JsonStart::no : json_start(here, source_.ended());
    if (start == JsonStart::unknown) {
        return false;
    }
    knows_form_ = true;
    if (start == JsonStart::yes) {
        finder_ = ObjectFinder(longest_);
    }
    return true;
}

std::optional<Line> LineReader::next() {
    if (!knows_form() || (is_text() && !looked_ahead_)) {
        return std::nullopt;
    }
    for (;;) {
        std::size_t taken = 0;
        auto line = std::visit(
            [&](auto& finder) { return finder.next(source_.here(), source_.ended(), taken); },
            finder_);
        source_.take(taken);
        const bool is_object = std::holds_alternative<ObjectFinder>(finder_);
        if (line && is_object && !line->too_long &&
            (kind_ == ListKind::objects ? is_end(*line) : !take_key(*line))) {
            continue;
        }
        return line;
    }
}

/// Checks what a pipe has ready, so that a short invalid list is refused before its first item is
/// used.
Result<void> LineReader::look_ahead() {
    constexpr std::size_t enough = 1u << 20;
    while (source_.here().size() < enough) {
        const auto more = source_.fill(std::chrono::milliseconds(0));
        if (!more) {
            return std::unexpected(more.error());
        }
        if (!*more) {
            break;
        }
    }
    const auto probe = [this](auto finder) {
        std::size_t taken = 0;
        for (std::string_view here = source_.here(); finder.next(here, source_.ended(), taken);) {
            here.remove_prefix(taken);
        }
        // Only complete quotes show what kind of list this is.
        looked_ahead_ =
            !finder.is_in_quotes() || source_.ended() || source_.here().size() >= enough;
        return finder.failure() ? std::unexpected(*finder.failure()) : Result<void>();
    };
    const auto* csv = std::get_if<CsvFinder>(&finder_);
    return csv ? probe(*csv) : probe(std::get<TextFinder>(finder_));
}

Result<void> LineReader::fill(std::chrono::milliseconds wait) {
    if (const auto& failure = failure_of(finder_)) {
        return std::unexpected(*failure);
    }
    const auto filled = source_.fill(wait);
    if (!filled) {
        return std::unexpected(filled.error());
    }
    const bool is_new = *filled || source_.ended();
    return is_new && !looked_ahead_ && knows_form() && is_text() ? look_ahead() : Result<void>();
}

std::string LineReader::remark() const {
    if (const auto* csv = std::get_if<CsvFinder>(&finder_)) {
        return csv->remark();
    }
    const auto* text = std::get_if<TextFinder>(&finder_);
    return text && text->had_header()
               ? "the first line, 'key TAB value', was taken for a header and left out; write it "
                 "as "
                 "JSON to store it"
               : "";
}

}  // namespace dynamo::cli
