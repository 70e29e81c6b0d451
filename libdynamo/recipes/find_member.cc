#include "libdynamo/recipes/find_member.h"

#include <algorithm>
#include <iterator>

#include "libdynamo/text/phrases.h"

namespace dynamo {

Result<NodeInfo> find_member(const RingView& ring, const std::string& name, bool former) {
    const auto member = std::ranges::find(ring.nodes, name, &NodeInfo::name);
    if (member != ring.nodes.end()) {
        return *member;
    }
    const auto left = std::ranges::find(ring.leaving, name, &NodeInfo::name);
    if (former && left != ring.leaving.end()) {
        return *left;
    }
    std::vector<std::string> names;
    std::ranges::transform(ring.nodes, std::back_inserter(names), &NodeInfo::name);
    return fail(Code::bad_request,
                concat("no member is named ", name, "; there are ", join_texts(names, ", ")));
}

}  // namespace dynamo
