#include "cli/common/tool/only_seed.h"

#include <fmt/format.h>

#include <algorithm>

#include "cli/common/io/interrupt.h"

namespace dynamo::cli {

Result<void> check_members_reached(const CommonOptions& common) {
    auto admin = common.open_prompt_admin();
    const auto seed = admin ? admin->hello() : std::unexpected(admin.error());
    if (!seed || seed->state != "member" ||
        std::ranges::count(admin->options().seeds, seed->node.client_address) > 0)
        return {};
    const auto ring = admin->ring();
    if (!ring) return {};
    std::vector<std::string> addresses = {seed->node.client_address};
    std::ranges::transform(ring->nodes, std::back_inserter(addresses), &NodeInfo::client_address);
    for (const auto& status : admin->statuses_at(addresses))
        if (status && std::ranges::count(ring->nodes, status->node.id, &NodeInfo::id) > 0)
            return {};
    return fail(
        Code::unreachable,
        fmt::format("only {} can be reached from here, through the seed {}, and this command needs "
                    "the members at their advertised addresses; run it where {} can be reached",
                    seed->node.name, fmt::join(common.seeds(), ","), seed->node.client_address));
}

void explain_only_seed(App& app, const CommonOptions& common, std::function<bool()> needs_members) {
    app.after_run([&common, needs_members = std::move(needs_members)](int exit) {
        if (exit < exits::maybe_applied || exit > exits::partial || interrupted() ||
            (needs_members && !needs_members()))
            return;
        if (const auto reached = check_members_reached(common); !reached)
            common.reporter().warn(reached.error().message);
    });
}

}  // namespace dynamo::cli
