#include "tests/sim/split.h"

#include <algorithm>
#include <utility>

#include "daemon/node/runtime/runtime.h"
#include "libdynamo/wire/state_codec.h"
#include "tests/sim/contest.h"
#include "tests/sim/describe.h"
#include "tests/sim/ring_changes.h"

namespace dynamo::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr unsigned split_keys = 6;

Bytes split_key(const std::string& name) { return Bytes(split_prefix) + name; }

bool has_node(const std::vector<unsigned>& side, unsigned node) {
    return std::ranges::count(side, node) > 0;
}

}  // namespace

void Split::play_at_random() {
    const std::size_t members = cluster_.routes().members().size();
    if (members < 2) return;
    play({1 + static_cast<unsigned>(random_.below(members / 2)),
          static_cast<Others>(random_.below(std::to_underlying(Others::force) + 1U)),
          random_.chance(0.5)});
}

void Split::play(const Story& story) {
    for (const Member& member : cluster_.routes().members())
        others_.push_back(cluster_.index_of(member.id));
    while (survivors_.size() < story.survivors) {
        const auto chosen =
            others_.begin() + static_cast<std::ptrdiff_t>(random_.below(others_.size()));
        survivors_.push_back(*chosen);
        others_.erase(chosen);
    }
    write_keys();
    const std::uint64_t token = token_at(others_.front()).value_or(0);
    cluster_.allow_forks();
    cut(true);
    check_refused_while_heard();
    let_others_act(story.others);
    if (!force(survivors_, others_, story.is_rough) || !await_rest(survivors_))
        return fail(rule::moves, "the survivors do not come to a ring of their own");
    world_.marks.hit(Mark::removal_forced);
    const bool others_forced = story.others == Others::force && force(others_, survivors_, false);
    check_keys();
    check_tokens(token, others_forced);
    cut(false);
    for (const unsigned node : others_) cluster_.process(node).start();
    check_one_side_left(others_forced);
}

Split::Side Split::members_at(unsigned node) const {
    Side members;
    if (const Node* const core = cluster_.process(node).node();
        core != nullptr && core->ring() != nullptr)
        for (const Member& member : core->ring()->head().members)
            members.push_back(cluster_.index_of(member.id));
    return members;
}

std::string Split::tell(unsigned node, const wire::ClientRequest& request) {
    const auto answer = cluster_.ask_and_wait(node, request, seconds(8));
    const auto* const error = answer ? std::get_if<wire::ErrorReply>(&*answer) : nullptr;
    return !answer ? "silence" : error != nullptr ? error->name : "ok";
}

bool Split::serves(unsigned node) {
    return tell(node, wire::GetRequest{split_key("probe"), 1}) != "not_joined";
}

std::string Split::commit(unsigned via) {
    const auto request = commit_at(cluster_.process(via));
    return tell(via, request.value_or(wire::CommitRequest{"p-none"}));
}

void Split::stage_forced(unsigned via, const Side& nodes) {
    for (const unsigned node : nodes)
        tell(via, request_for(cluster_.process(node).options().self, MemberOp::Kind::forced));
}

bool Split::force(const Side& side, const Side& lost, bool is_rough) {
    cluster_.network().disturb(is_rough);
    const auto is_done = [&] {
        return std::ranges::any_of(side, [&](unsigned node) {
            return cluster_.process(node).up() && !has_node(members_at(node), lost.front());
        });
    };
    for (int attempt = 0; attempt < 8 && !is_done() && !world_.verdict.failed(); ++attempt) {
        const unsigned via = side[random_.below(side.size())];
        stage_forced(via, lost);
        const unsigned other = side[random_.below(side.size())];
        if (is_rough && attempt < 3) {
            if (const auto request = commit_at(cluster_.process(other)); request && other != via)
                cluster_.ask(operator_end, other, {0, seconds(8), {}, *request});
            Process& victim = cluster_.process(side[random_.below(side.size())]);
            const milliseconds dies(random_.below(4000));
            world_.timeline.after(dies, [&victim] { victim.kill(); });
            world_.timeline.after(dies + milliseconds(100), [&victim] { victim.start(); });
        } else {
            cluster_.network().disturb(false);
        }
        commit(via);
        world_.run_for(seconds(5));
    }
    cluster_.network().disturb(false);
    return is_done();
}

bool Split::await_rest(const Side& side) {
    const auto is_at_rest = [&] {
        const RingState& first = *cluster_.process(side.front()).node()->ring();
        return std::ranges::all_of(side, [&](unsigned node) {
            const RingState& ring = *cluster_.process(node).node()->ring();
            return ring.head() == first.head() && !is_moving(ring);
        });
    };
    for (int second = 0; second < 300 && !is_at_rest() && !world_.verdict.failed(); ++second)
        world_.run_for(seconds(1));
    return is_at_rest();
}

std::optional<std::uint64_t> Split::token_at(unsigned via) {
    const Bytes lock = Bytes(lock_prefix) + split_key("");
    for (int attempt = 0; attempt < 3; ++attempt) {
        if (tell(via, wire::PutRequest{.key = lock, .value = "held", .overwrite = true}) == "ok") {
            const auto answer = cluster_.ask_and_wait(via, wire::GetRequest{lock}, seconds(2));
            if (const auto* got = answer ? std::get_if<wire::GetReply>(&*answer) : nullptr;
                got != nullptr && !got->versions.empty())
                return got->versions.front().counter;
        }
        world_.run_for(seconds(3));
    }
    return std::nullopt;
}

/// Nodes that are no members are with the others.
void Split::cut(bool is_cut) {
    for (const unsigned survivor : survivors_)
        for (unsigned node = 0; node < cluster_.size(); ++node)
            for (const auto& [from, to] : {std::pair(survivor, node), std::pair(node, survivor)})
                if (!has_node(survivors_, node))
                    is_cut ? cluster_.network().cut(from, to) : cluster_.network().heal(from, to);
}

/// The survivors miss the second half, which then is on the others alone, or in their hints.
void Split::write_keys() {
    for (unsigned number = 0; number < split_keys; ++number) {
        const Bytes key = split_key(std::to_string(number));
        if (number == split_keys / 2) cut(true);
        if (tell(others_.front(), wire::PutRequest{key, key, PutMode::blind}) == "ok")
            written_[key] = false;
    }
    for (auto& [key, survives] : written_)
        for (const unsigned node : survivors_) survives = survives || cluster_.stored(node, key);
    cut(false);
}

void Split::check_refused_while_heard() {
    const unsigned hearer = survivors_.back();
    const unsigned heard = others_.back();
    cluster_.network().heal(hearer, heard);
    cluster_.network().heal(heard, hearer);
    stage_forced(survivors_.front(), others_);
    if (commit(survivors_.front()) == "ok")
        fail(rule::forced,
             node_name(heard) + " was forced out although " + node_name(hearer) + " hears it");
    tell(survivors_.front(), wire::StageRequest{.kind = wire::stage_discard});
    world_.run_for(seconds(5));
    cluster_.network().cut(hearer, heard);
    cluster_.network().cut(heard, hearer);
}

void Split::let_others_act(Others others) {
    const unsigned via = others_.front();
    if (others == Others::force && world_.trace.wordy())
        world_.say(node_name(via) + " is to force the survivors out in turn");
    tell(via, wire::PutRequest{
                  .key = split_key("late"), .value = "late", .mode = PutMode::blind, .w = 1});
    if (others == Others::die)
        for (const unsigned node : others_) cluster_.process(node).kill();
    // What is still staged from before the split would be committed too.
    if (others == Others::change_ring || others == Others::force)
        tell(via, wire::StageRequest{.kind = wire::stage_discard});
    if (others != Others::change_ring) return;
    // Without a majority this leaves a vote open.
    const auto kind = random_.chance(0.5) ? MemberOp::Kind::lost : MemberOp::Kind::set;
    for (const unsigned node : survivors_)
        tell(via, request_for(cluster_.process(node).options().self, kind));
    for (unsigned spare = 0; spare < cluster_.size(); ++spare)
        if (cluster_.process(spare).node()->ring() == nullptr && random_.chance(0.5))
            tell(via, request_for(cluster_.process(spare).options().self, MemberOp::Kind::add));
    if (commit(via) != "ok") return;
    world_.marks.hit(Mark::ring_forked);
    world_.run_for(seconds(10));
    tell(via, request_for(cluster_.process(via).options().self, MemberOp::Kind::set));
    commit(via);
}

void Split::check_keys() {
    for (const auto& [key, survives] : written_) {
        const auto everyone = static_cast<std::uint32_t>(
            cluster_.process(survivors_.front()).node()->ring()->head().copies);
        const auto read = [&] {
            return cluster_.ask_and_wait(survivors_.back(), wire::GetRequest{key, everyone},
                                         seconds(4));
        };
        auto answer = read();
        // On a slow network a survivor may be suspected for a moment, or still be rebuilding.
        for (int tries = 0; tries < 10; ++tries) {
            const auto* const error = answer ? std::get_if<wire::ErrorReply>(&*answer) : nullptr;
            if (error == nullptr ||
                (error->name != "too_few_nodes" && error->name != "quorum_not_met"))
                break;
            world_.run_for(seconds(3));
            answer = read();
        }
        const auto* const got = answer ? std::get_if<wire::GetReply>(&*answer) : nullptr;
        if (got != nullptr && got->versions.empty())
            fail(rule::unknown,
                 key + " was acknowledged, and reads as absent after a forced removal");
        if (got == nullptr && survives)
            fail(rule::intact, key + " cannot be read, although a survivor had it");
    }
}

void Split::check_tokens(std::uint64_t before, bool others_forced) {
    const unsigned via = survivors_.front();
    tell(via, wire::AcceptLossRequest{cluster_.process(via).lost()});
    world_.run_for(seconds(10));
    const auto token = token_at(via);
    if (!token) return fail(rule::available, "no lock can be taken after a forced removal");
    const bool others_live = !others_forced && cluster_.process(others_.front()).up();
    if (*token <= std::max(before, others_live ? token_at(others_.front()).value_or(0) : 0))
        fail(rule::winner,
             "a fencing token of the survivors is not above those of the removed nodes");
}

void Split::check_one_side_left(bool others_forced) {
    std::map<unsigned, bool> held_late;
    for (const unsigned node : others_)
        held_late[node] = cluster_.stored(node, split_key("late")).has_value();
    world_.run_for(seconds(90));
    const bool survivors_stay = !others_forced || serves(survivors_.front());
    const Side& staying = survivors_stay ? survivors_ : others_;
    for (unsigned node = 0; node < cluster_.size() && !world_.verdict.failed(); ++node) {
        if (serves(node) != has_node(staying, node))
            fail(rule::forced,
                 node_name(node) +
                     (has_node(staying, node) ? " does not serve any more" : " still serves"));
        if (has_node(staying, node) && !std::ranges::is_permutation(members_at(node), staying))
            fail(rule::forced, node_name(node) + " has members of the other side");
        if (!others_forced && held_late[node] && !cluster_.stored(node, split_key("late")) &&
            std::ranges::none_of(others_, [&](unsigned other) {
                return cluster_.stored(other, split_key("late")).has_value();
            }))
            fail(rule::forced, node_name(node) + " has dropped what a salvage could have saved");
    }
    if (!await_rest(staying)) fail(rule::ring, "the side that stays has several rings");
}

}  // namespace dynamo::sim
