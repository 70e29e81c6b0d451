// Reads a dump from stdin or a file, part by part; also a dump compressed with gzip.
//
// Threads: one owner
// Errors:  corrupt with the number of the record; bad_request if the file cannot be read
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "cli/common/dumps/unpacker.h"
#include "cli/common/lists/source.h"
#include "dynamo/dump.h"

namespace dynamo::cli {

class DumpInput {
  public:
    /// Opens "-" for stdin, or the path of a file.
    [[nodiscard]] static Result<DumpInput> open(const std::string& name);
    explicit DumpInput(Source source) : source_(std::move(source)) {}

    /// Returns the next record if it has arrived; otherwise waits up to `wait` for more data.
    [[nodiscard]] Result<std::optional<DumpRecord>> next(std::chrono::milliseconds wait);
    /// Waits for the next record; none at the end or after an interrupt.
    [[nodiscard]] Result<std::optional<DumpRecord>> next_one();
    /// Whether the trailer was read and nothing follows it.
    [[nodiscard]] bool at_end() const { return reader_.complete() && ended_; }

    /// Set after the first record, or at the end. Its link has the shown_root() of the older dump.
    [[nodiscard]] const std::optional<DumpHead>& head() const { return head_; }
    [[nodiscard]] const DumpOrigin& origin() const { return origin_; }
    [[nodiscard]] std::uint64_t tokens_ahead_ms() const { return tokens_ahead_ms_; }
    [[nodiscard]] const DumpSelection& selection() const { return selection_; }
    /// Set at the end.
    [[nodiscard]] const std::optional<DumpTail>& tail() const { return tail_; }
    [[nodiscard]] const DumpEnd& end() const { return end_; }
    [[nodiscard]] std::uint64_t records() const { return reader_.records(); }
    [[nodiscard]] std::string root() const { return reader_.root(); }
    /// At the end: returns the root that dyn-dump has printed.
    [[nodiscard]] std::string shown_root() const {
        return content_root_.empty() ? root() : content_root_;
    }
    /// At the end: returns whether the link names this dump. Older releases name it by root().
    [[nodiscard]] bool is_named_by(const DumpLink& link) const {
        return link.root == shown_root() || link.root == root();
    }
    [[nodiscard]] const Source& source() const { return source_; }

  private:
    /// Waits for more data and decompresses it. Returns false if none has arrived.
    [[nodiscard]] Result<bool> fill(std::chrono::milliseconds wait);
    void take_head(DumpHead head, std::string_view bytes);
    [[nodiscard]] Result<void> take_tail(DumpTail tail, std::string_view bytes);

    Source source_;
    Unpacker unpacker_;
    std::string here_;       ///< decompressed data
    std::size_t taken_ = 0;  ///< bytes of `here_` that were read
    bool ended_ = false;     ///< no more data follows `here_`
    DumpReader reader_;
    std::optional<DumpHead> head_;
    DumpOrigin origin_;
    std::uint64_t tokens_ahead_ms_ = 0;
    DumpSelection selection_;
    std::optional<DumpTail> tail_;
    DumpEnd end_;
    std::optional<DumpContentRoot> content_;  ///< of a full dump that follows another
    std::string content_root_;                ///< as the trailer has it
};

}  // namespace dynamo::cli
