// Scans and watches of the C interface.
#include <memory>
#include <mutex>
#include <optional>

#include "libdynamo/c/calls.h"

namespace dynamo::c {
namespace {

struct SharedScan {
    SharedScan(const SharedClient& its_client, std::string prefix, const ScanOptions& options)
        : client(its_client), scan(client.scan(std::move(prefix), options)) {}
    SharedClient client;
    std::mutex mutex;
    Scan scan;
};

Result<Answer> next_of(Scan& scan) {
    auto found = scan.next();
    if (!found) return std::unexpected(found.error());
    if (!*found) return Answer{};
    Answer answer = answer_from((*found)->got);
    answer.key = std::move((*found)->key);
    return answer;
}

void scan_on(const Future& future, std::shared_ptr<SharedScan> state) {
    if (const std::unique_lock lock(state->mutex, std::try_to_lock); lock && state->scan.is_ready())
        return complete(future, next_of(state->scan));
    const auto started = async::run_listing([future, state]() mutable {
        std::unique_lock lock(state->mutex);
        auto answer = next_of(state->scan);
        lock.unlock();
        state.reset();  // so that the client can end before the program does
        complete(future, std::move(answer));
    });
    if (!started) complete(future, std::unexpected(started.error()));
}

async::Task<Result<Answer>> begin_watch(std::shared_ptr<async::Changes> changes, async::Io& io) {
    const auto begun = co_await changes->begin(io);
    if (!begun) co_return std::unexpected(begun.error());
    co_return Answer{.token = changes->token()};
}

async::Task<Result<Answer>> next_change(std::shared_ptr<async::Changes> changes, async::Io& io) {
    auto change = co_await changes->next(io, Moment::max());
    if (!change) co_return std::unexpected(change.error());
    Answer answer = answer_from((*change)->got);
    answer.key = std::move((*change)->key);
    answer.token = changes->token();
    co_return answer;
}

}  // namespace
}  // namespace dynamo::c

// NOLINTNEXTLINE(readability-identifier-naming): dynamo.h names it
struct dynamo_cursor {
    dynamo::SharedClient client;
    std::shared_ptr<dynamo::c::SharedScan> scan;
    std::shared_ptr<dynamo::async::Changes> changes;
    unsigned generation = dynamo::fork_generation();
};

namespace dynamo::c {
extern "C" {

dynamo_future* dynamo_scan(dynamo_client* client, const char* prefix, size_t prefix_size,
                           const dynamo_options* options, dynamo_cursor** cursor) {
    *cursor = nullptr;
    return start_with(options, [&](const Future& future, const dynamo_options& given) {
        const ScanOptions wanted{.values = !has(given, DYNAMO_KEYS_ONLY), .r = given.r};
        *cursor = new dynamo_cursor{
            client->shared,
            std::make_shared<SharedScan>(client->shared, text_at(prefix, prefix_size), wanted),
            {}};
        complete(future, Answer{});
    });
}

dynamo_future* dynamo_watch(dynamo_client* client, const char* prefix, size_t prefix_size,
                            const dynamo_options* options, dynamo_cursor** cursor) {
    *cursor = nullptr;
    return start_with(options, [&](const Future& future, const dynamo_options& given) {
        const auto changes = async::Changes::of(
            client->shared,
            {.prefix = text_at(prefix, prefix_size),
             .since = text_at(given.context, given.context != nullptr ? given.context_size : 0),
             .current = has(given, DYNAMO_CURRENT)});
        *cursor = new dynamo_cursor{client->shared, {}, changes};
        run_steps(future, client->shared, given.timeout_ms, std::bind_front(begin_watch, changes));
    });
}

dynamo_future* dynamo_next(dynamo_cursor* cursor) {
    return start([&](const Future& future) {
        if (cursor == nullptr)
            return complete(future, fail(Code::bad_request, "the cursor was not opened"));
        if (cursor->generation != fork_generation())
            return complete(
                future, fail(Code::bad_request,
                             "the cursor belongs to the process from which this one was forked"));
        if (cursor->scan) return scan_on(future, cursor->scan);
        run_steps(future, cursor->client, 0, std::bind_front(next_change, cursor->changes));
    });
}

void dynamo_cursor_close(dynamo_cursor* cursor) {
    if (cursor != nullptr && cursor->generation == fork_generation()) delete cursor;
}

}  // extern "C"
}  // namespace dynamo::c
