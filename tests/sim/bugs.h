// The planted bugs (bugs.txt): every one must be found, or a checker is blind.
//
// Threads: a run has the bug of its thread
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

// A copy with bugs names the list itself, so that it needs no flag that the product lacks.
#ifndef DYNAMO_BUG_LIST
#define DYNAMO_BUG_LIST "tests/sim/bug_list.inc"
#endif

namespace dynamo::sim {

enum class Bug : std::uint16_t {
    none,
#define PLANTED(name, breaks) name,
#include DYNAMO_BUG_LIST
#undef PLANTED
};

struct PlantedBug {
    Bug bug;
    std::string_view name;
    std::string_view breaks;  ///< the rule, in words
};
inline constexpr std::array planted_bugs = {
#define PLANTED(name, breaks) PlantedBug{Bug::name, #name, breaks},
#include DYNAMO_BUG_LIST
#undef PLANTED
};

/// Seeds within which each must be found.
inline constexpr std::uint64_t bug_seeds = 5000;

[[nodiscard]] constexpr std::optional<Bug> bug_named(std::string_view name) {
    const auto at = std::ranges::find(planted_bugs, name, &PlantedBug::name);
    return at == planted_bugs.end() ? std::nullopt : std::optional(at->bug);
}
[[nodiscard]] constexpr std::string_view name_of(Bug bug) {
    const auto at = std::ranges::find(planted_bugs, bug, &PlantedBug::bug);
    return at == planted_bugs.end() ? "none" : at->name;
}

/// Which one the present run has.
inline constinit thread_local Bug present_bug = Bug::none;
[[nodiscard]] inline bool has_bug(Bug bug) { return present_bug == bug; }

}  // namespace dynamo::sim
