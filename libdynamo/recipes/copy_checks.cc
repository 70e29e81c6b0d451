#include "libdynamo/recipes/copy_checks.h"

#include <algorithm>
#include <set>
#include <utility>

#include "libdynamo/os/cluster_clock.h"
#include "libdynamo/recipes/holder.h"
#include "libdynamo/ring/rules.h"
#include "libdynamo/text/phrases.h"
#include "libdynamo/text/reserved_keys.h"
#include "libdynamo/text/utf8.h"

namespace dynamo::recipes {
namespace {

std::int64_t expiry_of(const Version& version) {
    return version.ends_ms == 0 ? INT64_MAX : version.ends_ms;
}

bool has_one_value(const RingView& ring, std::string_view key) {
    return ring.shows_latest_only(key) || ring.is_consistent(key);
}

bool has_ttl_rule(const RingView& ring, std::string_view key) {
    const PrefixRule* const rule = rule_for(ring.rules, key);
    return rule != nullptr && rule->ttl_ms != 0 && !ring.is_consistent(key);
}

bool is_closed(const RingView& ring, std::string_view key) {
    const PrefixRule* const rule = rule_for(ring.rules, key);
    return rule != nullptr && rule->consistency == PrefixRule::Consistency::closed;
}

bool is_whole_number(const Got& got) {
    const Values values = got.values();
    if (values.empty()) return false;
    std::string_view digits = values.front()->value;
    digits.remove_prefix(digits.starts_with('-') ? 1 : 0);
    return !digits.empty() && digits.find_first_not_of("0123456789") == std::string_view::npos;
}

std::set<std::pair<std::string_view, std::int64_t>> values_and_expiries(
    const std::vector<Version>& versions, bool latest_only, std::int64_t now_ms) {
    std::set<std::pair<std::string_view, std::int64_t>> found;
    if (!latest_only) {
        for (const Version* version : live_versions(versions, now_ms))
            found.emplace(version->value, version->ends_ms);
        return found;
    }
    // Of equal times the last dot wins.
    const auto latest =
        std::ranges::max_element(versions.rbegin(), versions.rend(), {}, &Version::wall_ms);
    if (latest != versions.rend() && !latest->tombstone && expiry_of(*latest) > now_ms)
        found.emplace(latest->value, latest->ends_ms);
    return found;
}

}  // namespace

std::vector<const Version*> live_versions(const std::vector<Version>& versions,
                                          std::int64_t now_ms) {
    std::vector<const Version*> live;
    for (const Version& version : versions) {
        if (version.tombstone || expiry_of(version) <= now_ms) continue;
        const auto equal = std::ranges::find(live, version.value, &Version::value);
        if (equal == live.end())
            live.push_back(&version);
        else if (expiry_of(version) > expiry_of(**equal))
            *equal = &version;
    }
    std::ranges::sort(live, {}, &Version::wall_ms);
    return live;
}

bool has_same_values(const RingView& ring, std::string_view key, const std::vector<Version>& left,
                     const std::vector<Version>& right, std::int64_t now_ms) {
    const bool latest_only = has_one_value(ring, key);
    return values_and_expiries(left, latest_only, now_ms) ==
           values_and_expiries(right, latest_only, now_ms);
}

TargetState compare_target(const RingView& ring, std::string_view to, const Got& source,
                           const Got& target) {
    const std::int64_t now_ms = cluster_now_ms();
    const bool latest_only = has_one_value(ring, to);
    const auto held = values_and_expiries(target.versions, latest_only, now_ms);
    if (held.empty()) return TargetState::absent;
    if (!latest_only && source.is_counter != target.is_counter) return TargetState::other;
    const auto wanted = values_and_expiries(source.versions, false, now_ms);
    if (held == wanted) return TargetState::same;
    return std::ranges::includes(wanted, held) ? TargetState::partial : TargetState::other;
}

bool is_total(const RingView& ring, std::string_view key, const Got& got) {
    return got.is_counter || (ring.is_consistent(key) && is_whole_number(got));
}

bool may_have_earlier_total(const RingView& ring, std::string_view to, const Got& source,
                            const Got& target) {
    // The total of a strongly consistent key arrives elsewhere as a plain number.
    if (!is_total(ring, to, target) && (source.is_counter || !is_whole_number(target)))
        return false;
    const TargetState state = compare_target(ring, to, source, target);
    // The later additions can equal the total. An interrupted move has written the target last.
    return state == TargetState::other ||
           (state == TargetState::same &&
            source.values().front()->wall_ms > target.values().front()->wall_ms);
}

Result<void> check_target_kind(const RingView& ring, std::string_view to, const Got& source) {
    if (!has_one_value(ring, to)) return {};
    const bool is_consistent = ring.is_consistent(to);
    if (const std::size_t siblings = source.values().size(); siblings > 1)
        return fail(Code::refused,
                    concat("the source has ", siblings, " siblings, but '", printable(to), "' is ",
                           is_consistent ? "strongly consistent" : "last-write-wins",
                           " and holds one value; choose a target without that rule"));
    if (source.is_counter && !is_consistent)
        return fail(Code::refused, "the source is a counter, but '" + printable(to) +
                                       "' is last-write-wins; choose a target without that rule");
    return {};
}

Result<void> check_copy(const RingView& ring, std::string_view from, std::string_view to,
                        const Got& source) {
    if (is_closed(ring, to))
        return fail(Code::refused, "'" + printable(to) +
                                       "' refuses writes while its prefix becomes consistent or "
                                       "ordinary; finish that with dyn-ring prefix");
    for (const Version* version : source.values()) {
        if (from.starts_with(lock_prefix) && !holder_from(version->value).id.empty())
            return fail(Code::refused,
                        "the source is a held lock, and its holder would not follow it; wait until "
                        "it is released");
    }
    if (has_ttl_rule(ring, to) &&
        std::ranges::count(live_versions(source.versions, 0), 0, &Version::ends_ms) > 0)
        return fail(Code::refused,
                    "the source never expires, but the rule for '" + printable(to) +
                        "' gives every value a TTL; give the source one with dyn-update --ttl, or "
                        "choose another target");
    Result<void> fits = check_target_kind(ring, to, source);
    if (!fits && !source.is_counter) fits.error().message += ", or merge them with dyn-merge";
    return fits;
}

bool may_refuse_keys(const RingView& ring, const std::string& from, const std::string& to) {
    // The kind of a key changes only where the prefix of a rule begins, on either side.
    std::vector<std::string_view> prefixes = {from, lock_prefix};
    for (const PrefixRule& rule : ring.rules) prefixes.emplace_back(rule.prefix);
    for (const std::string_view prefix : prefixes) {
        if (!prefix.starts_with(from) && !prefix.starts_with(to)) continue;
        const std::string_view rest = prefix.substr((prefix.starts_with(from) ? from : to).size());
        const std::string source = concat(from, rest);
        const std::string target = concat(to, rest);
        if (source.starts_with(lock_prefix) || is_closed(ring, target) ||
            has_ttl_rule(ring, target) ||
            (has_one_value(ring, target) && !has_one_value(ring, source)))
            return true;
    }
    return false;
}

}  // namespace dynamo::recipes
