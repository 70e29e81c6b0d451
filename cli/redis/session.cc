// Which commands there are, and which of them a caller may run.
#include "cli/redis/session.h"

#include <algorithm>
#include <array>

#include "cli/redis/commands/failures.h"
#include "libdynamo/os/cluster_clock.h"

namespace dynamo::cli::redis {
namespace {

constexpr RequestLimits limits_before_password{.words = 10, .bytes = 16U << 10};
constexpr std::size_t max_words = 1U << 16;

Reply ping(const Words& words) {
    if (words.size() > 2) return wrong_arity(words.front());
    if (words.size() == 2) return Reply::bulk(words[1]);
    return {Reply::Kind::status, "PONG"};
}

Reply no_database() {
    return not_permitted("the last SELECT was refused; select a database from 0 to 15");
}

}  // namespace

std::span<const Session::Command> Session::commands() {
    using enum Command::Kind;
    using enum Signature::Access;
    static constexpr auto all = std::to_array<Command>({
        {{"ping", -1}, usual, [](Session&, Words& words) -> Plan { return ping(words); }},
        {{"echo", 2}, usual, [](Session&, Words& words) -> Plan { return Reply::bulk(words[1]); }},
        {{"time", 1}, usual, [](Session&, Words&) -> Plan { return time_reply(cluster_now_ms()); }},
        {{"select", 2},
         usual,
         [](Session& own, Words& words) -> Plan { return own.select(words); }},
        {{"info", -1}, usual, [](Session& own, Words& words) -> Plan { return own.info(words); }},
        {{"unwatch", 1}, usual, [](Session& own, Words&) -> Plan { return own.unwatch(); }},
        {{"command", -1}, usual, [](Session&, Words& words) -> Plan { return describe(words); }},
        {{"client", -2},
         usual,
         [](Session& own, Words& words) -> Plan { return own.client(words); }},
        {{"eval", -3},
         script,
         [](Session& own, Words& words) { return own.gateway_.scripts().eval(words); }},
        {{"evalsha", -3},
         script,
         [](Session& own, Words& words) { return own.gateway_.scripts().eval(words); }},
        {{"script", -2},
         script,
         [](Session& own, Words& words) -> Plan { return own.gateway_.scripts().manage(words); }},
        {{"auth", -2},
         before_password,
         [](Session& own, Words& words) -> Plan { return own.auth(words); }},
        {{"hello", -1},
         before_password,
         [](Session& own, Words& words) -> Plan { return own.hello(words); }},
        {{"quit", -1},
         before_password,
         [](Session& own, Words&) -> Plan {
             own.has_quit_ = true;
             return Reply::ok();
         }},
        {{"watch", -2}, transaction, [](Session& own, Words&) -> Plan { return own.watch(); }},
        {{"multi", 1}, transaction, [](Session& own, Words&) -> Plan { return own.multi(); }},
        {{"discard", 1}, transaction, [](Session& own, Words&) -> Plan { return own.discard(); }},
        {{"exec", 1}, transaction, [](Session& own, Words&) { return own.exec(); }},
        {{"scan", -2, reads}, listing},
        {{"keys", 2, reads}, listing},
        {{"dbsize", 1, reads}, listing},
        {{"flushdb", -1, writes}, listing},
    });
    return all;
}

const Session::Command* Session::find(std::string_view name) {
    const auto found =
        std::ranges::find(commands(), name, [](const Command& one) { return one.signature.name; });
    return found == commands().end() ? nullptr : &*found;
}

const Signature* Session::signature_of(std::string_view name) {
    if (const KeyCommand* const on_keys = find_key_command(name)) return &on_keys->signature;
    if (const Command* const other = find(name)) return &other->signature;
    return nullptr;
}

RequestLimits Session::limits() const {
    if (!is_admitted_) return limits_before_password;
    return {max_words, gateway_.settings().request_bytes};
}

std::optional<Reply> Session::refusal(const Words& words, const Signature* signature,
                                      Command::Kind kind) const {
    const std::string& name = words.front();
    const Settings& settings = gateway_.settings();
    if (signature == nullptr) return unknown_command(name);
    if (!signature->fits(words)) return wrong_arity(name);
    if (!is_admitted_ && kind != Command::Kind::before_password)
        return Reply::error("NOAUTH Authentication required.");
    if (settings.is_read_only && signature->access == Signature::Access::writes)
        return read_only_error();
    if (settings.refuses_scripts && kind == Command::Kind::script)
        return not_permitted("dyn-redis runs with --no-scripts");
    if (name == "flushdb" && !settings.allows_flush)
        return not_permitted(
            "FLUSHDB deletes all keys of the database; start dyn-redis with --allow-flush");
    if (kind != Command::Kind::listing) return std::nullopt;
    if (transaction_)
        return not_permitted("'" + name + "' is about many keys, and cannot be in a transaction");
    if (!database_) return no_database();
    return std::nullopt;
}

std::expected<Plan, Reply> Session::plan_of(Words& words) {
    const KeyCommand* const on_keys = find_key_command(words.front());
    Plan plan = on_keys != nullptr ? on_keys->plan(words) : find(words.front())->plan(*this, words);
    if (plan.steps.empty()) return plan;
    plan.has_script = on_keys == nullptr;
    if (!database_) return std::unexpected(no_database());
    if (auto refused = gateway_.refusal(words.front(), plan))
        return std::unexpected(std::move(*refused));
    for (Step& step : plan.steps) step.key = database_->name_of(step.key);
    if (on_keys != nullptr && on_keys->signature.access == Signature::Access::reads)
        return std::move(plan).with(Step::Effect::reads);
    return plan;
}

Call Session::prepare(Words words, bool is_pipelined) {
    if (transaction_ && is_pipelined) transaction_->is_pipelined = true;
    words.front() = lower(std::move(words.front()));
    const Signature* const signature = signature_of(words.front());
    const Command* const command = find(words.front());
    const Command::Kind kind = command == nullptr ? Command::Kind::usual : command->kind;
    Call call;
    if (signature != nullptr) call.name = signature->name;
    for (const std::string& word : words) call.bytes += sizeof(std::string) + word.size();

    if (auto refused = refusal(words, signature, kind)) {
        if (transaction_) transaction_->has_failed = true;
        call.plan = std::move(*refused);
    } else if (kind == Command::Kind::transaction) {
        call.plan = command->plan(*this, words);
    } else if (transaction_ && call.name != "quit") {
        call.plan = enqueue(*transaction_, std::move(words), call.bytes);
    } else if (kind == Command::Kind::listing && database_) {
        call.job = [this, database = *database_, words](auto deadline, const auto& done) {
            gateway_.list(database, words, deadline, done);
        };
    } else if (call.name == "info" && asks_for_key_counts(words)) {
        call.job = [this, words](auto deadline, const auto& done) {
            gateway_.count_keys(deadline, [this, words, done] { done(info(words)); });
        };
    } else if (auto plan = plan_of(words)) {
        call.plan = std::move(*plan);
    } else {
        call.plan = std::move(plan.error());
    }
    return call;
}

}  // namespace dynamo::cli::redis
