// Prints a key that dyn-get has read: its value, its siblings, or its versions.
//
// Threads: one owner
// Errors:  are printed on stderr; the exit code is returned
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/common/tool/options.h"
#include "dynamo/types.h"

namespace dynamo::cli {

struct ShowSettings {
    bool all = false;  ///< print every sibling
    std::optional<std::string>
        sibling_directory;               ///< write every sibling to a file in this directory
    std::optional<std::string> resolve;  ///< how to choose among siblings: "newest" or "cmd:CMD"
    bool stat = false;                   ///< print the versions instead of the value
    bool ttl = false;                    ///< print the seconds left instead of the value
    bool trace = false;                  ///< print the trace
};

class Show {
  public:
    Show(const CommonOptions& common, const ShowSettings& settings)
        : common_(common), settings_(settings) {}

    /// Returns 0, 1 for an absent key, or 3 for siblings among which none was chosen.
    [[nodiscard]] int key(const std::string& key, const Got& got) const;

  private:
    using Values = std::vector<const Version*>;

    [[nodiscard]] int stat(const std::string& key, const Got& got) const;
    [[nodiscard]] int as_json(const std::string& key, const Got& got) const;
    [[nodiscard]] int values(const std::string& key, const Values& values) const;
    [[nodiscard]] Result<std::string> resolved(const Values& values) const;
    [[nodiscard]] Result<std::vector<std::string>> files_of(const Values& values) const;
    [[nodiscard]] int lines(const std::string& key,
                            const std::vector<std::string_view>& texts) const;

    const CommonOptions& common_;
    const ShowSettings& settings_;
};

}  // namespace dynamo::cli
