// Says which records of a dump are loaded, and under which keys.
//
// Threads: one owner
// Errors:  bad_request for a list of keys that cannot be read
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cli/common/kv/ambiguous_line.h"
#include "cli/common/kv/key_scope.h"
#include "cli/common/tool/options.h"
#include "libdynamo/text/reserved_keys.h"

namespace dynamo::cli {

class Selection {
  public:
    /// The options, as they were typed.
    struct Texts {
        std::vector<std::string> prefixes;
        std::optional<std::string> to_prefix;
        std::vector<std::string> keys_from;
    };
    [[nodiscard]] static Result<Selection> from(const CommonOptions& common, const Texts& texts);
    /// Decides the ambiguous lines of the list by the keys in these dumps. Call it first.
    [[nodiscard]] Result<void> resolve_in_dumps(const std::vector<std::string>& files);
    /// The same by the keys in the cluster, for a pipe, which cannot be read twice.
    [[nodiscard]] Result<void> resolve_in_cluster(const CommonOptions& common, unsigned w);

    [[nodiscard]] bool has(const std::string& key) const {
        return scope_.has_key(key) && (!keys_ || keys_->contains(key)) && !is_reserved_key(key);
    }
    /// Returns the key that a record goes to; none if it is left out. Call it once for each.
    [[nodiscard]] std::optional<std::string> take(const std::string& key);
    /// Returns where a key goes; one that is not selected stays.
    [[nodiscard]] std::string target_of(const std::string& key) const {
        return key.starts_with(prefix_) ? to_prefix_ + key.substr(prefix_.size()) : key;
    }
    [[nodiscard]] const KeyScope& scope() const { return scope_; }
    /// Returns what all selected keys begin with.
    [[nodiscard]] const std::string& prefix() const { return prefix_; }
    /// Returns whether all keys with that prefix are selected.
    [[nodiscard]] bool has_whole_prefix() const { return !keys_ && !scope_.has_several(); }
    /// Returns the prefixes under which take() has seen no key.
    [[nodiscard]] const std::set<std::string>& unmatched() const { return unmatched_; }
    /// Returns the listed keys that were not taken.
    [[nodiscard]] std::set<std::string> missing() const {
        return keys_.value_or(std::set<std::string>());
    }

  private:
    [[nodiscard]] Result<void> read_keys(const CommonOptions& common, const std::string& source);
    [[nodiscard]] Result<void> add_resolved(Result<std::string> key);

    KeyScope scope_;
    std::set<std::string> unmatched_;
    std::string prefix_;
    std::string to_prefix_;
    std::optional<std::set<std::string>> keys_;
    std::vector<AmbiguousLine> ambiguous_;
};

}  // namespace dynamo::cli
