#include "libdynamo/transfers/wait.h"

#include <algorithm>
#include <thread>
#include <utility>

#include "libdynamo/os/bounded_wait.h"
#include "libdynamo/text/phrases.h"
#include "libdynamo/transfers/transfers.h"

namespace dynamo {
namespace {

using Clock = std::chrono::steady_clock;

struct WaitOptionsFields {
    WaitOptions::OnSurvey on_survey;
};

/// Whether a transfer makes progress. A large partition can take longer than the timeout. A node of
/// an older release counts no steps; it then keeps sending offers without finishing a comparison,
/// while one that is stuck starts comparison after comparison.
bool gets_on(const NodeTransfer& row, const NodeWork& before) {
    const NodeWork& now = row.work;
    const bool has_stepped =
        now.move_steps ? now.move_steps > before.move_steps
                       : now.offers > before.offers && now.comparisons == before.comparisons;
    return now.leaving < before.leaving || (!row.gains && now.hints < before.hints) || has_stepped;
}

bool is_behind(const MemberReport& member, std::uint64_t ring) {
    return member.status && !member.is_stranger() && member.status->ring < ring;
}

Error not_at_rest(Admin& admin, const Result<ClusterHealth>& seen, std::uint64_t ring) {
    if (!seen) {
        return {
            Code::timed_out,
            concat("ring ", ring, " is committed, but no node tells whether all data has moved: ",
                   seen.error().message),
            seen.error().node, Applied::yes};
    }
    const auto obstacles = obstacles_of(*seen, transfers_of(admin, *seen), ring);
    return {
        Code::timed_out,
        concat("ring ", ring, " is committed, but not every node knows it, or data is still moving",
               obstacles.empty() ? "" : ": ", join_texts(obstacles, "; ")),
        {},
        Applied::yes};
}

}  // namespace

const WaitOptions::OnSurvey& WaitOptions::on_survey() const {
    return extension.get<WaitOptionsFields>().on_survey;
}

void WaitOptions::set_on_survey(OnSurvey callback) {
    extension.edit<WaitOptionsFields>().on_survey = std::move(callback);
}

bool Headway::is_made_in(const ClusterHealth& survey) {
    // The node that was asked does not know the ring yet.
    if (survey.ring.number < ring_) {
        return false;
    }
    // Count what the ring state records, so that a node that answers only sometimes does not look
    // like progress.
    std::size_t left = survey.ring.leaving.size();
    for (const MovingPartition& moving : survey.ring.moving) {
        left += moving.waiting.size();
    }
    bool made = survey.ring.number > ring_ || left < least_;
    least_ = made ? left : least_;
    ring_ = survey.ring.number;
    for (const NodeTransfer& row : transfers_of(survey)) {
        if (!row.goes_on || row.work == NodeWork{} || !row.work.error.empty()) {
            continue;
        }
        const auto [last, is_first] = last_.try_emplace({row.node, row.gains}, row.work);
        made = made || (!is_first && gets_on(row, last->second));
        last->second = row.work;
    }
    return made;
}

bool is_at_rest(const ClusterHealth& survey, std::uint64_t ring) {
    const std::uint64_t newest = std::max(ring, survey.newest_ring);
    return survey.ring.number >= newest && survey.open_vote == 0 && survey.moving == 0 &&
           std::ranges::none_of(survey.members,
                                [&](const MemberReport& one) {
                                    return is_behind(one, newest) || !one.work.error.empty();
                                }) &&
           std::ranges::none_of(survey.leaving,
                                [&](const MemberReport& former) { return survey.is_up(former); });
}

std::vector<std::string> obstacles_of(const ClusterHealth& survey, std::vector<NodeTransfer> rows,
                                      std::uint64_t ring) {
    // Removed nodes that do not answer are not waited for.
    std::erase_if(rows, [](const NodeTransfer& row) { return !row.gains && !row.left; });
    std::vector<std::string> sentences = blockers_of(rows);
    const std::uint64_t newest = std::max(ring, survey.newest_ring);
    for (const MemberReport& member : survey.members) {
        if (is_behind(member, newest)) {
            sentences.push_back(
                concat(member.node.name, " knows ring ", member.status->ring, ", not ", newest));
        } else if (survey.ring.moving.empty() && member.answers() && member.work.moving > 0) {
            sentences.push_back(member.node.name + " has not heard that all data has moved");
        } else if (!member.work.error.empty()) {
            sentences.push_back(member.node.name + " does not tell whether all data has moved");
        }
    }
    if (survey.open_vote > 0) {
        sentences.push_back(concat("the vote on ring ", survey.open_vote, " is open"));
    }
    if (!sentences.empty()) {
        return sentences;
    }
    for (const NodeTransfer& row : rows) {
        const bool hints_only = !row.gains && row.left == 0u && row.work.hints > 0;
        sentences.push_back(hints_only ? concat(row.node, " delivers ", row.work.hints, " hints")
                                       : concat(row.node, " ", row.gains ? "receives" : "sends",
                                                " ", row.left.value_or(0), " partitions"));
    }
    return sentences;
}

Result<void> wait_until_known(Admin& admin, std::uint64_t ring, std::chrono::milliseconds timeout) {
    const auto lags = [ring](const MemberReport& node) { return is_behind(node, ring); };
    for (const auto end = Clock::now() + bounded_wait(timeout); Clock::now() < end;
         std::this_thread::sleep_for(std::chrono::milliseconds(50))) {
        const auto seen = admin.health();
        if (seen && seen->ring.number >= ring && std::ranges::none_of(seen->members, lags) &&
            std::ranges::none_of(seen->leaving, lags)) {
            return {};
        }
    }
    return std::unexpected(Error{
        Code::timed_out,
        concat("ring ", ring, " is committed, but not every node knows it; see dyn-ring check"),
        {},
        Applied::yes});
}

Result<std::uint64_t> wait_until_at_rest(Admin& admin, std::uint64_t ring,
                                         const WaitOptions& options) {
    auto end = Clock::now() + bounded_wait(options.idle_timeout);
    unsigned most = 0;
    Headway headway;
    for (;;) {
        const auto asked = Clock::now();
        const auto seen = admin.health();
        if (seen && is_at_rest(*seen, ring)) {
            return seen->ring.number;
        }
        if (seen) {
            unsigned left = 0;
            for (const NodeTransfer& row : transfers_of(*seen)) {
                left += row.left.value_or(0);
            }
            most = std::max(most, left);
            if (options.on_survey()) {
                options.on_survey()(*seen);
            }
            if (most > 0 && options.on_progress) {
                options.on_progress(most - left, most);
            }
            if (headway.is_made_in(*seen)) {
                end = Clock::now() + bounded_wait(options.idle_timeout);
            }
        }
        if (Clock::now() >= end) {
            return std::unexpected(not_at_rest(admin, seen, ring));
        }
        // Always pause: a survey of a large ring is expensive.
        std::this_thread::sleep_for(
            std::max<Clock::duration>(std::chrono::milliseconds(100), Clock::now() - asked));
    }
}

}  // namespace dynamo
