// The table of options, from which command line, file, help and manual pages are made.
//
// A row names the field that an option sets, in the struct of the layer that uses it. The default
// is the initial value of that field.
//
// Shape:   rows refer to the fields of a PartialConfig, which has to outlive them
// Threads: one owner at a time
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/config/binding.h"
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

/// In the texts, {min} and {max} are the bounds. The default is added to `help`.
struct Option {
    std::string_view name;
    std::string_view value;    ///< name of its value in the help; empty: a switch
    Binding binding;           ///< empty: a command, which no file can give
    std::string_view help;     ///< for --help and dynamod(8)
    std::string_view details;  ///< only for dynamod(8); manual.h has the markup

    [[nodiscard]] bool is_setting() const { return binding.set != nullptr; }
};

struct OptionGroup {
    std::string_view title;
    std::string_view introduction;  ///< only for dynamod(8)
    std::vector<Option> options;
};

/// Both return all options, in the order of the help.
[[nodiscard]] std::vector<OptionGroup> option_groups(PartialConfig& draft);
[[nodiscard]] std::vector<Option> options_of(PartialConfig& draft);

/// Turns the options that the nodes of a machine share into those of node `number`: its own ports,
/// directory and name, and the machine as its zone.
[[nodiscard]] Result<void> make_instance(PartialConfig& draft, unsigned number,
                                         const Environment& environment);

/// Derives what was not given, and checks that the options fit together.
[[nodiscard]] Result<Config> finish(PartialConfig draft, const Environment& environment);

}  // namespace dynamo
