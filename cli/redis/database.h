// How the keys of Redis' 16 databases are named in the cluster.
//
//     key k of database 0:   PREFIXk
//     key k of database 3:   PREFIX.redis-db/3/k
//
// So all have the rule and the credential of the prefix. A key of database 0 that itself begins
// with ".redis-db/" gets the long form too, and no two keys share a name.
//
// Threads: value type
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "libdynamo/base/check.h"

namespace dynamo::cli::redis {

inline constexpr unsigned database_count = 16;

class Database {
  public:
    Database(std::string prefix, unsigned number)
        : prefix_(std::move(prefix)),
          long_prefix_(prefix_ + std::string(marker) + std::to_string(number) + '/'),
          number_(number) {
        DYN_CHECK(number < database_count);
    }

    /// Also turns the beginning of some keys into a prefix of their names.
    [[nodiscard]] std::string name_of(const std::string& key) const {
        return (has_short_name(key) ? prefix_ : long_prefix_) + key;
    }

    /// Returns none if the name belongs to no key of this database.
    [[nodiscard]] std::optional<std::string_view> key_of(std::string_view name) const {
        if (!name.starts_with(prefix_)) return std::nullopt;
        const bool is_short = !name.starts_with(long_prefix_);
        name.remove_prefix(is_short ? prefix_.size() : long_prefix_.size());
        if (has_short_name(name) != is_short) return std::nullopt;
        return name;
    }

  private:
    static constexpr std::string_view marker = ".redis-db/";

    [[nodiscard]] bool has_short_name(std::string_view key) const {
        return number_ == 0 && !key.starts_with(marker);
    }

    std::string prefix_;
    std::string long_prefix_;
    unsigned number_;
};

}  // namespace dynamo::cli::redis
