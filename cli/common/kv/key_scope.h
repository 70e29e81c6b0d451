// The keys that --prefix and --partition select: those with any of the prefixes, in any of the
// partitions.
//
// A request has one prefix and one partition. So listings ask for what all have in common, and
// drop the other keys here.
//
// Threads: value type
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cli/common/tool/options.h"

namespace dynamo::cli {

class KeyScope {
  public:
    KeyScope() = default;
    /// No prefixes and no partitions stand for all.
    explicit KeyScope(std::vector<std::string> prefixes, std::set<unsigned> partitions = {});
    /// `texts`: the arguments of --prefix.
    [[nodiscard]] static Result<KeyScope> from(const CommonOptions& common,
                                               const std::vector<std::string>& texts,
                                               std::set<unsigned> partitions = {});

    /// Sorted; there is at least one, and none begins with another.
    [[nodiscard]] const std::vector<std::string>& prefixes() const { return prefixes_; }
    [[nodiscard]] const std::set<unsigned>& partitions() const { return partitions_; }
    [[nodiscard]] std::string common_prefix() const;
    [[nodiscard]] std::optional<unsigned> only_partition() const;
    [[nodiscard]] bool has_several() const {
        return prefixes_.size() > 1 || partitions_.size() > 1;
    }

    /// Returns the prefix that the key has; null if it has none.
    [[nodiscard]] const std::string* prefix_of(std::string_view key) const;
    [[nodiscard]] bool has_key(std::string_view key) const { return prefix_of(key) != nullptr; }
    [[nodiscard]] bool has_partition(unsigned partition) const {
        return is_selected(partitions_, partition);
    }
    /// Returns whether some key with this prefix is selected.
    [[nodiscard]] bool overlaps(std::string_view prefix) const;
    /// Returns the keys that are in both; none if there are none.
    [[nodiscard]] std::optional<KeyScope> within(const KeyScope& other) const;
    /// Drops the keys that are not selected.
    void filter(KeyPage& page) const;

    /// Returns "prefix a b  partition 7"; empty for all keys.
    [[nodiscard]] std::string text() const;
    bool operator==(const KeyScope&) const = default;

    [[nodiscard]] static bool is_selected(const std::set<unsigned>& partitions, unsigned one) {
        return partitions.empty() || partitions.contains(one);
    }

  private:
    std::vector<std::string> prefixes_ = {""};
    std::set<unsigned> partitions_;
};

/// Returns bad_request if a ring of so many partitions lacks one of these.
[[nodiscard]] Result<void> check_partitions(const std::set<unsigned>& selected,
                                            unsigned partitions);

/// Returns whether the client's key pair keeps it from reading some of these keys.
[[nodiscard]] bool is_limited(Client& client, const KeyScope& scope);
/// Daemons leave such keys out of listings without a word.
void warn_if_limited(const Reporter& reporter, Client& client, const KeyScope& scope);

}  // namespace dynamo::cli
