// How a resend stays the same write as its call's first attempt (libdynamo/version/calls.h).
//
//     read R copies ─┬─ they know the call ──────► bring what was read to W nodes; no new version
//                    ├─ they may have forgotten ─► refuse: the caller hears "may be applied"
//                    └─ they have not seen it ───► make a version, with the call's resend mark
//
// In the first case the call's version may have been replaced already, and a new one would replace
// its successor. In the last case the first copy may still be on a node that did not answer. The
// mark removes it wherever it turns up, so it cannot come back after a later write.
//
// Nothing removes the version of a resend in that way: two calls could then remove each other's
// successors, and leave no version. So a put makes none after a resend that may be applied, and
// succeeds only if it finds that one. A tombstone that comes back is harmless.
#include <algorithm>
#include <utility>

#include "daemon/node/coordination/put.h"
#include "daemon/node/runtime/forgotten_calls.h"

namespace dynamo {

CallId Put::call() const {
    const CallId first = CallId::of(origin_.attempt.call, origin_.attempt.began_ms);
    return is_resend() ? first.resent() : first;
}

Result<void> Put::check_resend() const {
    if (!is_resend()) return {};
    if (origin_.attempt.call == 0)
        return fail(Code::bad_request, "a resend must name its call; nothing was written");
    // It would land in another subtotal than the first attempt.
    if (intent_.kind == WriteIntent::Kind::add)
        return fail(Code::refused, "an addition to an ordinary counter is not resent");
    if (!services_.runtime.knows_resends())
        return fail(Code::refused,
                    "a write of an ordinary key is resent only when all members are known to run "
                    "release 0.15.0 or later");
    return {};
}

bool Put::settles_resend(const Object& seen, bool enough) {
    const CallId first = CallId::of(origin_.attempt.call, origin_.attempt.began_ms);
    const bool awaits_resend =
        origin_.attempt.follows_resend && intent_.kind == WriteIntent::Kind::put;
    const WallMs forgotten_ms =
        std::max(seen.replaced.forgotten_ms(), services_.objects.purged_calls_ms());
    if (has_seen_call(seen, first.resent()) || (has_seen_call(seen, first) && !awaits_resend)) {
        repeat(seen);
    } else if (may_be_forgotten(services_.runtime, origin_.attempt, started_, forgotten_ms)) {
        services_.runtime.counters.add("put.resends_unknown");
        give_up({Code::refused,
                 "the key has changed too often since to tell whether an earlier "
                 "attempt was applied"});
    } else if (awaits_resend) {
        // The client may yet hear that it was not applied.
        give_up({Code::busy, "two attempts of the write are in doubt"});
    } else if (!enough) {
        give_up(too_few_read());
    } else {
        return false;
    }
    return true;
}

bool Put::settles_resend_locally() {
    const auto held = services_.objects.read(slot());
    if (!held) return false;
    Object seen = round_ ? round_->merged() : Object{};
    dynamo::merge(seen, (*held)->object);
    return settles_resend(seen, true);
}

void Put::repeat(const Object& seen) {
    services_.runtime.counters.add("put.resends_found");
    given_ = seen;
    intent_.is_repeated = true;
    existed_ = !intent_.if_absent;
    write_back();
}

/// The caller has seen no sibling but its own. The rest of the clock is replaced anyway.
Bytes Put::repeated_context(const Object& seen) const {
    if (intent_.kind == WriteIntent::Kind::touch) return {};
    const NodeRuntime& runtime = services_.runtime;
    Context context{runtime.cluster, intent_.position, seen.clock, {}, {}, seen.replaced};
    if (stands_for_.is_none()) context.fastest = runtime.self();
    for (const Sibling& sibling : seen.siblings) {
        if (sibling.call.resent() == call()) {
            context.calls.add(sibling.call);
            continue;
        }
        context.seen.remove(sibling.dot);
        if (sibling.call.is_resent()) context.seen.remove(sibling.call.resend_mark());
    }
    return services_.token_of(std::move(context));
}

}  // namespace dynamo
