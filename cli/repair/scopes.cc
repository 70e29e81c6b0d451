#include "cli/repair/scopes.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>

#include "cli/common/cluster/pairs.h"
#include "cli/common/kv/key_list.h"

namespace dynamo::cli {
namespace {

/// Returns the partitions from `first` to `last`, both included.
Result<std::vector<unsigned>> range_of_partitions(const RingView& ring, const std::string& first,
                                                  const std::string& last) {
    std::vector<unsigned> ends;
    for (const std::string& text : {first, last}) {
        const auto number = number_from_text(text, ring.partitions - 1);
        if (!number) {
            return std::unexpected(Error{
                Code::bad_request,
                fmt::format("there is no partition '{}'; the ring has {}", text, ring.partitions)});
        }
        ends.push_back(static_cast<unsigned>(*number));
    }
    if (ends[0] > ends[1]) {
        return std::unexpected(Error{Code::bad_request, "the smaller partition comes first"});
    }
    std::vector<unsigned> partitions(ends[1] - ends[0] + 1);
    std::iota(partitions.begin(), partitions.end(), ends[0]);
    return partitions;
}

Result<std::vector<unsigned>> partitions_of_node(const RingView& ring, const std::string& name) {
    const auto node = member_named(ring, name);
    if (!node) {
        return std::unexpected(node.error());
    }
    const auto is_node = [&](unsigned owner) { return ring.nodes[owner].id == node->id; };
    std::vector<unsigned> partitions;
    for (unsigned at = 0; at < ring.partitions; ++at) {
        if (std::ranges::any_of(ring.owners[at], is_node)) {
            partitions.push_back(at);
        }
    }
    return partitions;
}

/// A scope is `kind` or `kind`=`what`.
struct ScopeText {
    std::string whole;
    std::string kind;
    std::string what;
};

Result<std::vector<unsigned>> partitions_in(const RingView& ring, const ScopeText& scope) {
    const std::string& what = scope.what;
    if (scope.whole == "all") {
        return range_of_partitions(ring, "0", std::to_string(ring.partitions - 1));
    }
    if (scope.kind == "node") {
        return partitions_of_node(ring, what);
    }
    if (scope.kind == "partition") {
        return range_of_partitions(ring, what, what);
    }
    if (scope.kind != "range") {
        return fail(Code::bad_request, fmt::format("there is no scope '{}'; write all, node=NAME, "
                                                   "partition=N, range=N..M, prefix=P or key=K",
                                                   scope.whole));
    }
    const auto dots = what.find("..");
    if (dots == std::string::npos) {
        return fail(
            Code::bad_request,
            fmt::format("'{}' is not a range of partitions; write for example 0..63", what));
    }
    return range_of_partitions(ring, what.substr(0, dots), what.substr(dots + 2));
}

}  // namespace

Result<RepairScopes> read_scopes(const CommonOptions& common, const RingView& ring,
                                 const std::vector<std::string>& texts) {
    RepairScopes scopes;
    for (const std::string& text : texts) {
        const auto equals = text.find('=');
        const ScopeText scope{text, text.substr(0, equals),
                              equals == std::string::npos ? "" : text.substr(equals + 1)};
        const bool is_key = scope.kind == "key";
        if (!is_key && scope.kind != "prefix") {
            const auto partitions = partitions_in(ring, scope);
            if (!partitions) {
                return std::unexpected(partitions.error());
            }
            scopes.partitions.insert(partitions->begin(), partitions->end());
            continue;
        }
        auto bytes = is_key ? common.key_from_text(scope.what)
                            : prefix_from_text(common, scope.what, "prefix=");
        if (!bytes) {
            return std::unexpected(bytes.error());
        }
        if (bytes->empty()) {
            return fail(Code::bad_request, "--scope " + scope.kind + "= names nothing");
        }
        (is_key ? scopes.keys : scopes.prefixes).push_back(std::move(*bytes));
    }
    return scopes;
}

}  // namespace dynamo::cli
