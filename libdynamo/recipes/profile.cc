#include "libdynamo/recipes/profile.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <string>
#include <string_view>

#include "dynamo/options.h"
#include "libdynamo/os/read_file.h"
#include "libdynamo/text/text_decoder.h"
#include "libdynamo/text/units.h"
#include "libdynamo/text/utf8.h"
#include "libdynamo/text/words.h"

namespace dynamo::recipes {
namespace {

constexpr std::array<std::string_view, 6> known = {"DYN_SEEDS", "DYN_CLUSTER",     "DYN_TIMEOUT",
                                                   "DYN_KEY",   "DYN_DAEMON_KEYS", "DYN_ZONE"};

std::string variable(const char* name) {
    const char* const value = std::getenv(name);
    return value == nullptr ? "" : value;
}

using Settings = std::map<std::string, std::string>;

/// Removes quotes and a comment, as a shell would.
Result<std::string_view> plain_value(std::string_view text) {
    if (!text.starts_with('"') && !text.starts_with('\'')) {
        return trimmed(text.substr(
            0, text.starts_with('#') ? 0 : std::min(text.find(" #"), text.find("\t#"))));
    }
    const auto end = text.find(text.front(), 1);
    const auto rest = trimmed(text.substr(end == std::string_view::npos ? 0 : end + 1));
    if (!rest.empty() && !rest.starts_with('#')) {
        return fail(Code::bad_request, "the value does not end with its closing quote");
    }
    return text.substr(1, end - 1);
}

std::filesystem::path place_of(const std::string& name) {
    auto directory = std::filesystem::path(variable("XDG_CONFIG_HOME"));
    if (!directory.is_absolute()) {
        directory = std::filesystem::path(variable("HOME")) / ".config";
    }
    std::error_code unknown;
    const auto own = directory / "dynamo" / name;
    const auto shared = std::filesystem::path("/etc/dynamo") / name;
    return !std::filesystem::exists(own, unknown) && std::filesystem::exists(shared, unknown)
               ? shared
               : own;
}

Result<void> take_line(std::string_view line, const std::filesystem::path& directory,
                       Settings& settings) {
    constexpr std::string_view shell_word = "export ";
    line = trimmed(line.starts_with(byte_order_mark) ? line.substr(byte_order_mark.size()) : line);
    if (line.starts_with(shell_word)) {
        line = trimmed(line.substr(shell_word.size()));
    }
    if (line.empty() || line.starts_with('#')) {
        return {};
    }
    const auto equals = line.find('=');
    const std::string name(trimmed(line.substr(0, equals)));
    if (equals == std::string_view::npos || std::ranges::find(known, name) == known.end()) {
        std::string names;
        for (const std::string_view one : known) {
            names += (names.empty() ? "" : ", ") + std::string(one);
        }
        return fail(Code::bad_request,
                    "'" + printable(line) + "' is not NAME=VALUE with one of the names " + names);
    }
    const auto plain = plain_value(trimmed(line.substr(equals + 1)));
    if (!plain) {
        return std::unexpected(plain.error());
    }
    std::string value(*plain);
    if (name == "DYN_KEY" && !value.empty()) {
        value = value.starts_with("~/") ? variable("HOME") + value.substr(1)
                                        : (directory / value).string();
    }
    // The last line counts, as in a shell.
    settings[name] = std::move(value);
    return {};
}

/// `advice`: what to do if the file cannot be read.
Result<Settings> read_profile(const std::filesystem::path& file, std::string_view advice) {
    constexpr std::size_t max_bytes = 1u << 20;
    const auto bytes = read_file(file, max_bytes);
    std::string text;
    const auto decoded =
        bytes ? TextDecoder().decode(*bytes, true, text) : std::unexpected(bytes.error());
    if (!decoded) {
        return fail(Code::bad_request, "cannot read the profile " + file.string() + " (" +
                                           decoded.error().message + "); " + std::string(advice));
    }
    Settings settings;
    const auto directory = std::filesystem::absolute(file).parent_path();
    std::string_view rest = text;
    for (int number = 1; !rest.empty(); ++number) {
        const auto line = rest.substr(0, rest.find_first_of("\r\n"));
        rest.remove_prefix(line.size());
        rest.remove_prefix(rest.starts_with("\r\n") ? 2 : std::min<std::size_t>(rest.size(), 1));
        if (const auto taken = take_line(line, directory, settings); !taken) {
            return fail(Code::bad_request, file.string() + ":" + std::to_string(number) + ": " +
                                               taken.error().message);
        }
    }
    return settings;
}

}  // namespace

Result<void> Profile::load() {
    const std::string given = variable("DYN_PROFILE");
    const auto file = given.empty() ? place_of("profile") : std::filesystem::path(given);
    // A profile that the user may not read is that of others.
    if (given.empty() && file.parent_path() == "/etc/dynamo" && ::access(file.c_str(), R_OK) != 0) {
        return {};
    }
    if (std::error_code unknown; given.empty() && !std::filesystem::exists(file, unknown)) {
        return {};
    }
    auto settings = read_profile(
        file, given.empty() ? "correct or remove it" : "correct $DYN_PROFILE, or unset it");
    if (!settings) {
        return std::unexpected(settings.error());
    }
    settings_ = std::move(*settings);
    return {};
}

Result<void> Profile::choose(const std::string& name) {
    auto settings =
        read_profile(name.contains('/') ? std::filesystem::path(name) : place_of(name + ".profile"),
                     "make it, or write a path with a slash");
    if (!settings) {
        return std::unexpected(settings.error());
    }
    for (const std::string_view one : known) {
        overrides_[std::string(one)] = (*settings)[std::string(one)];
    }
    is_chosen_ = true;
    return {};
}

Result<void> Profile::use_keys_of(const std::filesystem::path& file) {
    auto settings = file.empty() ? Settings() : read_profile(file, "make the cluster again");
    if (!settings) {
        return std::unexpected(settings.error());
    }
    for (const char* const name : {"DYN_KEY", "DYN_DAEMON_KEYS"}) {
        overrides_[name] = (*settings)[name];
    }
    return {};
}

std::string Profile::setting(const std::string& name) const {
    if (const auto found = overrides_.find(name); found != overrides_.end()) {
        return found->second;
    }
    // An empty variable switches a setting off. But no seeds would mean another cluster.
    const char* const value = std::getenv(name.c_str());
    if (value != nullptr && (*value != '\0' || name != "DYN_SEEDS")) {
        return value;
    }
    const auto found = settings_.find(name);
    return found == settings_.end() ? "" : found->second;
}

std::string Profile::source_of(const std::string& name) const {
    const bool is_variable = !overrides_.contains(name) && !variable(name.c_str()).empty();
    return is_variable ? "$" + name : name + " in the profile";
}

Result<std::optional<ClientKeys>> Profile::keys() const {
    const std::string file = setting("DYN_KEY");
    std::string daemons = setting("DYN_DAEMON_KEYS");
    if (file.empty() && daemons.empty()) {
        return std::nullopt;
    }
    if (file.empty() || daemons.empty()) {
        return fail(Code::bad_request,
                    file.empty() ? source_of("DYN_DAEMON_KEYS") +
                                       " is set, but not $DYN_KEY: make a key with dyn-keygen FILE"
                                 : source_of("DYN_KEY") +
                                       " is set, but not $DYN_DAEMON_KEYS: dyn-keygen --public "
                                       "FILE prints the key of the daemons");
    }
    auto own = load_key(file);
    if (!own) {
        return std::unexpected(own.error());
    }
    ClientKeys all{std::move(*own), {}};
    std::ranges::replace(daemons, ',', ' ');
    for (std::string_view rest = trimmed(daemons); !rest.empty();) {
        const auto word = rest.substr(0, rest.find(' '));
        rest = trimmed(rest.substr(word.size()));
        // While a running cluster gets keys, some daemons have none.
        auto key = word == "none" ? Result<std::string>("") : key_from_text(word);
        if (!key) {
            return std::unexpected(key.error());
        }
        all.daemons.push_back(std::move(*key));
    }
    return all;
}

}  // namespace dynamo::recipes

namespace dynamo {

Result<ClientOptions> options_from_environment(const std::string& profile) {
    recipes::Profile found;
    if (const auto read = profile.empty() ? found.load() : found.choose(profile); !read) {
        return std::unexpected(read.error());
    }
    auto keys = found.keys();
    if (!keys) {
        return std::unexpected(keys.error());
    }
    ClientOptions options{.cluster = found.setting("DYN_CLUSTER"),
                          .keys = std::move(*keys),
                          .zone = found.setting("DYN_ZONE")};
    if (auto seeds = split_at_commas(found.setting("DYN_SEEDS")); !seeds.empty()) {
        options.seeds = std::move(seeds);
    }
    if (const std::string text = found.setting("DYN_TIMEOUT"); !text.empty()) {
        const auto timeout = duration_from_text(text);
        if (!timeout) {
            return fail(Code::bad_request,
                        found.source_of("DYN_TIMEOUT") + ": " + timeout.error().message);
        }
        options.timeout = *timeout;
    }
    return options;
}

}  // namespace dynamo
