#include "tests/sim/describe.h"

#include <array>

#include "libdynamo/wire/state_codec.h"

namespace dynamo::sim {
namespace {

std::string number(std::uint64_t value) { return std::to_string(value); }

/// "{v3:2 delete:1 | clock of 4}".
std::string object(BytesView bytes) {
    if (bytes.empty()) return "nothing";
    const auto decoded = wire::decode_object(bytes);
    if (!decoded) return "a damaged object";
    std::string out = "{";
    for (const Sibling& sibling : decoded->siblings)
        out += (sibling.tombstone ? "delete" : sibling.value.substr(0, 24)) + "/" +
               number(sibling.dot.actor.birth % 10000) + ":" + number(sibling.dot.counter) + " ";
    return out + "| clock of " + number(decoded->clock.size()) + "}";
}

std::string ballot(const wire::RegisterBallot& ballot) {
    return number(ballot.version) + "/" + number(ballot.round % 1000000) + " ";
}

struct Words {
    std::string operator()(const wire::ReadRequest& m) const {
        return "read " + number(m.id % 100000) + " " + m.key;
    }
    std::string operator()(const wire::ReadReply& m) const {
        return "read-reply " + number(m.id % 100000) + " status " +
               number(static_cast<std::uint64_t>(m.status)) + " " + object(m.object);
    }
    std::string operator()(const wire::WriteRequest& m) const {
        return "write " + number(m.id % 100000) + " " + m.key +
               (m.hint_for.empty() ? " " : " hint for " + NodeId::from(m.hint_for).brief() + " ") +
               object(m.object);
    }
    std::string operator()(const wire::ConditionalWrite& m) const {
        return "conditional " + (*this)(static_cast<const wire::WriteRequest&>(m));
    }
    std::string operator()(const wire::ConditionalReply& m) const {
        constexpr std::array<const char*, 3> verdicts = {" accepted", " declined", " unknown"};
        return "verdict " + number(m.id % 100000) +
               verdicts.at(static_cast<std::size_t>(m.verdict));
    }
    std::string operator()(const wire::WriteReply& m) const {
        return "write-reply " + number(m.id % 100000) + " status " +
               number(static_cast<std::uint64_t>(m.status));
    }
    std::string operator()(const wire::ForwardRequest& m) const {
        return "forward " + number(m.id % 100000) + " " + m.op;
    }
    std::string operator()(const wire::ForwardReply& m) const {
        return "forward-reply " + number(m.id % 100000) + " code " + number(m.code);
    }
    std::string operator()(const wire::Ping&) const { return "ping"; }
    std::string operator()(const wire::Pong&) const { return "pong"; }
    std::string operator()(const wire::GossipDigest&) const { return "gossip-digest"; }
    std::string operator()(const wire::GossipState&) const { return "gossip-state"; }
    std::string operator()(const wire::GossipSummary&) const { return "gossip-summary"; }
    std::string operator()(const wire::GossipDelta&) const { return "gossip-delta"; }
    std::string operator()(const wire::TreeOffer& m) const {
        return "tree-offer partition " + number(m.partition) + " level " + number(m.level) + ", " +
               number(m.nodes.size()) + " nodes";
    }
    std::string operator()(const wire::TreeReply& m) const {
        return "tree-reply status " + number(static_cast<std::uint64_t>(m.status)) + ", " +
               number(m.nodes.size()) + " differ";
    }
    std::string operator()(const wire::RegisterAsk& m) const {
        constexpr std::array<const char*, 4> kinds = {"look", "promise", "accept", "remove"};
        return std::string("register-") + kinds[static_cast<std::size_t>(m.kind)] + " " +
               number(m.id % 100000) + " " + m.key + " " + ballot(m.ballot) +
               object(m.value.object);
    }
    std::string operator()(const wire::RegisterReply& m) const {
        return "register-reply " + number(m.id % 100000) + " status " +
               number(static_cast<std::uint64_t>(m.status)) + (m.granted ? " yes" : " no") +
               " promised " + ballot(m.promised) + "accepted " + ballot(m.accepted) +
               object(m.value.object);
    }
    std::string operator()(const wire::RegisterRowsAsk& m) const {
        return "register-rows-ask of partition " + number(m.partition);
    }
    std::string operator()(const wire::RegisterRowsReply& m) const {
        return "register-rows status " + number(static_cast<std::uint64_t>(m.status)) + ", " +
               number(m.rows.size()) + " rows";
    }
    std::string operator()(const wire::FenceAsk&) const { return "fence-ask"; }
    std::string operator()(const wire::FenceReply& m) const {
        return "fence-reply " + number(m.fence) + (m.settled ? "" : ", not settled");
    }
    std::string operator()(const wire::PurgeOffer& m) const {
        return "purge-offer partition " + number(m.partition) + " of " + number(m.items.size()) +
               " at fence " + number(m.fence);
    }
    std::string operator()(const wire::IdentityNotice& m) const {
        return "identity-notice " + number(static_cast<std::uint64_t>(m.kind)) + " " + m.member;
    }
    std::string operator()(const wire::Places& m) const {
        return "places of " + number(m.places.size());
    }
    std::string operator()(const wire::LossTable& m) const {
        return "losses of " + number(m.losses.size());
    }
    std::string operator()(const wire::CopiesMade& /*m*/) const { return "copies made"; }
    std::string operator()(const wire::LossGroups& m) const {
        return "losses in groups: " + number(m.groups.size());
    }
    std::string operator()(const wire::PurgeReply& m) const {
        return "purge-reply status " + number(static_cast<std::uint64_t>(m.status)) + ", " +
               number(m.agreed.size()) + " agreed";
    }
    std::string operator()(const wire::PurgeOrder& m) const {
        return "purge-order partition " + number(m.partition) + " of " + number(m.items.size()) +
               " at fence " + number(m.fence);
    }
    std::string operator()(const wire::ExchangeOffer& m) const {
        return "exchange-offer partition " + number(m.partition) + " of " + number(m.items.size());
    }
    std::string operator()(const wire::ExchangeReply& m) const {
        return "exchange-reply status " + number(static_cast<std::uint64_t>(m.status)) + " wants " +
               number(m.want.size());
    }

    std::string operator()(const wire::GetRequest& m) const {
        return "get " + m.key + " r=" + number(m.r) + (m.ring != 0 ? " own copy" : "");
    }
    std::string operator()(const wire::PutRequest& m) const {
        return "put " + m.key + " \"" + m.value.substr(0, 24) + "\" mode " +
               number(static_cast<std::uint64_t>(m.mode)) + " w=" + number(m.w) +
               (m.overwrite ? " overwrite" : "");
    }
    std::string operator()(const wire::DelRequest& m) const {
        return "delete " + m.key + " mode " + number(static_cast<std::uint64_t>(m.mode)) +
               " w=" + number(m.w);
    }
    std::string operator()(const wire::StateRequest& m) const {
        return "state " + m.key + " r=" + number(m.r);
    }
    std::string operator()(const wire::MergeRequest& m) const {
        return "merge " + m.key + " w=" + number(m.w);
    }
    std::string operator()(const wire::AddRequest& m) const { return "add " + m.key; }
    std::string operator()(const wire::AddReply&) const { return "added"; }
    std::string operator()(const wire::WatchRequest&) const { return "watch"; }
    std::string operator()(const wire::WatchReply& m) const {
        std::string out = m.lost ? "changes lost" : "changes";
        for (const wire::ChangedKey& changed : m.changes)
            out += " " + changed.key + (changed.age_ms == 0 ? "" : " (late)");
        return out;
    }
    std::string operator()(const wire::ErrorReply& m) const {
        return "error " + m.name + " applied " + m.applied + ": " + m.message;
    }
    std::string operator()(const wire::GetReply& m) const {
        std::string out = "got {";
        for (const auto& version : m.versions)
            out += (version.tombstone ? "delete" : version.value.substr(0, 24)) + " ";
        return out + "}";
    }
    std::string operator()(const wire::PutReply&) const { return "stored"; }
    std::string operator()(const wire::DelReply& m) const {
        return m.existed ? "deleted" : "deleted nothing";
    }
    std::string operator()(const wire::StateReply&) const { return "state"; }
    std::string operator()(const wire::MergeReply& m) const {
        return m.changed ? "merged" : "merged nothing";
    }
    std::string operator()(const wire::StageRequest& m) const {
        if (m.kind == wire::stage_discard) return "stage discard";
        return m.kind == wire::stage_cancel ? "stage cancel" : "stage " + m.name;
    }
    template <typename Other>
    std::string operator()(const Other&) const {
        if constexpr (requires { Other::op; })
            return std::string(Other::op);
        else
            return "an operator's message";
    }
};

}  // namespace

std::string describe(const wire::Request& request) {
    return "#" + number(request.id) + " " + std::visit(Words{}, request.body) +
           (request.attempt.is_resend() ? " (resend)" : "");
}
std::string describe(const wire::Reply& reply) {
    return "#" + number(reply.id) + " " + std::visit(Words{}, reply.body);
}
std::string describe(const wire::PeerMessage& message) { return std::visit(Words{}, message); }
std::string describe(Table table) {
    constexpr std::array<const char*, 6> names = {"records",   "hints", "notes",
                                                  "reducible", "trees", "journal"};
    return names.at(static_cast<std::size_t>(table.kind));
}

}  // namespace dynamo::sim
