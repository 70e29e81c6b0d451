// Reads one dump, or a chain of them, as one: of each key the latest record.
//
// Shape:   one record of each dump in memory
// Threads: one owner
// Errors:  as input.h; bad_request for a missing link
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/dumps/input.h"
#include "cli/common/io/progress.h"
#include "cli/common/kv/key_scope.h"

namespace dynamo::cli {

class ChainInput {
  public:
    /// Opens files in any order, or "-". Waits for their heads.
    [[nodiscard]] static Result<ChainInput> open(const std::vector<std::string>& names);
    [[nodiscard]] static Result<ChainInput> open(const std::string& name, Source source);
    /// Reads files to their end, and shows each record to `visit`.
    [[nodiscard]] static Result<ChainInput> verified(
        const std::vector<std::string>& names,
        const std::function<void(const DumpRecord&)>& visit = {});

    /// Returns the next record if it has arrived; otherwise waits up to `wait` for more data.
    [[nodiscard]] Result<std::optional<DumpRecord>> next(std::chrono::milliseconds wait);
    /// Waits for the next record; none at the end or after an interrupt.
    [[nodiscard]] Result<std::optional<DumpRecord>> next_one();
    [[nodiscard]] bool at_end() const;

    [[nodiscard]] const DumpHead& oldest_head() const { return *links_.front().input.head(); }
    /// These are of the latest dump; tail() and end() are set at the end.
    [[nodiscard]] const DumpHead& head() const { return *links_.back().input.head(); }
    [[nodiscard]] const std::optional<DumpTail>& tail() const { return links_.back().input.tail(); }
    [[nodiscard]] const DumpEnd& end() const { return links_.back().input.end(); }
    [[nodiscard]] const DumpOrigin& origin() const { return links_.back().input.origin(); }
    [[nodiscard]] std::uint64_t tokens_ahead_ms() const {
        return links_.back().input.tokens_ahead_ms();
    }
    /// Returns the keys that it was made of.
    [[nodiscard]] KeyScope scope() const;
    [[nodiscard]] bool is_of_limited_client() const {
        return links_.back().input.selection().is_of_limited_client;
    }
    [[nodiscard]] bool is_complete() const { return tail() && tail()->complete(); }
    /// Returns whether it has the dump of that time, or was made with --since that dump.
    [[nodiscard]] bool follows(std::int64_t wall_ms) const;
    /// Of the records that were returned.
    [[nodiscard]] std::uint64_t records() const { return records_; }
    [[nodiscard]] std::string root() const;
    /// At the end: returns the root for a summary; that of one dump is what dyn-dump has printed.
    [[nodiscard]] std::string shown_root() const {
        return is_chain_ ? root() : links_.front().input.shown_root();
    }
    [[nodiscard]] std::optional<double> share_read() const;
    /// Whether it can be opened and read a second time.
    [[nodiscard]] bool is_of_files() const;

  private:
    struct Link {
        std::string name;
        DumpInput input;
        std::optional<DumpRecord> record = {};  ///< read, and not returned yet
        std::string place = {};                 ///< of its key
    };
    [[nodiscard]] Result<void> add(const std::string& name, Source source);
    [[nodiscard]] Result<void> advance(Link& link) const;
    [[nodiscard]] Result<std::optional<DumpRecord>> merged();
    [[nodiscard]] Result<void> check_links() const;

    std::vector<Link> links_;  ///< the oldest first
    bool is_chain_ = false;
    std::uint64_t records_ = 0;
    DumpRoot root_;  ///< of a chain
};

/// Returns a text by which keys sort as in dumps and listings.
[[nodiscard]] std::string listing_place(const std::string& key);

/// Returns the error for a dump whose predecessor is not there.
[[nodiscard]] std::unexpected<Error> missing_link(const std::string& name, const DumpLink& link,
                                                  const std::string& where);

}  // namespace dynamo::cli
