// The commands on strings and their expiry, with the replies of Redis 7.0.
#include <algorithm>
#include <array>
#include <cerrno>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <expected>

#include "cli/redis/commands/plan.h"
#include "libdynamo/os/cluster_clock.h"

namespace dynamo::cli::redis {
namespace {

constexpr std::int64_t ms_per_second = 1000;

/// An expiry as a command gives it.
struct Expiry {
    std::int64_t ms = 0;
    bool is_absolute = false;
    [[nodiscard]] std::int64_t at(const Entry& entry) const {
        return is_absolute ? ms : entry.now_ms + std::min(ms, INT64_MAX - entry.now_ms);
    }
    void apply_to(Entry& entry) const { entry.expire_at(at(entry), !is_absolute); }
    /// A time that has passed deletes the key.
    [[nodiscard]] Step::Effect effect() const {
        const std::int64_t now_ms = is_absolute ? cluster_now_ms() : 0;
        return ms > now_ms ? Step::Effect::sets_expiry : Step::Effect::changes_value;
    }
};

/// `unit` is the name of a command or an option: "p" comes before milliseconds, and "at" after a
/// date.
std::expected<Expiry, Reply> expiry_in(std::string_view unit, const std::string& text,
                                       const std::string& command) {
    const auto number = integer_in(text);
    if (!number) return std::unexpected(no_integer());
    Expiry expiry{.is_absolute = unit.ends_with("at")};
    if ((*number <= 0 && !command.contains("expire")) ||
        __builtin_mul_overflow(*number, unit.starts_with('p') ? 1 : ms_per_second, &expiry.ms) ||
        (!expiry.is_absolute && expiry.ms > INT64_MAX - cluster_now_ms()))
        return std::unexpected(
            Reply::error("ERR invalid expire time in '" + command + "' command"));
    return expiry;
}

/// The options of SET and GETEX.
struct SetOptions {
    enum class Condition : std::uint8_t { none, if_absent, if_present };
    enum class Ttl : std::uint8_t { not_given, keep, persist, ex, px, exat, pxat };
    Condition condition = Condition::none;
    Ttl ttl = Ttl::not_given;
    bool gets = false;
    std::optional<std::expected<Expiry, Reply>> expiry = {};

    // An option may be repeated, but not contradicted.
    [[nodiscard]] bool choose(Condition chosen) {
        if (condition == Condition::none) condition = chosen;
        return condition == chosen;
    }
    [[nodiscard]] bool choose(Ttl chosen) {
        if (ttl == Ttl::not_given) ttl = chosen;
        return ttl == chosen;
    }
    void set_expiry(Entry& entry) const {
        if (expiry)
            (*expiry)->apply_to(entry);
        else
            entry.expire_at(std::nullopt);
    }
};

std::optional<SetOptions::Ttl> option_with_time(std::string_view option) {
    if (option == "ex") return SetOptions::Ttl::ex;
    if (option == "px") return SetOptions::Ttl::px;
    if (option == "exat") return SetOptions::Ttl::exat;
    if (option == "pxat") return SetOptions::Ttl::pxat;
    return std::nullopt;
}

std::optional<SetOptions> options_in(const Words& words, std::size_t at) {
    const bool is_set = words.front() == "set";
    SetOptions options;
    for (; at < words.size(); ++at) {
        const std::string option = lower(words[at]);
        bool is_valid = false;
        if (option == "get" && is_set) {
            options.gets = true;
            is_valid = true;
        } else if (option == "nx" && is_set) {
            is_valid = options.choose(SetOptions::Condition::if_absent);
        } else if (option == "xx" && is_set) {
            is_valid = options.choose(SetOptions::Condition::if_present);
        } else if (option == "keepttl" && is_set) {
            is_valid = options.choose(SetOptions::Ttl::keep);
        } else if (option == "persist" && !is_set) {
            is_valid = options.choose(SetOptions::Ttl::persist);
        } else if (const auto ttl = option_with_time(option); ttl && at + 1 < words.size()) {
            is_valid = options.choose(*ttl);
            ++at;
            options.expiry = expiry_in(option, words[at], words.front());
        }
        if (!is_valid) return std::nullopt;
    }
    return options;
}

Plan set_with(std::string key, std::string value, const SetOptions& options) {
    using Condition = SetOptions::Condition;
    if (options.expiry && !*options.expiry) return options.expiry->error();
    Plan plan(std::move(key), [value = std::move(value), options](Entry& entry) {
        Reply before;
        if (options.gets) before = Reply::bulk(entry.value);
        if (options.condition == Condition::if_absent && entry.value) return before;
        if (options.condition == Condition::if_present && !entry.value) return before;
        entry.set(value);
        if (options.ttl != SetOptions::Ttl::keep) options.set_expiry(entry);
        if (options.gets) return before;
        return Reply::ok();
    });
    if (options.condition != Condition::none || options.gets ||
        options.ttl == SetOptions::Ttl::keep)
        return std::move(plan).atomic();
    return std::move(plan).with(Step::Effect::replaces);
}

Plan set(Words& words) {
    const auto options = options_in(words, 3);
    if (!options) return syntax_error();
    return set_with(std::move(words[1]), std::move(words[2]), *options);
}

Plan setex(Words& words) {
    return set_with(std::move(words[1]), std::move(words[3]),
                    {.expiry = expiry_in(words[0], words[2], words[0])});
}

Plan setnx(Words& words) {
    Plan plan = set_with(std::move(words[1]), std::move(words[2]),
                         {.condition = SetOptions::Condition::if_absent});
    plan.combine = [](const std::vector<Reply>& replies) {
        return Reply::integer(replies.front().kind == Reply::Kind::null ? 0 : 1);
    };
    return plan;
}

Plan getset(Words& words) {
    return set_with(std::move(words[1]), std::move(words[2]), {.gets = true});
}

Plan mset(Words& words) {
    if (words.size() % 2 == 0) return wrong_arity(words.front());
    Plan plan = Reply::ok();
    for (std::size_t at = 1; at < words.size(); at += 2)
        plan.steps.push_back(
            std::move(set_with(std::move(words[at]), std::move(words[at + 1]), {}).steps.front()));
    return plan;
}

Reply value_of(Entry& entry) { return Reply::bulk(entry.value); }

Reply presence_of(Entry& entry) { return Reply::integer(entry.value ? 1 : 0); }

Reply erase(Entry& entry) {
    if (!entry.value) return Reply::integer(0);
    entry.set(std::nullopt);
    return Reply::integer(1);
}

Reply sum_of(std::vector<Reply> replies) {
    return Reply::integer(std::ranges::count(replies, 1, &Reply::number));
}

template <Reply (*Run)(Entry&), Reply (*Combine)(std::vector<Reply>)>
Plan for_each_key(Words& words) {
    Plan plan({}, Combine);
    for (std::string& key : std::span(words).subspan(1))
        plan.steps.push_back({std::move(key), Run});
    return plan;
}

template <Reply (*Run)(Entry&)>
Plan for_one_key(Words& words) {
    return {std::move(words[1]), Run};
}

Reply type_of(Entry& entry) { return {Reply::Kind::status, entry.value ? "string" : "none"}; }

Reply length_of(Entry& entry) { return Reply::integer(entry.value ? std::ssize(*entry.value) : 0); }

Plan getdel(Words& words) {
    return Plan(std::move(words[1]),
                [](Entry& entry) {
                    Reply before = value_of(entry);
                    erase(entry);
                    return before;
                })
        .atomic();
}

Plan getex(Words& words) {
    const auto options = options_in(words, 2);
    if (!options) return syntax_error();
    Plan plan(std::move(words[1]), [options = *options](Entry& entry) {
        if (!entry.value) return Reply{};
        if (options.expiry && !*options.expiry) return options.expiry->error();
        Reply before = value_of(entry);
        if (options.ttl != SetOptions::Ttl::not_given) options.set_expiry(entry);
        return before;
    });
    // With a date in the past it is a GETDEL.
    if (const auto& expiry = options->expiry;
        expiry && *expiry && (*expiry)->effect() == Step::Effect::changes_value)
        return std::move(plan).atomic();
    return std::move(plan).with(Step::Effect::sets_expiry);
}

Plan append(Words& words) {
    return Plan(std::move(words[1]),
                [more = std::move(words[2])](Entry& entry) {
                    entry.set(std::move(entry.value).value_or("") + more);
                    return length_of(entry);
                })
        .atomic();
}

Plan incr(Words& words) {
    const auto given = words.size() > 2 ? integer_in(words[2]) : 1;
    const bool subtracts = words.front().starts_with("decr");
    if (!given) return no_integer();
    if (subtracts && *given == INT64_MIN) return Reply::error("ERR decrement would overflow");
    const std::int64_t by = subtracts ? -*given : *given;
    Plan plan(std::move(words[1]), [by](Entry& entry) {
        auto total = entry.value ? integer_in(*entry.value) : 0;
        if (!total) return no_integer();
        if (__builtin_add_overflow(*total, by, &*total))
            return Reply::error("ERR increment or decrement would overflow");
        entry.set(std::to_string(*total));
        return Reply::integer(*total);
    });
    plan.steps.front().adds = by;
    return std::move(plan).atomic();
}

constexpr std::size_t max_float_bytes = 5U << 10;

/// With printf, as Redis: fmt rounds very small and very large long doubles wrongly.
std::string fixed_text(long double number) {
    std::array<char, max_float_bytes> text{};
    std::snprintf(text.data(), text.size(), "%.17Lf", number);
    return text.data();
}

std::optional<long double> float_in(const std::string& text) {
    if (text.empty() || text.size() >= max_float_bytes ||
        std::isspace(static_cast<unsigned char>(text.front())) != 0)
        return std::nullopt;
    char* end = nullptr;
    errno = 0;
    const long double number = std::strtold(text.c_str(), &end);
    const bool is_out_of_range = errno == ERANGE && (std::isinf(number) || number == 0);
    if (end != std::to_address(text.end()) || is_out_of_range || std::isnan(number))
        return std::nullopt;
    return number;
}

Plan incrbyfloat(Words& words) {
    return Plan(std::move(words[1]),
                [by = float_in(words[2])](Entry& entry) {
                    const auto before = entry.value ? float_in(*entry.value) : 0;
                    if (!before || !by) return Reply::error("ERR value is not a valid float");
                    if (!std::isfinite(*before + *by))
                        return Reply::error("ERR increment would produce NaN or Infinity");
                    std::string total = fixed_text(*before + *by);
                    total.erase(total.find_last_not_of('0') + 1);
                    if (total.ends_with('.')) total.pop_back();
                    entry.set(total == "-0" ? "0" : total);
                    return value_of(entry);
                })
        .atomic();
}

/// The options of EXPIRE.
struct ExpireConditions {
    bool if_none = false;
    bool if_any = false;
    bool if_later = false;
    bool if_earlier = false;

    [[nodiscard]] bool allow(std::int64_t ends_ms, std::int64_t next_ms) const {
        if (ends_ms == 0) return !if_any && !if_later;
        if (if_later) return next_ms > ends_ms;
        if (if_earlier) return next_ms < ends_ms;
        return !if_none;
    }
};

Plan expire(Words& words) {
    ExpireConditions conditions;
    for (const std::string& word : std::span(words).subspan(3)) {
        const std::string option = lower(word);
        if (option == "nx")
            conditions.if_none = true;
        else if (option == "xx")
            conditions.if_any = true;
        else if (option == "gt")
            conditions.if_later = true;
        else if (option == "lt")
            conditions.if_earlier = true;
        else
            return Reply::error("ERR Unsupported option " + word);
    }
    if (conditions.if_none && (conditions.if_any || conditions.if_later || conditions.if_earlier))
        return Reply::error("ERR NX and XX, GT or LT options at the same time are not compatible");
    if (conditions.if_later && conditions.if_earlier)
        return Reply::error("ERR GT and LT options at the same time are not compatible");
    const auto expiry = expiry_in(words[0], words[2], words[0]);
    if (!expiry) return expiry.error();
    return Plan(std::move(words[1]),
                [conditions, expiry = *expiry](Entry& entry) {
                    if (!entry.value || !conditions.allow(entry.ends_ms, expiry.at(entry)))
                        return Reply::integer(0);
                    expiry.apply_to(entry);
                    return Reply::integer(1);
                })
        .with(expiry->effect())
        .atomic(words.size() > 3);
}

Reply remove_expiry(Entry& entry) {
    const bool had_expiry = entry.ends_ms != 0;
    entry.expire_at(std::nullopt);
    return Reply::integer(had_expiry ? 1 : 0);
}

Plan persist(Words& words) {
    return for_one_key<remove_expiry>(words).with(Step::Effect::sets_expiry);
}

Plan ttl(Words& words) {
    const std::int64_t unit = words[0].starts_with('p') ? 1 : ms_per_second;
    return {std::move(words[1]), [unit, is_absolute = words[0].ends_with("time")](Entry& entry) {
                if (entry.ends_ms == 0) return Reply::integer(entry.value ? -1 : -2);
                const std::int64_t ms =
                    is_absolute ? entry.ends_ms
                                : std::max<std::int64_t>(entry.ends_ms - entry.now_ms, 0);
                return Reply::integer(ms / unit + (ms % unit * 2 >= unit ? 1 : 0));
            }};
}

constexpr Signature reads(std::string_view name, int arity, int last_key = 1) {
    return {name, arity, Signature::Access::reads, 1, last_key, 1};
}
constexpr Signature writes(std::string_view name, int arity, int last_key = 1, int step = 1) {
    return {name, arity, Signature::Access::writes, 1, last_key, step};
}

constexpr auto all_key_commands = std::to_array<KeyCommand>({
    {reads("get", 2), for_one_key<value_of>},
    {writes("set", -3), set},
    {writes("setex", 4), setex},
    {writes("psetex", 4), setex},
    {writes("setnx", 3), setnx},
    {writes("getset", 3), getset},
    {writes("getdel", 2), getdel},
    {writes("getex", -2), getex},
    {reads("mget", -2, -1), for_each_key<value_of, Reply::array>},
    {writes("mset", -3, -1, 2), mset},
    {writes("del", -2, -1), for_each_key<erase, sum_of>},
    {writes("unlink", -2, -1), for_each_key<erase, sum_of>},
    {reads("exists", -2, -1), for_each_key<presence_of, sum_of>},
    {reads("type", 2), for_one_key<type_of>},
    {reads("strlen", 2), for_one_key<length_of>},
    {writes("append", 3), append},
    {writes("incr", 2), incr},
    {writes("decr", 2), incr},
    {writes("incrby", 3), incr},
    {writes("decrby", 3), incr},
    {writes("incrbyfloat", 3), incrbyfloat},
    {writes("expire", -3), expire},
    {writes("pexpire", -3), expire},
    {writes("expireat", -3), expire},
    {writes("pexpireat", -3), expire},
    {writes("persist", 2), persist},
    {reads("ttl", 2), ttl},
    {reads("pttl", 2), ttl},
    {reads("expiretime", 2), ttl},
    {reads("pexpiretime", 2), ttl},
});

}  // namespace

std::span<const KeyCommand> key_commands() { return all_key_commands; }

const KeyCommand* find_key_command(std::string_view name) {
    const auto* const found = std::ranges::find(
        all_key_commands, name, [](const KeyCommand& one) { return one.signature.name; });
    return found == all_key_commands.end() ? nullptr : found;
}

}  // namespace dynamo::cli::redis
