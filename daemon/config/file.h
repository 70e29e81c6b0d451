// Reads a configuration file into names and texts. The option table (options.h) interprets
// the texts, so an option means the same on the command line and in the file.
//
// The file is TOML. If it is not valid TOML, it is read line by line and interpreted as probably
// meant: values without quotes, and characters that editors, web pages and other systems add.
//
// Threads: thread-safe
// Errors:  bad_request that begins with FILE:LINE:COLUMN, and says what to write instead
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "dynamo/error.h"

namespace dynamo {

struct Setting {
    std::string key;
    std::string text;                    ///< as on the command line
    std::optional<std::int64_t> number;  ///< of a whole number, which can be written in many ways
    bool is_list = false;
    std::string key_place;  ///< FILE:LINE:COLUMN
    std::string value_place;
};

[[nodiscard]] Result<std::vector<Setting>> read_settings(const std::string& file);

}  // namespace dynamo
