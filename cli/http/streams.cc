// The paths of dyn-http that list and watch keys.
#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>
#include <utility>

#include "cli/common/kv/key_io.h"
#include "cli/http/routes.h"

namespace dynamo::cli::http {
namespace {

Moment deadline_of(const Parameters& given) {
    return given.timeout.count() > 0 ? moment_now() + given.timeout : Moment::max();
}

/// Holds a thread only while it reads a piece, not while the caller does.
struct Listing : std::enable_shared_from_this<Listing> {
    explicit Listing(const Call& call)
        : client(call.client),
          scan(client.scan(call.given.prefix, {.values = call.given.values})),
          has_values(call.given.values),
          deadline(deadline_of(call.given)),
          reply(call.reply) {}

    void go_on(bool is_wanted) {
        if (!is_wanted) {
            return reply.send(stopping_response());
        }
        const auto started =
            async::run_listing([self = shared_from_this()] { self->send_piece(); });
        if (!started) {
            reply.send(error_response(started.error()));
        }
    }

    void send_piece() {
        constexpr std::size_t piece_bytes = 64U << 10;
        // Here, so that the wait for a thread counts too.
        if (moment_now() >= deadline) {
            return reply.send(
                error_response({Code::timed_out, "the listing took longer than its timeout"}));
        }
        std::string lines;
        while (lines.empty() || (lines.size() < piece_bytes && scan.is_ready())) {
            const auto found = scan.next();
            if (!found || !*found) {
                return reply.send(found ? end_of_lines() : error_response(found.error()));
            }
            nlohmann::ordered_json object;
            if (has_values) {
                object = key_fields((*found)->key, (*found)->got);
            } else {
                put_bytes(object, "key", (*found)->key);
            }
            lines += dumped(object) + "\n";
        }
        reply.write(std::move(lines), std::bind_front(&Listing::go_on, shared_from_this()));
    }

    SharedClient client;
    Scan scan;
    bool has_values;
    Moment deadline;
    Reply reply;
};

std::string watch_line(const std::optional<dynamo::Change>& change, const std::string& token) {
    nlohmann::ordered_json object;
    if (change) {
        object = key_fields(change->key, change->got);
        object["current"] = change->current;
    }
    object["token"] = token;
    return dumped(object) + "\n";
}

async::Task<Response> follow(const Call& call, async::Io& io) {
    constexpr Moment heartbeat = std::chrono::seconds(10);
    const Parameters& given = call.given;
    const Moment deadline = deadline_of(given);
    const WatchQuery query{.prefix = given.prefix, .since = given.since, .current = given.current};
    const auto changes = async::Changes::of(call.client, query);
    const auto begun = co_await changes->begin(io);
    Result<std::optional<dynamo::Change>> change;
    if (!begun) {
        change = std::unexpected(begun.error());
    }
    while (change) {
        const auto sending = send_lines(call, watch_line(*change, changes->token()));
        const bool is_wanted = co_await sending;
        if (!is_wanted || moment_now() >= deadline) {
            co_return is_wanted ? end_of_lines() : stopping_response();
        }
        const Moment until = std::min(deadline, moment_now() + heartbeat);
        change = co_await changes->next(io, until);
    }
    co_return io.is_cancelled() ? stopping_response() : error_response(change.error());
}

}  // namespace

Response stopping_response() { return error_response({Code::busy, "dyn-http is stopping"}); }

Response end_of_lines() { return {200, {{"Content-Type", "application/x-ndjson"}}}; }

async::Task<bool> send_lines(const Call& call, std::string lines) {
    const async::Task<bool> sent;
    call.reply.write(std::move(lines), [sent, client = call.client](bool is_wanted) {
        async::post(client, [sent, is_wanted] { sent(is_wanted); });
    });
    return sent;
}

void list_keys(Call& call) { std::make_shared<Listing>(call)->go_on(true); }

void watch_keys(Call& call) { call.reply.on_unwanted(answer_in_steps(call, follow)); }

}  // namespace dynamo::cli::http
