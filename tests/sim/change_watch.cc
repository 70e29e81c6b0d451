#include "tests/sim/change_watch.h"

#include <algorithm>
#include <utility>

#include "libdynamo/base/hash.h"
#include "tests/sim/answers.h"

namespace dynamo::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Duration between_steps = milliseconds(20);
constexpr Duration wait_at_node = milliseconds(400);
constexpr Duration watch_timeout = seconds(1);
constexpr Duration watchers_catch_up = seconds(12);
/// For each thousand keys. Each is read once for every owner, and a lost answer costs a timeout.
constexpr Duration longest_catching_up = seconds(600);

}  // namespace

void ChangeWatch::begin() {
    cluster_.watch([this](unsigned, const wire::Reply& reply) { on_reply(reply); });
    follow_from({});
    step();
}

void ChangeWatch::follow_from(const std::optional<WatchPlace>& place) {
    follower_.emplace(Follower::Watched{{}, {}, wait_at_node}, place, false);
    follower_->begin(cluster_.known_ring(), world_.timeline.now());
    ring_ = cluster_.routes().number();
}

void ChangeWatch::resume() {
    // Answers that are still to come are for the one that has ended.
    open_.clear();
    reading_ = 0;
    const auto place = place_from_text(to_text(follower_->place()));
    follow_from(*place);
}

void ChangeWatch::step() {
    Random random = world_.chance.at(Stream::watch, 0, ++steps_);
    const bool pauses = random.chance(0.02);
    world_.timeline.after(pauses ? Duration(milliseconds(random.below(6000))) : between_steps,
                          [this] { step(); });
    if (is_busy_) return;
    if (follower_->has_begun() && !is_ending_ && random.chance(0.002)) resume();
    const Instant now = world_.timeline.now();
    if (cluster_.routes().number() != ring_) {
        ring_ = cluster_.routes().number();
        follower_->follow(cluster_.routes(), now);
    }
    ask_nodes();
    if (follower_->has_begun()) {
        begun_ = std::min(begun_, now);
        if (reading_ == 0) read_keys();
        if (reading_ == 0) list_keys();
    }
}

// ---------------------------------------------------------------------------------------- requests

void ChangeWatch::ask(unsigned node, wire::ClientRequest body, Done done) {
    const std::uint64_t id = ++asked_;
    open_.emplace(id, std::move(done));
    // Where nobody listens, the client knows at once.
    const bool refused = cluster_.process(node).refuses();
    if (!refused) cluster_.ask(operator_end, node, {id, watch_timeout, {}, std::move(body)});
    world_.timeline.after(refused ? milliseconds(1) : watch_timeout + milliseconds(300),
                          [this, id] { answered(id, nullptr); });
}

void ChangeWatch::on_reply(const wire::Reply& reply) {
    constexpr double lost = 0.02;
    if (open_.contains(reply.id) && !world_.chance.at(Stream::watch, reply.id).chance(lost))
        answered(reply.id, &reply.body);
}

void ChangeWatch::answered(std::uint64_t id, const wire::ClientReply* reply) {
    if (const auto done = open_.extract(id)) done.mapped()(reply);
}

void ChangeWatch::ask_nodes() {
    for (Follower::Question& question : follower_->questions(world_.timeline.now()))
        ask(cluster_.index_of(question.node), std::move(question.request),
            [this, node = question.node](const wire::ClientReply* reply) {
                const auto* page = reply ? std::get_if<wire::WatchReply>(reply) : nullptr;
                if (page)
                    follower_->on_reply(node, *page, world_.timeline.now());
                else
                    follower_->on_failure(node, world_.timeline.now());
            });
}

void ChangeWatch::read_keys() {
    const std::size_t most = 16 + world_.setup.cold_keys / 4;
    std::vector<Follower::Look> looks = follower_->looks(most, world_.timeline.now());
    reading_ += looks.size();
    for (Follower::Look& look : looks) read({std::move(look)});
}

/// Reads a key through the best node, or else through one after the other.
void ChangeWatch::read(Reading reading) {
    const std::string best = follower_->best_for(reading.look);
    auto node = static_cast<unsigned>(reading.tries % cluster_.size());
    for (const Member& member : cluster_.routes().peers())
        if (reading.tries == 0 && member.client_address == best)
            node = cluster_.index_of(member.id);
    const Bytes key = reading.look.key;
    ask(node, wire::GetRequest{key},
        [this, reading = std::move(reading)](const wire::ClientReply* reply) mutable {
            const auto* got = reply ? std::get_if<wire::GetReply>(reply) : nullptr;
            if (!got && ++reading.tries <= cluster_.size()) return read(std::move(reading));
            --reading_;
            if (got)
                on_state(reading, *got);
            else
                follower_->give_back(std::move(reading.look), world_.timeline.now());
        });
}

void ChangeWatch::on_state(const Reading& reading, const wire::GetReply& reply) {
    const Bytes& key = reading.look.key;
    Told& told = told_[key];
    const std::uint64_t state = state_hash(reply.versions);
    if (follower_->settle(reading.look, state)) told.state = state;
    // The ledger does not follow every key.
    if (is_in_ledger(key)) told.covered.add(token_set(world_, cluster_, key, reply.context));
    world_.marks.hit(Mark::change_watched);
}

/// A listing, as a client gets it, has every key that the node holds.
void ChangeWatch::list_keys() {
    const auto doubt = follower_->doubt();
    if (!doubt) return;
    world_.marks.hit(Mark::changes_in_doubt);
    const Instant now = world_.timeline.now();
    for (const Bytes& key : world_.ledger.keys())
        if (cluster_.routes().partition_of(position_of(key)) == doubt->partition)
            follower_->listed(*doubt, key, now);
    follower_->all_listed(*doubt);
}

// ------------------------------------------------------------------------------------- in the end

void ChangeWatch::finish(const Scene& scene) {
    if (!follower_ || scene.alive.size() < cluster_.size()) return;
    world_.run_for(watchers_catch_up);
    // A watcher that is restarted begins to catch up again, and thousands of keys take minutes.
    is_ending_ = true;
    // It lists one partition in a step, and may pause for seconds after each.
    world_.run_for(longest_catching_up * (1 + world_.setup.cold_keys / 1000), [this] {
        return !follower_->catches_up() && reading_ == 0 && follower_->looks_at() == Instant::max();
    });
    for (const Bytes& key : scene.keys)
        if (!world_.verdict.failed()) check(key);
}

void ChangeWatch::check(const Bytes& key) {
    const Told& told = told_[key];
    WriteSet missed;
    unsigned w = world_.setup.w;
    for (const auto& [issuer, operations] : cluster_.known_ring().history)
        for (const MemberOp& operation : operations)
            w = std::max<unsigned>(w, operation.replication.write_quorum);
    const auto& writes = world_.ledger.writes(key);
    for (std::size_t at = 0; at < writes.size(); ++at)
        if (writes[at].acknowledged && writes[at].owners >= w && writes[at].minted_at > begun_ &&
            !told.covered.has(at))
            missed.add(at);
    missed.remove(world_.ledger.purged(key));
    if (!missed.empty())
        world_.verdict.fail(rule::watch, key,
                            "the watcher was never told of " + world_.ledger.show(key, missed));
}

}  // namespace dynamo::sim
