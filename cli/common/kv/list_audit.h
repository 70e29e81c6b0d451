// Notices that a list was probably not read as its author meant it.
//
// A key may have any bytes, so a line with a TAB is a key. But if every line has one, and none of
// these keys exists, the lines were rows of a table.
//
// Threads: value type
#pragma once

#include <set>
#include <string>
#include <unordered_set>

#include "cli/common/io/exit.h"
#include "cli/common/lists/line.h"

namespace dynamo::cli {

class ListAudit {
  public:
    /// `is_exact`: the items end in NUL, so a TAB is no surprise.
    explicit ListAudit(bool is_exact) : all_have_tab_(!is_exact) {}

    void note(const Line& line);
    /// For a table whose keys should be distinct.
    void note_key(const std::string& key);
    void note_unknown(const std::vector<std::string>& fields);

    /// Prints the warnings. `found_none`: no key of the list exists. Returns bad_request if the
    /// lines were no keys.
    [[nodiscard]] Result<void> conclude(const Reporter& reporter, bool found_none) const;
    /// The same for a tool that does not learn which keys exist.
    void conclude(const Reporter& reporter) const;

  private:
    std::uint64_t lines_ = 0;
    std::string first_;
    bool all_have_tab_;
    bool ends_in_separator_ = false;  ///< the last item ends in that of the other kind of list
    std::uint64_t rows_ = 0;          ///< lines that may have several cells
    bool has_amount_ = false;         ///< in one of the first rows
    bool has_titles_ = false;  ///< one of the first lines has several cells, and one is "key"
    std::set<std::string> unknown_fields_;
    std::unordered_set<std::size_t> key_hashes_;
    std::uint64_t repeats_ = 0;
    std::string repeated_;
};

}  // namespace dynamo::cli
