// Reads bytes from stdin or a file as they arrive, for a reader that finds items in them.
//
// Threads: one owner
// Errors:  bad_request with the reason from the system
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "dynamo/error.h"
#include "libdynamo/text/text_decoder.h"

namespace dynamo::cli {

class Source {
  public:
    /// Reads stdin.
    [[nodiscard]] static Source of_stdin();
    [[nodiscard]] static Result<Source> open(const std::string& path);
    /// Opens "-" for stdin, or the path of a file.
    [[nodiscard]] static Result<Source> named(const std::string& name);
    Source(Source&& other) noexcept;
    Source& operator=(Source&&) = delete;
    ~Source();

    /// Treats further input as text: UTF-16 is converted to UTF-8.
    void expect_text() { decoder_.emplace(); }
    /// Returns to the beginning; false for a pipe, which stays where it is.
    [[nodiscard]] bool rewind();

    /// Returns the bytes that have arrived and were not taken yet.
    [[nodiscard]] std::string_view here() const { return std::string_view(buffer_).substr(taken_); }
    /// Takes this many bytes.
    void take(std::size_t octets) { taken_ += octets; }
    /// Waits up to `wait` for more data and reads it. Returns true if some has arrived. Does
    /// nothing at the end.
    [[nodiscard]] Result<bool> fill(std::chrono::milliseconds wait);
    /// Whether everything has arrived; some of it may not be taken yet.
    [[nodiscard]] bool ended() const { return ended_; }

    [[nodiscard]] std::uint64_t bytes_read() const { return bytes_read_; }
    /// Returns the size of a regular file; none for a pipe.
    [[nodiscard]] std::optional<std::uint64_t> bytes_total() const { return bytes_total_; }
    /// Returns the share that was read, from 0 to 1, if it is known.
    [[nodiscard]] std::optional<double> share_read() const;

  private:
    explicit Source(int descriptor);

    int descriptor_;
    std::int64_t begin_ = -1;  ///< start offset in a regular file
    std::optional<TextDecoder> decoder_;
    std::string buffer_;
    std::size_t taken_ = 0;
    bool ended_ = false;
    std::uint64_t bytes_read_ = 0;
    std::optional<std::uint64_t> bytes_total_;
};

}  // namespace dynamo::cli
