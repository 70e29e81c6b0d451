#include "cli/redis/gateway.h"

#include <fmt/format.h>

#include <atomic>

#include "cli/redis/commands/failures.h"
#include "dynamo/admin.h"
#include "libdynamo/base/overload.h"
#include "libdynamo/text/rule_commands.h"
#include "libdynamo/text/utf8.h"

namespace dynamo::cli::redis {
namespace {

constexpr unsigned listing_threads = 4;
constexpr auto monitor_interval = std::chrono::seconds(2);
/// A count reads all keys, so a pause follows that is so many times as long.
constexpr int count_pause_factor = 100;
constexpr auto rules_interval = std::chrono::seconds(2);

std::chrono::microseconds time_until(SteadyClock::time_point deadline) {
    const auto now = SteadyClock::now();
    return std::chrono::ceil<std::chrono::microseconds>(std::max(deadline, now) - now);
}

std::unexpected<Error> no_free_thread() {
    return std::unexpected(overloaded("other listings take all threads of dyn-redis"));
}

}  // namespace

Result<bool> Gateway::is_consistent(ClientBase& client, const std::string& prefix) {
    auto is = client.require(prefix, {.consistent = true});
    if (is) return true;
    if (is.error().code == Code::refused) is = client.require(prefix, {.last_write_wins = true});
    if (is) return false;
    if (is.error().code == Code::refused)
        is.error().message = fmt::format(
            "keys that begin with '{}' can have siblings; run: {}; only for a cache that needs no "
            "SET NX, INCR or script, this is faster: {}",
            printable(prefix), consistent_command(prefix), last_write_wins_command(prefix));
    return std::unexpected(is.error());
}

Gateway::Gateway(Settings settings, bool is_consistent, serve::Server& server, Client& client,
                 const SharedClient& blocking)
    : settings_(std::move(settings)),
      is_consistent_(is_consistent),
      server_(server),
      blocking_(blocking),
      keyspace_(client, server, monitor_, is_consistent),
      scripts_(settings_.is_read_only,
               [this](const std::string& line) { monitor_.log_of_script(line); }),
      threads_(listing_threads) {
    if (const auto ring = client.cached_ring()) keyspace_.set_rules((*ring)->rules);
    watch_rules();
    tick();
}

void Gateway::tick() {
    monitor_.tick();
    server_.after(monitor_interval, [this] { tick(); });
}

void Gateway::watch_rules() {
    server_.after(rules_interval, [this] {
        const Requirement needed{.last_write_wins = !is_consistent_, .consistent = is_consistent_};
        const auto begun =
            threads_.run([this, needed, client = blocking_, prefix = settings_.prefix,
                          mailbox = server_.mailbox()]() mutable {
                const auto fit = client.require(prefix, needed);
                mailbox->post(0, [this, fit, ring = client.cached_ring()](serve::Caller*) {
                    if (ring) keyspace_.set_rules((*ring)->rules);
                    if (fit) wrong_rules_.reset();
                    if (!fit && fit.error().code == Code::refused) wrong_rules_ = fit.error();
                    watch_rules();
                });
            });
        if (!begun) watch_rules();
    });
}

std::optional<Reply> Gateway::refusal(const std::string& command, const Plan& plan) const {
    if (wrong_rules_ && !plan.steps.empty()) return failure(*wrong_rules_);
    if (settings_.is_atomic_only && (command == "mset" || command == "exec") &&
        plan.has_several_keys())
        return not_permitted(
            "this is not atomic on several keys, and dyn-redis runs with --atomic-only; nothing "
            "was written");
    if (is_consistent_ || !plan.needs_atomicity) return std::nullopt;
    return not_permitted(fmt::format(
        "this form of '{}' has to read and write in one atomic step, but the last write wins under "
        "'{}'; serve a prefix that is consistent (dyn-ring prefix PREFIX --consistent)",
        command, printable(settings_.prefix)));
}

void Gateway::list(const Database& database, const Words& words, SteadyClock::time_point deadline,
                   const Done& done) {
    if (!keyspace_.has_time_until(deadline)) return done(std::unexpected(waited_too_long()));
    if (listings_ >= settings_.connections + listing_threads) return done(no_free_thread());
    // Either a thread takes it or its deadline does, so a FLUSHDB that has failed never runs.
    const auto is_taken = std::make_shared<std::atomic<bool>>(false);
    const auto begun =
        threads_.run([=, this, client = blocking_, mailbox = server_.mailbox()]() mutable {
            std::optional<Result<Reply>> result;
            if (!is_taken->exchange(true)) result = run_listing(client, database, words);
            mailbox->post(0, [this, done, result = std::move(result)](serve::Caller*) {
                --listings_;
                if (result) done(*result);
            });
        });
    if (!begun) return done(std::unexpected(begun.error()));
    ++listings_;
    server_.after(time_until(deadline), [is_taken, done] {
        if (!is_taken->exchange(true)) done(no_free_thread());
    });
}

void Gateway::count_keys(SteadyClock::time_point deadline, std::function<void()> done) {
    const auto began_at = SteadyClock::now();
    if (began_at < next_count_at_ || began_at >= deadline) return done();
    // It takes only the first of the two calls.
    const async::Task<> answer;
    answer.then(std::move(done));
    server_.after(time_until(deadline), answer);
    const auto on_counted = [this, began_at, answer](const Result<KeyCounts>& counts) {
        const auto now = SteadyClock::now();
        key_counts_.reset();
        next_count_at_ = now + (now - began_at);
        if (counts) {
            key_counts_ = *counts;
            next_count_at_ = now + (now - began_at) * count_pause_factor;
        }
        answer();
    };
    next_count_at_ = SteadyClock::time_point::max();
    const auto begun = threads_.run([on_counted, client = blocking_, prefix = settings_.prefix,
                                     mailbox = server_.mailbox()]() mutable {
        mailbox->post(0, [on_counted, counts = count_all(client, prefix)](serve::Caller*) {
            on_counted(counts);
        });
    });
    if (!begun) on_counted(std::unexpected(begun.error()));
}

}  // namespace dynamo::cli::redis
