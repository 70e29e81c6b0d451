#include "libdynamo/recipes/key_kinds.h"

#include <vector>

#include "dynamo/admin.h"
#include "libdynamo/text/rule_commands.h"
#include "libdynamo/text/utf8.h"

namespace dynamo::recipes {
namespace {

Result<void> check_kind(const RingView& ring, const std::string& prefix,
                        const Requirement& needed) {
    // The rule of a longer prefix applies alone.
    std::vector<std::string> prefixes = {prefix};
    for (const PrefixRule& rule : ring.rules)
        if (rule.prefix.starts_with(prefix)) prefixes.push_back(rule.prefix);
    for (const std::string& one : prefixes) {
        if (ring.is_consistent(one) || (!needed.consistent && ring.shows_latest_only(one)))
            continue;
        return fail(
            Code::refused,
            "this program needs keys that begin with '" + printable(one) + "' to be " +
                (needed.consistent ? "strongly consistent; run: " + consistent_command(one)
                                   : "last-write-wins; run: " + last_write_wins_command(one)));
    }
    return {};
}

}  // namespace

async::Task<Result<void>> require(async::Io& io, std::string prefix, Requirement needed) {
    if (needed.last_write_wins == needed.consistent)
        co_return fail(Code::bad_request, "require either last-write-wins or consistent");
    auto ring = co_await io.ring(false);
    // The rule may have been set a moment ago.
    if (ring && !check_kind(**ring, prefix, needed)) ring = co_await io.ring(true);
    if (!ring) co_return std::unexpected(ring.error());
    co_return check_kind(**ring, prefix, needed);
}

async::Task<Result<void>> require_consistent(async::Io& io, std::string key) {
    const Requirement needed{.consistent = true};
    auto checked = co_await require(io, key, needed);
    if (!checked && checked.error().code == Code::refused)
        checked.error().message =
            "compare-and-set needs a strongly consistent key; make its prefix so with " +
            consistent_command(usual_prefix(key));
    co_return checked;
}

async::Task<Result<Stored>> compare_and_set(async::Io& io, std::string key, std::string value,
                                            PutOptions options) {
    const auto allowed = co_await require_consistent(io, key);
    if (!allowed) co_return std::unexpected(allowed.error());
    options.if_absent = options.context.empty();
    options.mode = options.if_absent ? PutMode::observe : PutMode::context;
    co_return co_await io.put(key, value, options);
}

}  // namespace dynamo::recipes
