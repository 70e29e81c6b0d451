#include "daemon/node/membership/identity.h"

#include <utility>

#include "libdynamo/base/quote.h"
#include "libdynamo/text/rule_commands.h"

namespace dynamo {
namespace {

constexpr Duration between_questions = std::chrono::milliseconds(250);
/// A running daemon answers within this time. A first start at a new address waits for it.
constexpr Duration patience = std::chrono::seconds(1);
/// If the other daemon has answered and is then silent for this long, it was stopped, and this node
/// takes its place.
constexpr Duration patience_with_namesake = std::chrono::seconds(10);

}  // namespace

bool Identity::is_alone() const {
    return runtime_.routes.number() == 1 && runtime_.routes.members().size() == 1 &&
           runtime_.routes.is_member(runtime_.self());
}

void Identity::refuse(std::optional<wire::Warning>& refusal, wire::Warning why) {
    if (refusal && refusal->what == why.what) return;
    refusal = std::move(why);
    runtime_.log(Severity::error, "refuses clients: " + refusal->what + "; " + refusal->next);
}

void Identity::on_ring() {
    if (!is_alone() && !runtime_.cluster.is_none()) misplaced_.reset();
    const Member* const named = runtime_.routes.find(runtime_.self());
    if (!named || named->peer_address == runtime_.options.self.peer_address) {
        namesake_.clear();
        is_copy_ = false;
        copy_.reset();
        next_question_ = Instant::max();
    } else if (namesake_ != named->peer_address) {
        look_for_namesake(named->peer_address);
    }
}

void Identity::look_for_namesake(const std::string& address) {
    namesake_ = address;
    is_copy_ = false;
    namesake_heard_ = runtime_.now.instant;
    next_question_ = runtime_.now.instant;
    copy_ = {
        "this daemon was started at another address than the ring names, and first checks "
        "whether another daemon with its identity runs at " +
            address,
        "try again"};
}

void Identity::on_namesake(const wire::PeerEnvelope& from, const wire::PeerMessage& message) {
    if (const auto* ping = std::get_if<wire::Ping>(&message)) {
        runtime_.send_to_address(from.peer_address, wire::Pong{ping->id});
    } else if (std::holds_alternative<wire::Pong>(message) && !namesake_.empty()) {
        namesake_heard_ = runtime_.now.instant;
        is_copy_ = true;
        refuse(copy_, {"another daemon with this node's identity runs at " + namesake_ +
                           ": this data directory is a copy of that daemon's",
                       "start this daemon with an empty --data-dir (keep the old one); if it "
                       "should replace the other daemon, stop that one"});
    }
}

void Identity::misdirected(const wire::PeerEnvelope& from) {
    const ClusterId cluster = ClusterId::from(from.cluster);
    if (cluster.is_none() || cluster == runtime_.cluster || runtime_.options.create_anyway ||
        (!runtime_.cluster.is_none() && !is_alone()) || runtime_.now.instant < next_ask_)
        return;
    if (!std::exchange(looked_for_, true))
        refuse(misplaced_,
               {"members of cluster " + cluster.brief() + " look for node " +
                    NodeId::from(from.to).brief() + " at this address",
                "is the disk of its data directory mounted? If not, mount it and start the daemon "
                "again"});
    // A member that receives this answers with the names.
    next_ask_ = runtime_.now.instant + runtime_.options.gossip_interval;
    runtime_.send_to_address(from.peer_address, wire::GossipDigest{});
}

void Identity::on(const wire::IdentityNotice& notice) {
    const std::string cluster = "cluster " + quote(notice.cluster);
    const std::string& here = runtime_.options.self.client_address;
    const bool is_new = runtime_.cluster.is_none();
    if (notice.kind == wire::IdentityNotice::Kind::copy) {
        const Member* const named = runtime_.routes.find(runtime_.self());
        const bool is_elsewhere =
            named && named->peer_address != runtime_.options.self.peer_address;
        if (is_elsewhere && next_question_ == Instant::max()) look_for_namesake(notice.address);
        return;
    }
    if (runtime_.options.create_anyway || (!is_new && !is_alone())) return;
    if (notice.kind == wire::IdentityNotice::Kind::expected) {
        looked_for_ = true;
        refuse(misplaced_,
               {cluster + " has " + notice.member + " at this address, and this data directory " +
                    (is_new ? "is new" : "holds another cluster, which was created here"),
                "if its disk is not mounted, mount it and start the daemon again; if the data of " +
                    notice.member + " is gone for good" +
                    (is_new ? ""
                            : ", start the daemon with an empty --data-dir (keep the old one) and "
                              "another member in --seeds") +
                    ": dyn-ring --seed " + shell_quoted(notice.address) + " replace " +
                    notice.member + " " + shell_quoted(here) + " --lost, then dyn-ring commit"});
    } else if (!is_new && notice.members > 1) {
        refuse(misplaced_,
               {"it is the only member of a cluster that it created when it was started without "
                "--seeds, and its seeds belong to " +
                    cluster,
                "to join that cluster, start it with an empty --data-dir (keep the old one), then "
                "dyn-ring --seed " +
                    shell_quoted(notice.address) + " join " + shell_quoted(here) +
                    "; to keep its own cluster, start it without --seeds"});
    }
}

void Identity::tick() {
    if (namesake_.empty() || runtime_.now.instant < next_question_) return;
    if (namesake_heard_ + (is_copy_ ? patience_with_namesake : patience) <= runtime_.now.instant) {
        if (std::exchange(is_copy_, false))
            runtime_.log(Severity::warning,
                         "serves clients: no other daemon answers at " + namesake_);
        copy_.reset();
        next_question_ = Instant::max();
        return;
    }
    next_question_ = runtime_.now.instant + between_questions;
    runtime_.send_to_address(namesake_, wire::Ping{runtime_.next_id()});
}

}  // namespace dynamo
