#include "cli/cluster/keys.h"

#include <fmt/format.h>

#include <cstdlib>
#include <system_error>

#include "cli/common/args/tool_profile.h"
#include "cli/common/io/files.h"
#include "dynamo/keys.h"

namespace dynamo::cli {
namespace {

Result<std::string> new_key(const std::filesystem::path& file) {
    const auto pair = make_key_pair();
    if (!pair) {
        return std::unexpected(pair.error());
    }
    if (const auto saved = save_key(file, *pair); !saved) {
        return std::unexpected(saved.error());
    }
    return pair->public_key;
}

}  // namespace

Result<std::vector<std::string>> make_local_keys(const std::filesystem::path& directory) {
    const auto keys = directory / "keys";
    std::error_code ignored;
    // What a failed start has left.
    std::filesystem::remove_all(keys, ignored);
    std::filesystem::create_directory(keys, ignored);
    const auto cluster = new_key(keys / "cluster.key");
    const auto admin = cluster ? new_key(keys / "admin.key") : cluster;
    if (!admin) {
        return std::unexpected(admin.error());
    }
    auto written = write_file(keys / "access",
                              fmt::format("peer {} cluster\nadmin {} tools\n", *cluster, *admin));
    if (written) {
        written = write_file(keys / "profile",
                             fmt::format("DYN_KEY=admin.key\nDYN_DAEMON_KEYS={}\n", *cluster));
    }
    if (!written) {
        return std::unexpected(written.error());
    }
    return std::vector<std::string>{"--key", keys / "cluster.key", "--access", keys / "access"};
}

std::string local_profile(const std::filesystem::path& directory) {
    std::error_code unknown;
    const auto profile = directory / "keys" / "profile";
    return std::filesystem::exists(profile, unknown) ? std::filesystem::absolute(profile).string()
                                                     : "";
}

Result<void> use_local_keys(const std::filesystem::path& directory) {
    return tool_profile().use_keys_of(local_profile(directory));
}

}  // namespace dynamo::cli
