// Splits the command line into names and texts, as file.cc does with a file. The option table
// (options.cc) interprets the texts, so an option means the same in both.
#include "daemon/config/config.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdlib>
#include <map>
#include <thread>
#include <utility>

#include "daemon/config/file.h"
#include "daemon/config/manual.h"
#include "daemon/config/options.h"
#include "daemon/config/text.h"
#include "daemon/shell/process/process.h"
#include "libdynamo/text/release.h"

namespace dynamo {

namespace {

constexpr int exit_usage = 2;
constexpr unsigned most_instances = 100;

/// The texts that were given for each option, in order.
using Given = std::map<std::string, std::vector<std::string>>;

using Options = std::span<const Option>;

std::vector<std::string> names_of(Options options) {
    std::vector<std::string> names;
    for (const auto& option : options) names.emplace_back(option.name);
    return names;
}

/// Returns the options that a file can give too.
std::vector<Option> settings_of(PartialConfig& draft) {
    auto settings = options_of(draft);
    std::erase_if(settings, [](const Option& option) { return !option.is_setting(); });
    return settings;
}

// ------------------------------------------------------------------------------- the command line

std::string did_you_mean(std::string_view name, Options options, std::string_view prefix) {
    const auto closest = closest_name(name, names_of(options));
    return closest ? fmt::format("; did you mean {}{}?", prefix, *closest) : std::string();
}

/// Interprets the text after `--switch=`.
std::optional<bool> switch_state(std::string_view text) {
    constexpr std::array<std::string_view, 7> on = {"true", "yes", "on", "enable", "t", "y", "+"};
    constexpr std::array<std::string_view, 7> off = {"false", "no", "off", "disable",
                                                     "f",     "n",  "-"};
    const auto word = lower_case(text);
    if (std::ranges::find(on, word) != on.end()) return true;
    if (std::ranges::find(off, word) != off.end()) return false;
    long long number = 0;
    if (std::from_chars(text.data(), text.data() + text.size(), number).ec != std::errc{})
        return std::nullopt;
    return number > 0;
}

bool is_switched_on(const Given& given, const std::string& name) {
    const auto found = given.find(name);
    return found != given.end() && found->second.front() == "true";
}

Result<Given> split_arguments(std::span<const std::string> arguments) {
    PartialConfig defaults;
    const auto options = options_of(defaults);
    Given given;
    std::string pending;  // the option whose value is the next argument
    for (const auto& argument : arguments) {
        if (argument == "--" || argument == "-" || (pending.empty() && !argument.starts_with('-')))
            return fail(Code::bad_request, fmt::format("unexpected argument '{}'", argument));
        if (argument.starts_with("--") && argument.ends_with('='))
            return fail(Code::bad_request, fmt::format("{} needs a value after '='", argument));
        if (!pending.empty()) {
            given[std::exchange(pending, {})].push_back(argument);
            continue;
        }
        const auto equals = argument.find('=');
        const auto flag = argument.substr(0, equals);
        const auto name = flag.substr(std::min(flag.find_first_not_of('-'), flag.size()));
        const auto option = std::ranges::find(options, name, &Option::name);
        if (option == options.end() || flag != "--" + name)
            return fail(Code::bad_request, fmt::format("unknown option '{}'{}", argument,
                                                       did_you_mean(name, options, "--")));
        const bool has_text = equals != std::string::npos;
        const auto text = has_text ? argument.substr(equals + 1) : "true";
        if (option->value.empty()) {
            const auto is_on = switch_state(text);
            if (!is_on)
                return fail(Code::bad_request,
                            fmt::format("{}: '{}' is neither true nor false", flag, text));
            given[name] = {*is_on ? "true" : "false"};
        } else if (has_text) {
            given[name].push_back(text);
        } else {
            pending = name;
        }
    }
    if (!pending.empty())
        return fail(Code::bad_request, fmt::format("--{} needs a value", pending));
    return given;
}

// --------------------------------------------------------------------------------------- the file

/// Returns a name in the form that is compared: data-dir, Data_Dir, dataDir and --data-dir are the
/// same.
std::string letters_of(std::string_view name) {
    std::string letters;
    for (const char byte : name)
        if (byte != '-' && byte != '_' && byte != ' ') letters += byte;
    return lower_case(letters);
}

const Option* find_option(Options options, std::string_view key) {
    const auto letters = letters_of(key);
    const auto found = std::ranges::find_if(
        options, [&](const Option& option) { return letters_of(option.name) == letters; });
    return found == options.end() ? nullptr : &*found;
}

/// A whole number may be written as 0x1f or 4_096; a name that looks like a number is kept as
/// written.
std::string text_of(const Setting& setting, const Option& option) {
    const bool counts = option.binding.type == "number" || option.binding.type == "size";
    return setting.number && counts ? fmt::format("{}", *setting.number) : setting.text;
}

Result<void> apply_file(PartialConfig& draft, const std::string& file) {
    const auto settings = read_settings(file);
    if (!settings) return std::unexpected(settings.error());
    const auto options = settings_of(draft);
    for (const auto& setting : *settings) {
        const auto* option = find_option(options, setting.key);
        if (option == nullptr)
            return fail(Code::bad_request,
                        fmt::format("{}: unknown option '{}'{}", setting.key_place, setting.key,
                                    did_you_mean(setting.key, options, "")));
        const auto refuse = [&](const std::string& place, const std::string& why) {
            return fail(Code::bad_request, fmt::format("{}: {}: {}", place, option->name, why));
        };
        if (const auto before = draft.places.find(option->name);
            before != draft.places.end() && before->second.starts_with(file + ':'))
            return refuse(setting.key_place,
                          fmt::format("{} gives it already; keep one of them", before->second));
        // An empty list of seeds is the same as none.
        if (setting.text.empty() && setting.is_list) continue;
        if (option->binding.clear) option->binding.clear();
        if (const auto set = option->binding.set(text_of(setting, *option)); !set)
            return refuse(setting.value_place, set.error().message);
        draft.given.emplace_back(option->name);
        draft.places.insert_or_assign(std::string(option->name), setting.value_place);
    }
    return {};
}

/// Adds the place in the file to an error that begins with "--NAME: ".
Error error_in_file(Error error, const PartialConfig::Places& places) {
    const auto colon = error.message.find(':');
    if (!error.message.starts_with("--") || colon == std::string::npos) return error;
    const auto place = places.find(std::string_view(error.message).substr(2, colon - 2));
    if (place != places.end())
        error.message = fmt::format("{}: {}", place->second, error.message.substr(2));
    return error;
}

// ---------------------------------------------------------------------------------------- together

Result<void> apply_flags(PartialConfig& draft, const Given& given) {
    for (const auto& option : settings_of(draft)) {
        const auto found = given.find(std::string(option.name));
        if (found == given.end()) continue;
        if (option.binding.clear)
            option.binding.clear();
        else if (found->second.size() > 1)
            return fail(Code::bad_request,
                        fmt::format("--{}: given {} times", option.name, found->second.size()));
        for (const auto& text : found->second)
            if (const auto set = option.binding.set(text); !set)
                return fail(Code::bad_request,
                            fmt::format("--{}: {}", option.name, set.error().message));
        draft.given.emplace_back(option.name);
        draft.places.erase(std::string(option.name));
    }
    return {};
}

/// Applies --config and --instance.
Result<void> apply_files(PartialConfig& draft, const Given& given, const Environment& environment) {
    for (const auto* once : {"config", "instance"})
        if (const auto found = given.find(once); found != given.end() && found->second.size() > 1)
            return fail(Code::bad_request, fmt::format("--{}: given more than once", once));
    const auto file = given.find("config");
    if (file != given.end())
        if (const auto applied = apply_file(draft, file->second.front()); !applied) return applied;

    const auto instance = given.find("instance");
    if (instance == given.end()) return {};
    const auto number = parse_number(instance->second.front(), 1, most_instances);
    if (!number) return fail(Code::bad_request, "--instance: " + number.error().message);
    if (const auto made = make_instance(draft, static_cast<unsigned>(*number), environment); !made)
        return made;
    if (file == given.end()) return {};
    // What is in the file of this node alone is taken as it is.
    std::filesystem::path own = file->second.front();
    own.replace_filename(
        fmt::format("{}-{}{}", own.stem().string(), *number, own.extension().string()));
    std::error_code unknown;
    return std::filesystem::exists(own, unknown) ? apply_file(draft, own.string()) : Result<void>{};
}

Result<Config> make_config(const Given& given, const Environment& environment) {
    PartialConfig draft;
    if (const auto applied = apply_files(draft, given, environment); !applied)
        return std::unexpected(applied.error());
    if (const auto applied = apply_flags(draft, given); !applied)
        return std::unexpected(applied.error());
    draft.config.check_only = is_switched_on(given, "check-config");
    draft.config.downgrades = is_switched_on(given, "downgrade");
    const auto places = draft.places;
    auto config = finish(std::move(draft), environment);
    if (!config) return std::unexpected(error_in_file(config.error(), places));
    return config;
}

CommandLine usage_error(const Error& error) {
    CommandLine line;
    line.err = fmt::format("dynamod: {}\nTry 'dynamod --help'.\n", error.message);
    line.exit = exit_usage;
    return line;
}

}  // namespace

Environment Environment::of_process() {
    Environment environment;
    environment.variable = [](const std::string& name) -> std::optional<std::string> {
        const char* value = std::getenv(name.c_str());
        return value == nullptr ? std::nullopt : std::optional<std::string>(value);
    };
    environment.memory_bytes = machine_memory();
    environment.cores = std::max(std::thread::hardware_concurrency(), 1U);
    std::array<char, 65> name{};
    if (gethostname(name.data(), name.size() - 1) == 0) environment.host_name = name.data();
    // The first label, cut to the length of a node's name.
    environment.host_name = environment.host_name.substr(0, environment.host_name.find('.'));
    std::erase_if(environment.host_name, [](unsigned char octet) {
        return std::isalnum(octet) == 0 && octet != '-' && octet != '_';
    });
    if (environment.host_name.empty()) environment.host_name = "node";
    environment.host_name.resize(std::min<std::size_t>(environment.host_name.size(), 50));
    return environment;
}

CommandLine read_command_line(std::span<const std::string> arguments,
                              const Environment& environment) {
    CommandLine line;
    if (const auto part = environment.variable("DYN_DOC").and_then(manual_part)) {
        line.out = *part;
        return line;
    }
    const auto given = split_arguments(arguments);
    if (!given) return usage_error(given.error());
    if (is_switched_on(*given, "help")) {
        line.out = help_text();
        return line;
    }
    if (is_switched_on(*given, "version")) {
        line.out = fmt::format("dynamod {}\n", release_text());
        return line;
    }
    auto config = make_config(*given, environment);
    if (!config) return usage_error(config.error());
    line.config.emplace(std::move(*config));
    return line;
}

std::string to_toml(const Config& config) {
    std::string out;
    PartialConfig shown{.config = config};
    for (const auto& option : settings_of(shown)) {
        const auto value = option.binding.show();
        // An empty text means "none"; that is the default, so the option is left out.
        if (value == "\"\"" || value == "[]") continue;
        out += fmt::format("{} = {}\n", option.name, value);
    }
    return out;
}

}  // namespace dynamo
