// The profile: defaults for the tools' environment variables, so that nobody has to repeat which
// cluster is meant and with which key.
//
//     DYN_SEEDS=db1,db2
//     DYN_KEY=anna.key
//     DYN_DAEMON_KEYS=5f3ab1...e1
//
// Variables that are set win over the profile, unless --profile has named it. A file named without
// a directory lies beside it. The environment is not changed: commands read their own profile.
//
// Threads: one owner at a time; it reads the environment
// Errors:  bad_request with the file and the line
#pragma once

#include <filesystem>
#include <map>
#include <optional>
#include <string>

#include "dynamo/error.h"
#include "dynamo/keys.h"

namespace dynamo::recipes {

class Profile {
  public:
    /// Reads $DYN_PROFILE, else ~/.config/dynamo/profile, else /etc/dynamo/profile; it is no error
    /// if the last two do not exist.
    [[nodiscard]] Result<void> load();

    /// Reads the profile of --profile instead: a file if the name has a slash, else NAME.profile in
    /// the same directories.
    [[nodiscard]] Result<void> choose(const std::string& name);
    [[nodiscard]] bool is_chosen() const { return is_chosen_; }

    /// Takes $DYN_KEY and $DYN_DAEMON_KEYS from this profile alone; none if the path is empty.
    [[nodiscard]] Result<void> use_keys_of(const std::filesystem::path& file);

    /// Returns the value of such a variable, or of the profile; empty if there is none.
    [[nodiscard]] std::string setting(const std::string& name) const;

    /// Names where setting() takes it from, for messages: "$NAME", or "NAME in the profile".
    [[nodiscard]] std::string source_of(const std::string& name) const;

    /// Returns what $DYN_KEY and $DYN_DAEMON_KEYS name; nothing if neither is set.
    [[nodiscard]] Result<std::optional<ClientKeys>> keys() const;

  private:
    std::map<std::string, std::string> settings_;
    std::map<std::string, std::string> overrides_;  ///< win over the environment
    bool is_chosen_ = false;
};

}  // namespace dynamo::recipes
