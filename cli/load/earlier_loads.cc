#include "cli/load/earlier_loads.h"

#include <algorithm>
#include <chrono>

#include "cli/common/io/output.h"
#include "dynamo/dump_chain.h"
#include "dynamo/state.h"
#include "libdynamo/os/cluster_clock.h"
#include "libdynamo/text/reserved_keys.h"

namespace dynamo::cli {

EarlierLoads::EarlierLoads(Client& client, const RingView& ring, const ChainInput& input,
                           const std::string& prefix, unsigned w)
    : client_(client), ring_(ring), input_(input), dump_(input.head()), w_(w) {
    dump_.prefix = std::max(dump_.prefix, prefix);
    key_ = is_own_dump() ? "" : std::string(load_history_prefix) + dump_.cluster_id;
}

Result<void> EarlierLoads::read() {
    if (key_.empty()) {
        return {};
    }
    const auto got = client_.get(key_, {.r = load_read_quorum(ring_, w_)});
    if (!got && got.error().code == Code::not_permitted) {
        key_.clear();
    }
    if (!got) {
        return key_.empty() || got.error().code == Code::lost ? Result<void>()
                                                              : std::unexpected(got.error());
    }
    context_ = got->context;
    for (const Version* const version : got->values()) {
        if (!history_.merge(version->value)) {
            return fail(Code::refused,
                        "the key " + key_ + " is not what dyn-load has written; delete it");
        }
    }
    return {};
}

Result<void> EarlierLoads::write() {
    if (auto merged = read(); !merged || key_.empty()) {
        return merged;
    }
    // It must outlive the TTL of a rule for all keys.
    const bool has_ttl = std::ranges::any_of(ring_.rules, [&](const PrefixRule& rule) {
        return rule.ttl_ms != 0 && key_.starts_with(rule.prefix);
    });
    const auto stored = client_.put(key_, history_.encode(),
                                    {.mode = context_.empty() ? PutMode::blind : PutMode::context,
                                     .context = context_,
                                     .w = w_,
                                     .ttl = std::chrono::years(has_ttl ? 99 : 0)});
    return stored || stored.error().code == Code::not_permitted ? Result<void>()
                                                                : std::unexpected(stored.error());
}

Result<bool> EarlierLoads::has_link(const DumpLink& link) {
    if (has_any() && history_.latest(LoadHistory::Mark::finished, dump_) < link.wall_ms) {
        return false;
    }
    if (latest_ms_ > link.wall_ms) {
        return true;
    }
    // A witness that is about to expire proves nothing.
    const std::int64_t soon_ms = cluster_now_ms() + 60'000;
    for (const DumpRecord& witness : link.witnesses) {
        if (!witness.key.starts_with(dump_.prefix) && has_any()) {
            continue;
        }
        const auto held = client_.state(witness.key, load_read_quorum(ring_, w_));
        if (!held && held.error().code != Code::lost) {
            return std::unexpected(held.error());
        }
        const KeyState state = held.value_or(KeyState{});
        const Got dumped = read_state(witness.state, soon_ms, false).value_or(Got{});
        const bool is_live = std::ranges::none_of(dumped.versions, &Version::tombstone);
        // Loads give new dots to consistent keys and, with a history, also to others.
        const bool has_dots = !has_any() && !ring_.is_consistent(witness.key);
        if ((is_live && state.empty() && !is_own_dump()) ||
            (has_dots && !has_loaded(state, witness.state))) {
            return false;
        }
    }
    return true;
}

Result<void> EarlierLoads::check(const std::string& name) {
    if (auto merged = read(); !merged) {
        return merged;
    }
    latest_ms_ = history_.latest(LoadHistory::Mark::begun, dump_);
    if (const DumpHead& oldest = input_.oldest_head(); oldest.is_incremental()) {
        const auto linked = has_link(*oldest.since);
        if (!linked) {
            return std::unexpected(linked.error());
        }
        if (!*linked) {
            return missing_link(name, *oldest.since,
                                "this cluster lacks some of that; name all dumps of the chain");
        }
        // An older release has loaded them, without a history.
        DumpHead before = dump_;
        before.wall_ms = oldest.since->wall_ms;
        history_.finish(before, false);
        latest_ms_ = key_.empty() ? 0 : std::max(latest_ms_, before.wall_ms);
    }
    const bool is_own = is_own_dump();
    order_ = has_any()
                 ? history_.order_of(dump_, input_.origin())
                 : LoadOrder{.may_be_old = is_own, .is_outdated = is_own, .was_loaded = is_own};
    return {};
}

bool EarlierLoads::is_in_sequence() const {
    if (order_.may_be_old || !has_any()) {
        return !order_.may_be_old;
    }
    // A load that was cut off has not brought its deletes.
    const std::int64_t finished_ms = history_.latest(LoadHistory::Mark::finished, dump_);
    return input_.follows(latest_ms_) && input_.follows(finished_ms);
}

Result<void> EarlierLoads::begin() {
    history_.begin(dump_, input_.origin());
    return write();
}

Result<void> EarlierLoads::finish(bool is_complete) {
    const DumpOrigin& origin = input_.origin();
    if (origin.is_salvage) {
        return {};
    }
    history_.finish(dump_, is_complete && !origin.is_limited && !origin.writers.empty());
    return write();
}

}  // namespace dynamo::cli
