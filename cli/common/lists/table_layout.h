// Says which cells of a table's rows are the key and the value.
//
// Threads: value type
// Errors:  bad_request, with a text that follows "line N"
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/common/lists/line.h"

namespace dynamo::cli {

/// Returns a title as it is compared: in lower case, without outer spaces.
[[nodiscard]] std::string folded_title(std::string_view cell);

class TableLayout {
  public:
    using Cells = std::vector<std::string>;

    TableLayout(ListKind kind, TableColumns wanted) : kind_(kind), wanted_(std::move(wanted)) {}

    /// Returns whether the row has the titles that are looked for.
    [[nodiscard]] bool has_titles(const Cells& row) const;
    /// Takes the first row of the table. Returns whether it is a header, and no item.
    [[nodiscard]] Result<bool> begin_with(const Cells& row);
    /// Sets the key and the value of `line`.
    [[nodiscard]] Result<void> take(Cells& row, Line& line) const;

    [[nodiscard]] bool is_named() const { return wanted_.are_given(); }
    [[nodiscard]] bool has_named_key() const { return !wanted_.key.empty(); }
    /// Returns how many cells a row may have.
    [[nodiscard]] std::size_t width() const { return width_; }
    [[nodiscard]] Cells unused_titles() const;

  private:
    [[nodiscard]] std::string key_name() const { return wanted_.key.empty() ? "key" : wanted_.key; }
    [[nodiscard]] std::string value_name() const {
        return wanted_.value.empty() ? "value" : wanted_.value;
    }
    [[nodiscard]] bool needs_value() const {
        return !wanted_.value.empty() || (kind_ == ListKind::pairs && !wanted_.row_as_json);
    }
    [[nodiscard]] std::unexpected<Error> misfit(const std::string& what, const Cells& row) const;

    ListKind kind_;
    TableColumns wanted_;
    Cells titles_;  ///< each different, and none empty
    std::size_t width_ = 2;
    bool may_be_wider_ = false;  ///< the first row does not show that it is a list of pairs
    std::size_t key_ = 0;
    std::optional<std::size_t> value_ = 1;
};

}  // namespace dynamo::cli
