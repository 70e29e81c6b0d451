#include "cli/diff/sides.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "cli/common/io/interrupt.h"
#include "dynamo/state.h"
#include "libdynamo/os/cluster_clock.h"
#include "libdynamo/recipes/copy_checks.h"

namespace dynamo::cli {
namespace {

std::int64_t last_write_ms(const HeldCopy& copy) {
    const auto last = std::ranges::max_element(copy.versions, {}, &Version::wall_ms);
    return last == copy.versions.end() ? 0 : last->wall_ms;
}

/// Tombstone GC changes the state of a key that nobody writes.
bool is_same_copy(const std::string& key, const HeldCopy& left, const HeldCopy& right,
                  const SideScope& scope) {
    // The holder of a lock is no part of a backup.
    if (left.digest == right.digest || (scope.skips_locks && key.starts_with(".lock/"))) {
        return true;
    }
    const std::int64_t left_ms = last_write_ms(left);
    const std::int64_t right_ms = last_write_ms(right);
    const bool is_untouched =
        left_ms == right_ms ||
        (scope.is_first_later && *scope.is_first_later == (left_ms < right_ms));
    return (scope.values_only || is_untouched) &&
           recipes::has_same_values(scope.ring, key, left.versions, right.versions,
                                    scope.as_of_ms.value_or(cluster_now_ms()));
}

Result<std::optional<KeyDifference>> difference_at(const std::string& key, Side& first,
                                                   Side& second, const SideScope& scope) {
    auto left = first.held(key);
    auto right = second.held(key);
    if (!left || !right) {
        return std::unexpected(left ? right.error() : left.error());
    }
    if (is_same_copy(key, *left, *right, scope) && !left->damaged && !right->damaged) {
        return std::nullopt;
    }
    const auto kind = kind_of(scope.ring, key, *left, *right);
    return KeyDifference{key, scope.ring.partition_of(key), kind, std::move(*left),
                         std::move(*right)};
}

/// A side, and the key at which it stands.
struct SideCursor {
    Side& side;
    std::optional<KeyInfo> at = {};
    std::string place = {};

    [[nodiscard]] Result<void> advance(const SideScope& scope) {
        do {
            auto next = side.next();
            if (!next) {
                return std::unexpected(next.error());
            }
            at = std::move(*next);
        } while (at &&
                 !(scope.keys.has_key(at->key) && scope.covers(scope.ring.partition_of(at->key))));
        place = at ? listing_place(at->key) : "~";  // after all hexadecimal digits
        return {};
    }
};

}  // namespace

Result<void> SideScope::narrow(const ChainInput& dump, const Reporter& reporter) {
    const KeyScope dumped = dump.scope();
    if (!dumped.partitions().empty() && dump.head().partitions != ring.partitions) {
        return fail(Code::bad_request,
                    fmt::format("the dump is of {} partition out of {}, but this ring has {}",
                                dumped.only_partition() ? "one" : "more than one",
                                dump.head().partitions, ring.partitions));
    }
    if (!KeyScope({}, keys.partitions()).within(dumped)) {
        return fail(Code::bad_request, fmt::format("the dump is of partition {} only",
                                                   fmt::join(dumped.partitions(), " ")));
    }
    auto both = keys.within(dumped);
    if (!both) {
        return fail(Code::bad_request, "no key of the dump begins with the prefix");
    }
    if (*both != keys) {
        reporter.warn("the dump has only " + dumped.text() + "; other keys are not compared");
    }
    keys = std::move(*both);
    return {};
}

bool SideScope::covers(unsigned number) const {
    return keys.has_partition(number) &&
           (!node || std::ranges::any_of(ring.owners[number], [&](unsigned owner) {
               return ring.nodes[owner].id == node->id;
           }));
}

Result<std::optional<KeyInfo>> DumpSide::next() {
    for (;;) {
        auto record = input_.next_one();
        if (!record || !*record) {
            key_.clear();
            return record ? Result<std::optional<KeyInfo>>(std::nullopt)
                          : std::unexpected(record.error());
        }
        auto copy = copy_of(scope_.ring, (*record)->key, (*record)->as_read());
        if (!copy) {
            return std::unexpected(copy.error());
        }
        key_ = std::move((*record)->key);
        copy_ = std::move(*copy);
        if (!copy_.digest.empty()) {
            return KeyInfo{key_, 0, false, 0, copy_.digest};
        }
    }
}

Result<HeldCopy> DumpSide::held(const std::string& key) { return key == key_ ? copy_ : HeldCopy{}; }

Result<std::optional<KeyInfo>> ClusterSide::next() {
    while (keys_.empty() && !interrupted()) {
        if (!is_listing_) {
            if (partition_ == with_.ring.partitions) {
                return std::nullopt;
            }
            const unsigned partition = partition_++;
            if (with_.ring.partitions == scope_.ring.partitions && !scope_.covers(partition)) {
                continue;
            }
            pager_.restart({.prefix = scope_.keys.common_prefix(),
                            .partition = partition,
                            .node = scope_.node ? scope_.node->client_address : "",
                            .allow_lost = true});
        }
        auto page = pager_.next(client_);
        if (!page) {
            return std::unexpected(page.error());
        }
        is_listing_ = !pager_.at_end();
        keys_ = std::move(page->keys);
        std::ranges::reverse(keys_);
    }
    if (keys_.empty()) {
        return std::nullopt;
    }
    KeyInfo info = std::move(keys_.back());
    keys_.pop_back();
    return info;
}

Result<HeldCopy> ClusterSide::held(const std::string& key) {
    if (!scope_.node) {
        const auto state = client_.state(key);
        if (!state && state.error().code == Code::lost) {
            return HeldCopy{};
        }
        return state ? copy_of(scope_.ring, key, *state) : std::unexpected(state.error());
    }
    auto held = with_.admin.peek_at(scope_.node->client_address, key);
    if (!held) {
        return std::unexpected(held.error());
    }
    const auto own = std::ranges::find_if(
        held->copies, [](const HeldCopy& copy) { return copy.hint_for.empty(); });
    return own == held->copies.end() ? HeldCopy{} : std::move(*own);
}

Result<std::uint64_t> compare_sides(Side& first, Side& second, const SideScope& scope,
                                    const ToldDifference& told) {
    std::array cursors = {SideCursor{first}, SideCursor{second}};
    auto& [left, right] = cursors;
    Progress progress("keys");
    std::uint64_t compared = 0;
    for (std::string place;; ++compared) {
        for (SideCursor& cursor : cursors) {
            if (auto moved = cursor.place == place ? cursor.advance(scope) : Result<void>();
                !moved) {
                progress.clear();
                return std::unexpected(moved.error());
            }
        }
        if ((!left.at && !right.at) || interrupted()) {
            progress.clear();
            return compared;
        }
        place = std::min(left.place, right.place);
        const KeyInfo& info = *(left.place == place ? left : right).at;
        progress.show(
            compared, 0,
            static_cast<double>(scope.ring.partition_of(info.key)) / scope.ring.partitions);
        if (left.place == right.place && !info.digest.empty() &&
            left.at->digest == right.at->digest) {
            continue;
        }
        const auto difference = difference_at(info.key, first, second, scope);
        if (difference && !*difference) {
            continue;
        }
        progress.clear();
        if (const auto said = difference ? told(**difference) : std::unexpected(difference.error());
            !said) {
            return std::unexpected(said.error());
        }
    }
}

}  // namespace dynamo::cli
