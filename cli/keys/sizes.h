// Adds up the sizes of listed keys: the largest ones, or the bytes under each prefix.
//
// Threads: one owner
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "cli/common/kv/key_scope.h"
#include "cli/common/tool/options.h"

namespace dynamo::cli {

class KeySizes {
  public:
    struct Wanted {
        std::size_t largest = 0;  ///< rows to print; 0: all
        bool by_prefix = false;
        KeyScope scope;  ///< has all keys; no delimiter inside of its prefixes counts
        std::string delimiters;
    };
    explicit KeySizes(Wanted wanted) : wanted_(std::move(wanted)) {}

    void add(const KeyInfo& info);
    /// Returns the rows, the largest first.
    [[nodiscard]] std::string text(const CommonOptions& common) const;

  private:
    struct Row {
        std::uint64_t bytes = 0;
        std::string name;
        std::uint64_t keys = 0;
        bool operator<(const Row& other) const {
            return bytes != other.bytes ? bytes > other.bytes : name < other.name;
        }
    };

    Wanted wanted_;
    std::set<Row> largest_;
    std::map<std::string, Row> prefixes_;
};

}  // namespace dynamo::cli
