#include "daemon/node/membership/seeds.h"

#include <algorithm>
#include <utility>

#include "libdynamo/base/address.h"
#include "libdynamo/text/rule_commands.h"

namespace dynamo {
namespace {

/// After this many unanswered questions, one gossip interval apart, a seed is reported as silent.
constexpr unsigned most_unanswered = 3;

/// Returns one form per address, so that addresses can be compared; unchanged if it cannot be
/// parsed.
std::string with_port(const std::string& text) {
    const auto address = parse_address(text, default_peer_port);
    return address ? to_string(*address) : text;
}

}  // namespace

Seeds::Seeds(NodeRuntime& runtime) : runtime_(runtime) {
    const std::string own = with_port(runtime_.options.self.peer_address);
    for (const std::string& seed : runtime_.options.seeds) {
        const std::string address = with_port(seed);
        if (address != own && std::ranges::find(seeds_, address, &Seed::address) == seeds_.end())
            seeds_.push_back({.address = address});
    }
}

void Seeds::ask() {
    for (Seed& seed : seeds_) {
        if (seed.unanswered++ >= most_unanswered) {
            seed.answers = false;
            if (!std::exchange(seed.told, true)) runtime_.log(Severity::warning, silent_text(seed));
        }
        seed.question = runtime_.next_id();
        runtime_.send_to_address(seed.address, wire::Ping{seed.question});
    }
}

void Seeds::on(const wire::PeerEnvelope& from, const wire::Pong& pong) {
    const auto seed = std::ranges::find(seeds_, pong.id, &Seed::question);
    if (seed == seeds_.end()) return;
    seed->unanswered = 0;
    seed->answers = true;
    seed->told = false;
    seed->is_member = !from.cluster.empty();
}

void Seeds::forget(const wire::Ping& question) {
    std::erase_if(seeds_, [&](const Seed& seed) { return seed.question == question.id; });
}

std::string Seeds::silent_text(const Seed& seed) const {
    const auto address = parse_address(seed.address, default_peer_port);
    const bool is_for_clients = address && address->port == default_client_port;
    return "seed " + seed.address + " does not answer as a peer" +
           (is_for_clients
                ? ": 7100 is the default port for clients, and peers answer at 7101; write " +
                      to_string(Address{address->host, default_peer_port})
                : ": check that its name can be resolved here, that the daemon there runs, and "
                  "that the port is the one "
                  "for peers (default 7101)");
}

Result<void> Seeds::check_may_create() const {
    if (const auto seed = std::ranges::find_if(seeds_, &Seed::is_member); seed != seeds_.end())
        return fail(Code::refused, "its seed " + seed->address + " belongs to a cluster");
    if (const auto seed = std::ranges::find_if_not(seeds_, &Seed::answers); seed != seeds_.end())
        return fail(Code::busy, silent_text(*seed));
    // Answers are a moment old, so two nodes could each find that the other one waits.
    if (!seeds_.empty() && seeds_.front().address == with_port(runtime_.options.seeds.front()))
        return fail(Code::refused,
                    "only its first seed, " + seeds_.front().address + ", may do that");
    return {};
}

std::string Seeds::waits_for() const {
    const std::string join =
        "on a member: dyn-ring join " + shell_quoted(runtime_.options.self.client_address);
    if (std::ranges::any_of(seeds_, [](const Seed& s) { return s.answers && s.is_member; }))
        return "it has not been joined to a cluster yet; " + join;
    if (std::ranges::any_of(seeds_, &Seed::answers))
        return "it waits for a cluster, and so do its seeds: no member exists yet; form it with "
               "dyn-ring apply ADDRESS...";
    for (const Seed& seed : seeds_)
        if (seed.unanswered > most_unanswered)
            return "it waits for a cluster, and " + silent_text(seed);
    return "it has not been joined to a cluster yet; " + join;
}

}  // namespace dynamo
