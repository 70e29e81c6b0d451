// Makes one level of a sorted listing: keys with the same beginning count as one.
//
// Threads: value type
#pragma once

#include <string>
#include <utility>

#include "cli/common/kv/key_scope.h"

namespace dynamo::cli {

class KeyLevel {
  public:
    /// A beginning ends with the first `delimiter` after the prefix; empty: all keys stay whole.
    KeyLevel(KeyScope scope, std::string delimiter)
        : scope_(std::move(scope)), delimiter_(std::move(delimiter)) {}

    /// Cuts a key of the scope to its beginning. Returns false if that was taken before.
    [[nodiscard]] bool take(std::string& key) {
        const auto at = delimiter_.empty() ? std::string::npos
                                           : key.find(delimiter_, scope_.prefix_of(key)->size());
        if (at == std::string::npos) {
            return true;
        }
        key.resize(at + delimiter_.size());
        return std::exchange(last_, key) != key;
    }

    /// Returns whether take() has just made this of a longer key, or of the beginning itself.
    [[nodiscard]] bool is_group(const std::string& key) const { return key == last_; }

    /// Returns the beginning that was taken last; empty if there was none.
    [[nodiscard]] const std::string& last_group() const { return last_; }

  private:
    KeyScope scope_;
    std::string delimiter_;
    std::string last_;
};

}  // namespace dynamo::cli
