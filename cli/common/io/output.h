// Output of the tools: JSON, tables, bytes.
//
// Only data goes to stdout; messages and errors go to stderr. Columns are the same on a terminal
// and in a pipe.
//
// Threads: any, one at a time
// Errors:  a write that fails, for example because the reader is gone, returns false
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>
#include <vector>

#include "dynamo/error.h"
#include "libdynamo/os/clocks.h"
#include "libdynamo/text/encodings.h"
#include "libdynamo/text/phrases.h"
#include "libdynamo/text/utf8.h"

namespace dynamo::cli {

enum class Format : std::uint8_t { human, json, ndjson, tsv, csv, prom, env };

/// Writes everything to stdout, without a buffer.
bool write_out(std::string_view bytes);
/// Returns whether stdout is a pipe that no process reads any more.
[[nodiscard]] bool reader_is_gone();
/// Writes everything to stdout; returns the exit code.
int print(std::string_view text);
/// Writes everything to stderr.
void write_error(std::string_view text);
/// Writes progress, a summary or a hint to stderr; nothing after silence_notes().
void write_note(std::string_view text);
/// Drops all further notes, for --quiet. The process has one such state.
void silence_notes();

// ---------------------------------------------------------------------------------------- text

/// Shortens long text to its first 64 bytes and its length.
[[nodiscard]] std::string shortened(const std::string& text);
/// Returns the width on a terminal, one column per code point.
[[nodiscard]] std::size_t width_of(std::string_view text);
/// Pads `text` with spaces to `width` columns.
[[nodiscard]] std::string padded(std::string_view text, std::size_t width);

/// Decodes both base64 alphabets, with or without padding.
[[nodiscard]] Result<std::string> from_base64_text(std::string_view text);

[[nodiscard]] Result<std::string> from_hex_text(std::string_view text);

// ---------------------------------------------------------------------------------------- JSON

/// Returns one line of JSON. Bytes that are not UTF-8 are replaced; this never throws.
[[nodiscard]] std::string dumped(const nlohmann::ordered_json& json);
/// Sets `name` to the bytes, or `name`_b64 if they are not UTF-8.
void put_bytes(nlohmann::ordered_json& object, const std::string& name, std::string_view octets);
/// Returns code, exit, retryable, applied, message and, if known, node.
[[nodiscard]] nlohmann::ordered_json error_fields(const Error& error);

// --------------------------------------------------------------------------------------- tables

/// A table with aligned columns; `right` columns are right-aligned.
class Table {
  public:
    struct Column {
        std::string title;
        bool right = false;
    };
    explicit Table(std::vector<Column> columns) : columns_(std::move(columns)) {}
    void add(std::vector<std::string> row);
    [[nodiscard]] std::string text() const;
    /// Returns one line per row, with cells separated by TABs and without titles.
    [[nodiscard]] std::string tsv() const;
    [[nodiscard]] const std::vector<Column>& columns() const { return columns_; }
    [[nodiscard]] const std::vector<std::vector<std::string>>& rows() const { return rows_; }

  private:
    std::vector<Column> columns_;
    std::vector<std::vector<std::string>> rows_;
};

/// Whether to print colours: stdout is a terminal, NO_COLOR is not set, and TERM is not dumb.
[[nodiscard]] bool colour_wanted();

}  // namespace dynamo::cli
