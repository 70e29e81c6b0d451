// MULTI, EXEC, DISCARD and WATCH. The plans of a transaction become one, which is atomic on each
// key.
#include <algorithm>

#include "cli/redis/commands/failures.h"
#include "cli/redis/session.h"

namespace dynamo::cli::redis {
namespace {

/// The replies of all plans as one array.
Plan joined(std::vector<Plan> plans) {
    std::vector<Step> steps;
    for (Plan& plan : plans) std::ranges::move(plan.steps, std::back_inserter(steps));
    return {std::move(steps), [plans = std::move(plans)](std::vector<Reply> replies) {
                Reply all = Reply::array({});
                auto next = std::make_move_iterator(replies.begin());
                for (const Plan& plan : plans) {
                    const auto first = std::exchange(next, next + std::ssize(plan.steps));
                    all.items.push_back(plan.combine({first, next}));
                }
                return all;
            }};
}

/// Returns whether it shows a key as it was, and then changes its value. Without compare-and-set,
/// two callers could take the same value. `is_strict`: also if it reads and writes a key in any
/// other way.
bool reads_and_writes(const Plan& plan, bool is_strict) {
    using enum Step::Effect;
    std::map<std::string_view, Step::Effect> first_effects;
    for (const Step& step : plan.steps) {
        const auto [found, is_first] = first_effects.try_emplace(step.key, step.effect);
        const Step::Effect first = found->second;
        if (is_first || first == replaces) continue;
        if (is_strict && (first != reads || step.effect != reads)) return true;
        const bool has_read = first == reads || first == sets_expiry;
        if (has_read && (step.effect == changes_value || step.effect == replaces)) return true;
    }
    return false;
}

}  // namespace

Reply Session::enqueue(Transaction& transaction, Words words, std::size_t bytes) const {
    transaction.bytes += bytes;
    if (transaction.bytes > gateway_.settings().request_bytes) {
        transaction.commands.clear();
        transaction.has_failed = true;
        return failure({Code::too_large, "the transaction is larger than --max-request"});
    }
    transaction.commands.push_back(std::move(words));
    return {Reply::Kind::status, "QUEUED"};
}

Reply Session::multi() {
    if (transaction_) return Reply::error("ERR MULTI calls can not be nested");
    transaction_ = Transaction{};
    return Reply::ok();
}

/// Only the EXEC is refused. After an error here a client would not send UNWATCH, so the next user
/// of its connection would fail; or it would miss the error, and run its transaction unguarded.
Reply Session::watch() {
    if (transaction_) return Reply::error("ERR WATCH inside MULTI is not allowed");
    is_watching_ = true;
    return Reply::ok();
}

Reply Session::unwatch() {
    is_watching_ = false;
    return Reply::ok();
}

Reply Session::discard() {
    if (!transaction_) return Reply::error("ERR DISCARD without MULTI");
    transaction_.reset();
    return unwatch();
}

Plan Session::exec() {
    auto transaction = std::exchange(transaction_, std::nullopt);
    if (!transaction) return Reply::error("ERR EXEC without MULTI");
    if (std::exchange(is_watching_, false))
        return Reply::error("EXECABORT Transaction discarded because dyn-redis has no WATCH.");
    if (transaction->has_failed)
        return Reply::error("EXECABORT Transaction discarded because of previous errors.");
    const std::optional<Database> selected = database_;
    const auto refuse = [&](const Reply& why) {
        if (database_) database_ = selected;
        return why;
    };
    std::vector<Plan> plans;
    std::size_t bytes = 0;
    for (Words& words : transaction->commands) {
        auto plan = plan_of(words);
        if (!plan) return refuse(plan.error());
        if (plan->steps.empty()) bytes += plan->combine({}).bytes();
        if (bytes > max_reply_bytes)
            return refuse(failure({Code::too_large, std::string(reply_too_large_text)}));
        plans.push_back(std::move(*plan));
    }
    const bool has_script = std::ranges::any_of(plans, &Plan::has_script);
    Plan all = joined(std::move(plans));
    all.has_script = has_script;
    all.needs_atomicity = reads_and_writes(all, gateway_.settings().is_atomic_only);
    all.held_bytes = transaction->bytes + bytes;
    // phpredis, which awaits each QUEUED, hangs or returns false after one error for all commands.
    // ioredis, which pipelines, raises only after such an error.
    if (!transaction->is_pipelined) all.error_replies = transaction->commands.size();
    if (const auto refused = gateway_.refusal("exec", all)) return refuse(*refused);
    return all;
}

}  // namespace dynamo::cli::redis
