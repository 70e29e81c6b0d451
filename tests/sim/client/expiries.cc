#include "tests/sim/client/expiries.h"

#include <algorithm>
#include <cstdlib>
#include <string>

#include "libdynamo/base/check.h"
#include "libdynamo/wire/state_codec.h"
#include "tests/sim/client/host.h"
#include "tests/sim/cluster.h"

namespace dynamo::sim {
namespace {

constexpr std::chrono::milliseconds story_short_ttl{1500};
constexpr std::chrono::milliseconds story_long_ttl = std::chrono::minutes(45);

/// The atlas and the ledger protect the copies of a version, and know nothing of a touch.
bool keeps_expiries(const Setup& setup) {
    return setup.keeps_all_copies() && !setup.has(Fault::clock) && !setup.has(Fault::skew);
}

bool was_resent(const Cluster& cluster, const Bytes& key, const Stored& stored) {
    const auto context =
        wire::decode_context(stored.context.octets, cluster.id(), position_of(key));
    return context && std::ranges::any_of(context->seen.entries(), [](const Clock::Entry& entry) {
               return entry.actor.node == resend_node;
           });
}

/// Returns whether the copies of the later read knew all that the earlier one has shown.
bool follows(const Cluster& cluster, const Bytes& key, const Got& later, const Got& earlier) {
    const auto decode = [&](const Got& got) {
        return wire::decode_context(got.context.octets, cluster.id(), position_of(key));
    };
    const auto known = decode(later);
    const auto shown = decode(earlier);
    DYN_CHECK(known && shown);
    return known->seen.covers(shown->seen);
}

bool has_only_new(const Got& got) {
    return got.versions.size() == 1 && got.versions.front().value == "new";
}

}  // namespace

void Expiries::play(Client& client, Random& random) {
    if (!keeps_expiries(world_.setup)) return;
    const Bytes key = Bytes(unledgered_prefix) + "expiry/" + std::to_string(++stories_);
    const std::uint64_t drawn = random.below(4);
    if (drawn == 0)
        extend(client, key);
    else if (drawn == 1)
        shorten(client, key);
    else
        rewrite(client, key, drawn == 2);
}

void Expiries::extend(Client& client, const Bytes& key) {
    const auto stored = client.put(key, "v", {.ttl = story_short_ttl});
    if (!stored || !client.touch(key, story_long_ttl).value_or(false)) return;
    // The touch may have read only the first attempt's version, which the resend has replaced.
    const Setup& setup = world_.setup;
    if (setup.r + setup.w <= setup.copies && was_resent(cluster_, key, *stored)) return;
    endings_.push_back({key, true});
}

void Expiries::shorten(Client& client, const Bytes& key) {
    const auto first = client.put(key, "for ever");
    if (first &&
        client.put(key, "briefly",
                   {.mode = PutMode::context, .context = first->context, .ttl = story_short_ttl}))
        endings_.push_back({key, false});
}

void Expiries::rewrite(Client& client, const Bytes& key, bool updates) {
    const Host& host = Host::current();
    // With a TTL, two attempts make copies whose expiries differ by the network's delay, and two
    // reads may see one each.
    const WallMs ends_ms = wall_at(host.now()) + story_long_ttl.count();
    if (!client.put(key, "old", {.ttl = expire_at(ends_ms)})) return;
    const Instant asked = host.now();
    const auto before = client.get(key);
    if (!before || before->values().size() != 1) return;
    const WallMs error_ms = time_left(before->values()).count() - (ends_ms - wall_at(host.now()));
    if (std::abs(error_ms) > 2 + static_cast<WallMs>(in_milliseconds(host.now() - asked)))
        return world_.verdict.fail(rule::own_clock, key,
                                   "the time left is wrong by " + std::to_string(error_ms) + " ms");
    // The value tells whether the write has seen the old one: a sloppy quorum may miss it.
    const auto renew = [](const std::optional<std::string>& old) -> Result<std::string> {
        return old ? "new" : "first";
    };
    if (updates) {
        const UpdateOptions options{.retries = 1,
                                    .is_cancelled = [&host] { return host.is_stopping(); }};
        if (!client.update(key, renew, options)) return;
    } else if (const auto stored = client.put(key, "new", {.ttl = keep_ttl});
               !stored || !stored->existed) {
        return;
    }
    const Got after = client.get(key).value_or(Got{});
    // `existed` tells of the last attempt. This read may show only the first one, from a node that
    // had no expiry to keep. So the key is judged when the copies have met.
    if (has_only_new(after) && after.versions.front().ends_ms == 0 &&
        !follows(cluster_, key, after, *before))
        rewrites_.push_back({key, ends_ms});
    else
        check_kept({key, ends_ms}, after);
}

void Expiries::check_kept(const Rewrite& rewritten, const Got& got) {
    for (const Version& version : got.versions) {
        const WallMs moved_ms = version.ends_ms - rewritten.ends_ms;
        if (moved_ms != 0 && (has_only_new(got) || (version.tombstone && version.ends_ms != 0)))
            world_.verdict.fail(rule::own_clock, rewritten.key,
                                "the expiry has moved by " + std::to_string(moved_ms) + " ms");
    }
}

/// A value is the expiry that its writer has seen.
void Expiries::touch_or_replace(Client& client, Random& random) {
    const Bytes key = Bytes(unledgered_prefix) + "touched/" +
                      std::to_string(random.below(world_.setup.caller_keys));
    const auto got = client.get(key);
    if (!got) return;
    WallMs seen_ms = 0;
    for (const Version* version : got->values()) {
        if (version->value == std::to_string(version->ends_ms))
            return world_.verdict.fail(rule::destroyed, key,
                                       "a touch has changed a successor of its own");
        seen_ms = std::max(seen_ms, version->ends_ms);
    }
    last_expiry_ms_ =
        std::max(last_expiry_ms_ + 1, wall_at(Host::current().now()) + story_long_ttl.count());
    const auto ttl = expire_at(last_expiry_ms_);
    if (random.chance(0.5))
        static_cast<void>(client.touch(key, ttl));
    else
        static_cast<void>(
            client.put(key, std::to_string(seen_ms),
                       {.mode = PutMode::context, .context = got->context, .ttl = ttl}));
}

void Expiries::check(Client& client) {
    for (const Rewrite& rewritten : rewrites_)
        if (const auto got = client.get(rewritten.key)) check_kept(rewritten, *got);
    for (const Ending& ending : endings_) {
        const auto got = client.get(ending.key);
        if (!got) continue;
        world_.marks.hit(Mark::expiry_checked);
        if (got->values().empty() == ending.has_value)
            world_.verdict.fail(rule::ended, ending.key,
                                ending.has_value ? "it was touched, and has no value"
                                                 : "it has expired, and has a value");
    }
}

}  // namespace dynamo::sim
