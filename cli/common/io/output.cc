#include "cli/common/io/output.h"

#include <fmt/format.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <nlohmann/json.hpp>

#include "cli/common/io/exit.h"
#include "cli/common/io/interrupt.h"
#include "libdynamo/text/utf8.h"

namespace dynamo::cli {
namespace {

// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables)
bool notes_are_silent = false;

bool write_all(int descriptor, std::string_view octets) {
    while (!octets.empty()) {
        const ssize_t written = ::write(descriptor, octets.data(), octets.size());
        if (written > 0) {
            octets.remove_prefix(static_cast<std::size_t>(written));
        } else if (written < 0 && errno == EAGAIN) {
            // Another program has made the shared terminal non-blocking.
            pollfd ready{descriptor, POLLOUT, 0};
            ::poll(&ready, 1, -1);
        } else if (written < 0 && errno != EINTR) {
            return false;
        }
    }
    return true;
}

/// Escapes control characters that JSON leaves as they are.
std::string without_controls(std::string json) {
    const auto is_suspect = [](char c) { return c == '\x7F' || c == '\xC2'; };
    auto at = std::ranges::find_if(json, is_suspect);
    if (at == json.end()) {
        return json;
    }
    std::string out;
    for (auto from = json.begin();; at = std::find_if(at, json.end(), is_suspect)) {
        out.append(from, at);
        if (at == json.end()) {
            return out;
        }
        const bool is_c1 = is_c1_control({at, json.end()});
        const auto next = at + (is_c1 ? 2 : 1);
        out += is_c1 || *at == '\x7F'
                   ? fmt::format("\\u{:04x}", static_cast<unsigned char>(*(next - 1)))
                   : std::string(at, next);
        from = at = next;
    }
}

}  // namespace

bool write_out(std::string_view bytes) {
    if (lost_output() == 0 && !write_all(STDOUT_FILENO, bytes)) {
        note_lost_output(errno);
    }
    return lost_output() == 0;
}

bool reader_is_gone() {
    pollfd output{STDOUT_FILENO, 0, 0};
    return ::poll(&output, 1, 0) == 1 && (output.revents & POLLERR) != 0;
}

int print(std::string_view text) { return write_out(text) ? exits::done : exits::server; }

void write_error(std::string_view text) { static_cast<void>(write_all(STDERR_FILENO, text)); }

void write_note(std::string_view text) {
    if (!notes_are_silent) {
        write_error(text);
    }
}

void silence_notes() { notes_are_silent = true; }

std::string shortened(const std::string& text) {
    constexpr std::size_t shown = 64;
    if (text.size() <= shown) {
        return text;
    }
    // Do not cut within a character.
    std::size_t end = shown;
    while (end > shown - 4 && (static_cast<unsigned char>(text[end]) & 0xC0u) == 0x80) {
        --end;
    }
    return fmt::format("{}... ({} bytes)", text.substr(0, end), text.size());
}

std::size_t width_of(std::string_view text) {
    return static_cast<std::size_t>(std::ranges::count_if(
        text, [](char c) { return (static_cast<unsigned char>(c) & 0xC0u) != 0x80; }));
}

std::string padded(std::string_view text, std::size_t width) {
    std::string out(text);
    const std::size_t used = width_of(text);
    out.append(width > used ? width - used : 0, ' ');
    return out;
}

Result<std::string> from_base64_text(std::string_view text) {
    std::string out;
    if (!from_loose_base64(text, out)) {
        return fail(Code::bad_request, "this is not base64");
    }
    return out;
}

Result<std::string> from_hex_text(std::string_view text) {
    std::string out;
    if (!from_hex(text, out)) {
        return fail(Code::bad_request, "this is not an even number of hexadecimal digits");
    }
    return out;
}

std::string dumped(const nlohmann::ordered_json& json) {
    std::string text = json.dump(-1, ' ', false, nlohmann::ordered_json::error_handler_t::replace);
    return without_controls(std::move(text));
}

void put_bytes(nlohmann::ordered_json& object, const std::string& name, std::string_view octets) {
    if (is_utf8(octets)) {
        object[name] = std::string(octets);
    } else {
        object[name + "_b64"] = to_padded_base64(octets);
    }
}

nlohmann::ordered_json error_fields(const Error& error) {
    nlohmann::ordered_json fields = {{"code", name_of(error.code)},
                                     {"exit", exit_status_of(error)},
                                     {"retryable", is_retryable(error.code)},
                                     {"applied", name_of(error.applied)},
                                     {"message", as_utf8(error.message)}};
    if (!error.node.empty()) {
        fields["node"] = as_utf8(error.node);
    }
    return fields;
}

void Table::add(std::vector<std::string> row) {
    row.resize(columns_.size());
    rows_.push_back(std::move(row));
}

std::string Table::text() const {
    std::vector<std::size_t> widths;
    for (std::size_t at = 0; at < columns_.size(); ++at) {
        std::size_t width = width_of(columns_[at].title);
        for (const auto& row : rows_) {
            width = std::max(width, width_of(row[at]));
        }
        widths.push_back(width);
    }
    std::string out;
    const auto add_line = [&](const auto& cell) {
        std::string line;
        for (std::size_t at = 0; at < columns_.size(); ++at) {
            const std::string text = cell(at);
            const std::string space(widths[at] - width_of(text), ' ');
            line += at == 0 ? "" : "  ";
            line += columns_[at].right ? space + text : text + space;
        }
        line.erase(line.find_last_not_of(' ') + 1);
        out += line + "\n";
    };
    add_line([&](std::size_t at) { return columns_[at].title; });
    for (const auto& row : rows_) {
        add_line([&](std::size_t at) { return row[at]; });
    }
    return out;
}

std::string Table::tsv() const {
    std::string out;
    for (const auto& row : rows_) {
        out += fmt::format("{}\n", fmt::join(row, "\t"));
    }
    return out;
}

bool colour_wanted() {
    const char* refused = std::getenv("NO_COLOR");
    const char* terminal = std::getenv("TERM");
    const bool dumb = !terminal || std::string_view(terminal) == "dumb";
    return !(refused && *refused) && !dumb && ::isatty(STDOUT_FILENO) == 1;
}

}  // namespace dynamo::cli
