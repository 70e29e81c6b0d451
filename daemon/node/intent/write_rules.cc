#include "daemon/node/intent/write_rules.h"

#include <string>

#include "libdynamo/base/quote.h"

namespace dynamo {

Result<void> apply_rules(const NodeRuntime& runtime, WriteIntent& intent) {
    if (auto open = check_ordinary(runtime, intent.key); !open) return open;
    if (intent.is_strict)
        return fail(Code::refused,
                    "a strict addition needs a strongly consistent key; nothing was written");
    const bool adds = intent.kind == WriteIntent::Kind::add;
    const PrefixRule* const rule = runtime.rule_of(intent.key);
    if (rule && intent.ttl_ms == 0 &&
        (adds || intent.kind == WriteIntent::Kind::put || intent.kind == WriteIntent::Kind::touch))
        intent.ttl_ms = rule->ttl_ms;
    const NodeId* const behind = intent.ttl_ms > 0 || intent.ends_ms != 0 || adds
                                     ? runtime.who_lacks(wire::Stores::ends)
                                     : nullptr;
    if (behind)
        return fail(Code::refused, runtime.name_of(*behind) +
                                       " runs an older release, which cannot store counters and "
                                       "values with a time to live; upgrade it first; nothing was "
                                       "written");
    if (adds && runtime.last_write_wins(intent.key))
        return fail(Code::refused, (runtime.settings.last_write_wins
                                        ? std::string("a cluster where the last write wins")
                                        : "the last write wins for keys that begin with " +
                                              quote(rule->prefix) + ", and such a prefix") +
                                       " has no counters; nothing was written");
    return {};
}

WallMs expiry_of(const NodeRuntime& runtime, const WriteIntent& intent,
                 const wire::Attempt& attempt) {
    if (intent.ends_ms != 0 || intent.ttl_ms == 0) return intent.ends_ms;
    return runtime.expiry_after(intent.ttl_left(attempt));
}

Result<void> check_ordinary(const NodeRuntime& runtime, BytesView key) {
    const PrefixRule* const rule = runtime.rule_of(key);
    if (!rule || rule->consistency == PrefixRule::Consistency::ordinary) return {};
    if (rule->consistency == PrefixRule::Consistency::open)
        return fail(Code::refused, "keys that begin with " + quote(rule->prefix) +
                                       " have just become consistent; nothing was written; "
                                       "try again");
    return fail(Code::refused,
                "keys that begin with " + quote(rule->prefix) +
                    " are about to become consistent or ordinary, and refuse writes until then; "
                    "an operator ends this with dyn-ring prefix; nothing was written");
}

}  // namespace dynamo
