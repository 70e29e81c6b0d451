// The table of options, from which command line, file, help and checks are made.
//
// Threads: value type
// Errors:  a setter says what is wrong with the text; the reader adds where it was given
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/config/config.h"

namespace dynamo {

/// An incomplete configuration: finish() derives what was not given.
struct PartialConfig {
    Config config;
    std::string listen = "127.0.0.1";
    std::string listen_peer;
    std::string advertise;
    std::string advertise_peer;
    bool is_instance = false;        ///< one of several nodes of the machine
    std::vector<std::string> given;  ///< names of the options that were given, file and flags
    using Places = std::map<std::string, std::string, std::less<>>;
    Places places;  ///< FILE:LINE:COLUMN of options that are given in the file and not on the
                    ///< command line
    [[nodiscard]] bool has(std::string_view name) const;
};

struct Option {
    using Set = Result<void> (*)(PartialConfig& draft, const std::string& text);
    using Show = std::string (*)(const Config& config);

    std::string_view group;  ///< heading in --help; empty: that of the option before
    std::string_view name;
    std::string_view value;  ///< name of its value in the help; empty: a switch
    std::string_view help;
    Set set;
    Show show;  ///< returns the value as TOML
};

/// Returns all options, in the order of the help.
[[nodiscard]] const std::vector<Option>& options();

/// Returns a whole number within bounds.
[[nodiscard]] Result<std::uint64_t> parse_number(const std::string& given, std::uint64_t least,
                                                 std::uint64_t most);

/// Turns the options that the nodes of a machine share into those of node `number`: its own ports,
/// directory and name, and the machine as its zone.
[[nodiscard]] Result<void> make_instance(PartialConfig& draft, unsigned number,
                                         const Environment& environment);

/// Derives what was not given, and checks that the options fit together.
[[nodiscard]] Result<Config> finish(PartialConfig draft, const Environment& environment);

}  // namespace dynamo
