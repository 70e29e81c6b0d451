// Prints the differences that dyn-merkle-diff finds.
//
// Threads: one owner
// Errors:  internal if standard output cannot be written
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "cli/common/kv/key_scope.h"
#include "cli/common/tool/options.h"
#include "dynamo/diff.h"
#include "dynamo/dump.h"

namespace dynamo::cli {

class DiffReport {
  public:
    struct Style {
        bool summary = false;      ///< only counts
        bool keys = false;         ///< only keys, each once
        bool values = false;       ///< also the values of both sides
        bool name_second = false;  ///< print the second side, because there are several
        bool name_first = false;   ///< that varies too
    };
    explicit DiffReport(const CommonOptions& common) : common_(common) {}
    void set_style(const Style& style) { style_ = style; }

    /// Prints one difference between the sides with these names.
    [[nodiscard]] Result<void> tell(const std::string& first, const std::string& second,
                                    const KeyDifference& difference);
    /// Prints the rules for these keys in which the sides differ.
    void tell_rules(const std::array<std::string, 2>& names,
                    const std::array<DumpSettings, 2>& sides, const KeyScope& keys);
    [[nodiscard]] std::size_t rules() const { return rules_; }
    /// Prints the number of differences per partition, if requested.
    void print_summary() const;
    /// Returns the number of differing keys so far.
    [[nodiscard]] std::size_t keys() const { return keys_found_.size(); }

  private:
    struct Sides {
        const std::string& first;
        const std::string& second;
    };
    [[nodiscard]] std::string line_of(const Sides& sides, const KeyDifference& difference) const;
    [[nodiscard]] std::string json_of(const Sides& sides, const KeyDifference& difference) const;
    [[nodiscard]] std::string text_of(const Sides& sides, KeyDifference::Kind kind) const;

    const CommonOptions& common_;
    Style style_;
    std::size_t rules_ = 0;
    std::set<std::string> keys_found_;
    std::map<unsigned, std::array<std::uint64_t, 7>> by_partition_;
};

}  // namespace dynamo::cli
