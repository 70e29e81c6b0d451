#include "daemon/config/binding.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <span>

#include "daemon/config/config.h"
#include "daemon/config/text.h"
#include "daemon/shell/process/log.h"

namespace dynamo {

namespace {

/// Returns a TOML basic string.
std::string toml_string(std::string_view text) {
    std::string out = "\"";
    for (const char byte : text) {
        if (byte == '"' || byte == '\\')
            out += fmt::format("\\{}", byte);
        else if (static_cast<unsigned char>(byte) < 0x20)
            out += fmt::format("\\u{:04x}", static_cast<unsigned char>(byte));
        else
            out += byte;
    }
    return out + '"';
}

struct Unit {
    std::string_view name;
    std::uint64_t factor;
};
constexpr std::array<Unit, 4> size_units = {
    {{"TiB", 1ULL << 40}, {"GiB", 1U << 30}, {"MiB", 1U << 20}, {"KiB", 1U << 10}}};
constexpr std::array<Unit, 5> duration_units = {
    {{"h", 3'600'000'000}, {"m", 60'000'000}, {"s", 1'000'000}, {"ms", 1000}, {"us", 1}}};

std::string in_largest_unit(std::uint64_t count, std::span<const Unit> units) {
    for (const auto& [name, factor] : units)
        if (count != 0 && count % factor == 0) return fmt::format("{}{}", count / factor, name);
    return std::to_string(count);
}

std::string duration_text(Duration duration) {
    return in_largest_unit(static_cast<std::uint64_t>(duration.count()), duration_units);
}

Result<Duration> parse_bounded_duration(const std::string& text, ZeroDuration zero,
                                        std::chrono::hours max) {
    auto duration = parse_duration(text);
    if (zero == ZeroDuration::automatic && choice_of(text) == "auto") return Duration{0};
    if (zero == ZeroDuration::off && (trimmed(text) == "0" || duration == Duration{0}))
        return Duration{0};
    if (duration && (*duration < std::chrono::milliseconds(1) || *duration > max))
        return fail(Code::bad_request, fmt::format("{} is outside 1ms to {}h", text, max.count()));
    return duration;
}

template <class Value, class Setter>
Result<void> store(const Result<Value>& parsed, const Setter& set) {
    if (!parsed) return std::unexpected(parsed.error());
    set(*parsed);
    return {};
}

template <class Path>
Binding bind_path(Path& field, std::string_view kind) {
    const auto set = [&field, kind](const std::string& text) -> Result<void> {
        if (text.empty()) return fail(Code::bad_request, fmt::format("a {} is needed", kind));
        field = text;
        return {};
    };
    return {.type = "string",
            .set = set,
            .show = [&field] { return toml_string(std::string(field)); },
            .default_text = field};
}

Result<void> append_seeds(std::vector<std::string>& seeds, std::string_view text) {
    for (std::size_t begin = 0; !text.empty() && begin <= text.size();) {
        const auto end = std::min(text.find(',', begin), text.size());
        const auto seed = trimmed(text.substr(begin, end - begin));
        const auto address = parse_address(seed, default_peer_port);
        if (!address)
            return fail(Code::bad_request,
                        address.error().message + "; seeds are peer addresses (default port 7101)");
        if (address->port == 0)
            return fail(Code::bad_request, fmt::format("seed '{}' has port 0", seed));
        seeds.push_back(to_string(*address));
        begin = end + 1;
    }
    return {};
}

}  // namespace

Result<std::uint64_t> parse_number(const std::string& given, std::uint64_t min, std::uint64_t max) {
    const auto text = trimmed(given);
    std::uint64_t number = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    const bool whole = end == text.data() + text.size() && !text.empty();
    if (error != std::errc{} || !whole || number < min || number > max)
        return fail(Code::bad_request,
                    fmt::format("'{}' is not a whole number from {} to {}", text, min, max));
    return number;
}

std::string choice_of(std::string_view text) {
    auto choice = lower_case(trimmed(text));
    std::ranges::replace(choice, '_', '-');
    std::ranges::replace(choice, ' ', '-');
    return choice;
}

Binding bind_number(const UnsignedField& field, std::uint64_t min, std::uint64_t max) {
    const auto set = [=](const std::string& text) {
        return store(parse_number(text, min, max), field.set);
    };
    return {.type = "number",
            .set = set,
            .show = [field] { return std::to_string(field.get()); },
            .default_text = std::to_string(field.get()),
            .min_text = std::to_string(min),
            .max_text = std::to_string(max)};
}

Binding bind_size(const UnsignedField& field, std::uint64_t min, std::uint64_t max) {
    const auto set = [=](const std::string& text) -> Result<void> {
        const auto size = parse_size(text);
        if (size && (*size < min || *size > max))
            return fail(Code::bad_request,
                        fmt::format("{} is outside {} to {} bytes", text, min, max));
        return store(size, field.set);
    };
    return {.type = "size",
            .set = set,
            .show = [field] { return std::to_string(field.get()); },
            .default_text = in_largest_unit(field.get(), size_units),
            .min_text = in_largest_unit(min, size_units),
            .max_text = in_largest_unit(max, size_units)};
}

Binding bind_duration(Duration& field, ZeroDuration zero, std::chrono::hours max) {
    const auto is_auto = [&field, zero] {
        return zero == ZeroDuration::automatic && field == Duration{0};
    };
    const auto set = [&field, zero, max](const std::string& text) {
        return store(parse_bounded_duration(text, zero, max),
                     [&](Duration value) { field = value; });
    };
    const auto show = [&field, is_auto] {
        if (is_auto()) return toml_string("auto");
        if (field.count() % 1000 != 0) return fmt::format("\"{}us\"", field.count());
        return fmt::format("\"{}ms\"", field.count() / 1000);
    };
    return {.type = "time",
            .set = set,
            .show = show,
            .default_text = is_auto() ? "auto" : duration_text(field),
            .min_text = "1ms",
            .max_text = duration_text(max)};
}

Binding bind_switch(bool& field) {
    const auto set = [&field](const std::string& text) -> Result<void> {
        constexpr std::array<std::string_view, 4> on = {"true", "yes", "on", "1"};
        constexpr std::array<std::string_view, 4> off = {"false", "no", "off", "0"};
        const auto choice = choice_of(text);
        field = std::ranges::find(on, choice) != on.end();
        if (!field && std::ranges::find(off, choice) == off.end())
            return fail(Code::bad_request, fmt::format("'{}' is neither true nor false", text));
        return {};
    };
    return {.type = "switch",
            .set = set,
            .show = [&field] { return field ? "true" : "false"; },
            .default_text = field ? "true" : ""};
}

// Names are shown in tables and typed in commands, so only letters, digits and a few signs are
// allowed.
Binding bind_name(std::string& field) {
    const auto set = [&field](const std::string& text) -> Result<void> {
        const auto is_allowed = [](char byte) {
            return (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z') ||
                   (byte >= '0' && byte <= '9') || byte == '-' || byte == '_' || byte == '.';
        };
        if (text.empty() || text.size() > 64 || !std::ranges::all_of(text, is_allowed))
            return fail(
                Code::bad_request,
                fmt::format("'{}' is not a name: write 1 to 64 letters, digits, '-', '_' or '.'",
                            text));
        field = text;
        return {};
    };
    return {.type = "string",
            .set = set,
            .show = [&field] { return toml_string(field); },
            .default_text = field};
}

Binding bind_file(std::string& field) { return bind_path(field, "file"); }

Binding bind_directory(std::filesystem::path& field) { return bind_path(field, "directory"); }

Binding bind_address(std::string& given, const Address& complete) {
    const auto set = [&given](const std::string& text) {
        return store(parse_address(trimmed(text), default_client_port),
                     [&](const Address&) { given = trimmed(text); });
    };
    return {
        .type = "string",
        .set = set,
        .show = [&complete] { return toml_string(to_string(complete)); },
        .default_text = given.empty() ? "" : to_string(*parse_address(given, default_client_port))};
}

Binding bind_seeds(std::vector<std::string>& field) {
    const auto show = [&field] {
        std::string out;
        for (const auto& seed : field) out += (out.empty() ? "" : ", ") + toml_string(seed);
        return "[" + out + "]";
    };
    return {.type = "list",
            .set = [&field](const std::string& text) { return append_seeds(field, text); },
            .show = show,
            .clear = [&field] { field.clear(); }};
}

Binding bind_severity(Severity& field) {
    const auto set = [&field](const std::string& text) {
        const auto choice = choice_of(text);
        return store(severity_from(choice == "warn" ? "warning" : choice),
                     [&](Severity value) { field = value; });
    };
    return {.type = "string",
            .set = set,
            .show = [&field] { return toml_string(name_of(field)); },
            .default_text = std::string(name_of(field))};
}

Binding with_default(Binding binding, std::string_view text) {
    binding.default_text = fmt::format(fmt::runtime(text), binding.default_text);
    return binding;
}

}  // namespace dynamo
