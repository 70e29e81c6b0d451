// The calls of the C interface, over a SharedClient.
#include "libdynamo/c/calls.h"

#include <algorithm>

#include "libdynamo/recipes/key_kinds.h"
#include "libdynamo/text/words.h"

namespace dynamo::c {

Answer answer_from(const Got& got) {
    Answer answer{.context = got.context.octets};
    for (const Version* version : got.values()) answer.values.push_back(*version);
    return answer;
}

namespace {

PutOptions put_options(const dynamo_options& given) {
    const PutMode without_context = has(given, DYNAMO_BLIND) ? PutMode::blind : PutMode::observe;
    return {.mode = given.context ? PutMode::context : without_context,
            .context = {text_at(given.context, given.context ? given.context_size : 0)},
            .w = given.w,
            .observe_r = given.r,
            .overwrite = has(given, DYNAMO_OVERWRITE),
            .if_absent = has(given, DYNAMO_IF_ABSENT),
            .ttl = ttl_of(given),
            .timeout = time_of(given.timeout_ms)};
}

template <typename T>
Result<Answer> to_answer(const Result<T>& result) {
    if (!result) return std::unexpected(result.error());
    if constexpr (std::is_same_v<T, Got>)
        return answer_from(*result);
    else if constexpr (std::is_same_v<T, Stored>)
        return Answer{.context = result->context.octets, .number = result->existed ? 1 : 0};
    else if constexpr (std::is_same_v<T, Added>)
        return Answer{.number = result->total};
    else if constexpr (std::is_void_v<T>)
        return Answer{};
    else
        return Answer{.number = static_cast<std::int64_t>(*result)};
}

auto completing(const Future& future) {
    return [future](const auto& result) { complete(future, to_answer(result)); };
}

template <typename T>
async::Task<Result<Answer>> to_answer(async::Task<Result<T>> task) {
    const auto result = co_await task;
    co_return to_answer(result);
}

/// `submit` makes one asynchronous call with the callback that it is given.
template <typename Submit>
dynamo_future* request(SharedClient& client, const dynamo_options* options, const Submit& submit) {
    return start_with(options, [&](const Future& future, const dynamo_options& given) {
        future->goes_on_when_freed = true;
        const auto start = [&] {
            const RequestId id = submit(given, completing(future));
            future->on_cancel([client, id]() mutable { client.cancel(id); });
        };
        // With a copy, because another thread may close the client meanwhile.
        has(given, DYNAMO_MAY_BLOCK) ? async::run_here(SharedClient(client), start) : start();
    });
}

async::Task<> complete_with(Future future, Moment deadline, const Steps& steps, async::Io& io) {
    io.set_deadline(deadline);
    auto answer = co_await steps(io);
    if (!answer && answer.error().code == Code::cancelled && moment_now() >= deadline)
        answer = fail(Code::timed_out, "no answer within the timeout; is dynamod running?");
    complete(future, std::move(answer));
    co_return {};
}

}  // namespace

Result<void> check(const dynamo_options& options) {
    if (has(options, DYNAMO_KEEP_TTL) && (options.ttl_ms != 0 || has(options, DYNAMO_PERSIST)))
        return fail(Code::bad_request, "DYNAMO_KEEP_TTL goes without ttl_ms and DYNAMO_PERSIST");
    if (has(options, DYNAMO_EXPIRE_AT) && options.ttl_ms == 0)
        return fail(Code::bad_request, "DYNAMO_EXPIRE_AT needs the time in ttl_ms");
    if (options.flags < 2 * DYNAMO_EXPIRE_AT && std::ranges::max(options.reserved) == 0) return {};
    return fail(Code::bad_request,
                "the options have a flag or a reserved field that libdynamo " DYNAMO_VERSION
                " does not know; zero them first, or upgrade the library");
}

void run_steps(const Future& future, const SharedClient& client, std::uint64_t timeout_ms,
               Steps steps) {
    const bool has_limit = timeout_ms != 0 && time_of(timeout_ms) < std::chrono::years(1);
    const Moment deadline = has_limit ? moment_now() + time_of(timeout_ms) : Moment::max();
    auto spawned =
        async::spawn(client, std::bind_front(complete_with, future, deadline, std::move(steps)));
    spawned ? future->on_cancel(std::move(*spawned))
            : complete(future, std::unexpected(spawned.error()));
}

// With C linkage these are the functions of dynamo.h, whatever namespace they are in.
extern "C" {

dynamo_future* dynamo_open(const char* seeds, const char* profile, const dynamo_options* options,
                           dynamo_client** client) {
    *client = nullptr;
    return start_with(options, [&](const Future& future, const dynamo_options& given) {
        auto found = options_from_environment(profile ? profile : "");
        if (!found) return complete(future, std::unexpected(found.error()));
        if (seeds) found->seeds = split_at_commas(seeds);
        if (given.timeout_ms != 0) found->timeout = time_of(given.timeout_ms);
        if (has(given, DYNAMO_NO_RESEND)) found->resend = Resend::off;
        const auto opened = SharedClient::open(std::move(*found));
        if (!opened) return complete(future, std::unexpected(opened.error()));
        *client = new dynamo_client{*opened};
        complete(future, Answer{});
    });
}

void dynamo_close(dynamo_client* client) { delete client; }

dynamo_future* dynamo_get(dynamo_client* client, const char* key, size_t key_size,
                          const dynamo_options* options) {
    return request(client->shared, options, [&](const dynamo_options& given, auto done) {
        return client->shared.get_async(text_at(key, key_size),
                                        {.r = given.r, .timeout = time_of(given.timeout_ms)},
                                        std::move(done));
    });
}

dynamo_future* dynamo_put(dynamo_client* client, const char* key, size_t key_size,
                          const char* value, size_t value_size, const dynamo_options* options) {
    return request(client->shared, options, [&](const dynamo_options& given, auto done) {
        return client->shared.put_async(text_at(key, key_size), text_at(value, value_size),
                                        put_options(given), std::move(done));
    });
}

dynamo_future* dynamo_del(dynamo_client* client, const char* key, size_t key_size,
                          const dynamo_options* options) {
    return request(client->shared, options, [&](const dynamo_options& given, auto done) {
        const PutOptions put = put_options(given);
        return client->shared.del_async(text_at(key, key_size),
                                        {.mode = put.mode,
                                         .context = put.context,
                                         .w = put.w,
                                         .observe_r = put.observe_r,
                                         .timeout = put.timeout},
                                        std::move(done));
    });
}

dynamo_future* dynamo_add(dynamo_client* client, const char* key, size_t key_size, int64_t by,
                          const dynamo_options* options) {
    return request(client->shared, options, [&](const dynamo_options& given, auto done) {
        const AddOptions add{
            .w = given.w, .ttl = ttl_of(given), .timeout = time_of(given.timeout_ms)};
        const auto call =
            has(given, DYNAMO_SET) ? &SharedClient::set_counter_async : &SharedClient::add_async;
        return (client->shared.*call)(text_at(key, key_size), by, add, std::move(done));
    });
}

dynamo_future* dynamo_touch(dynamo_client* client, const char* key, size_t key_size,
                            const dynamo_options* options) {
    return request(
        client->shared, options, [&](const dynamo_options& given, auto done) -> RequestId {
            if (has(given, DYNAMO_PERSIST) == (given.ttl_ms != 0)) {
                done(Result<bool>(
                    fail(Code::bad_request, "a touch needs either ttl_ms or DYNAMO_PERSIST")));
                return 0;
            }
            return client->shared.touch_async(text_at(key, key_size), ttl_of(given),
                                              {given.w, time_of(given.timeout_ms)},
                                              std::move(done));
        });
}

void dynamo_get_many(dynamo_client* client, const dynamo_bytes* keys, size_t count,
                     const dynamo_options* options, dynamo_future** futures) {
    for (size_t at = 0; at < count; ++at)
        futures[at] = dynamo_get(client, keys[at].data, keys[at].size, options);
}

void dynamo_put_many(dynamo_client* client, const dynamo_bytes* keys, const dynamo_bytes* values,
                     size_t count, const dynamo_options* options, dynamo_future** futures) {
    for (size_t at = 0; at < count; ++at)
        futures[at] = dynamo_put(client, keys[at].data, keys[at].size, values[at].data,
                                 values[at].size, options);
}

void dynamo_del_many(dynamo_client* client, const dynamo_bytes* keys, size_t count,
                     const dynamo_options* options, dynamo_future** futures) {
    for (size_t at = 0; at < count; ++at)
        futures[at] = dynamo_del(client, keys[at].data, keys[at].size, options);
}

dynamo_future* dynamo_require(dynamo_client* client, const char* prefix, size_t prefix_size,
                              const dynamo_options* options) {
    return start_with(options, [&](const Future& future, const dynamo_options& given) {
        const Requirement needed{has(given, DYNAMO_LAST_WRITE_WINS), has(given, DYNAMO_CONSISTENT)};
        run_steps(future, client->shared, given.timeout_ms,
                  [text = text_at(prefix, prefix_size), needed](async::Io& io) {
                      return to_answer(recipes::require(io, text, needed));
                  });
    });
}

dynamo_future* dynamo_compare_and_set(dynamo_client* client, const char* key, size_t key_size,
                                      const char* value, size_t value_size,
                                      const dynamo_options* options) {
    return start_with(options, [&](const Future& future, const dynamo_options& given) {
        future->goes_on_when_freed = true;
        run_steps(future, client->shared, given.timeout_ms,
                  [name = text_at(key, key_size), bytes = text_at(value, value_size),
                   put = put_options(given)](async::Io& io) {
                      return to_answer(recipes::compare_and_set(io, name, bytes, put));
                  });
    });
}

dynamo_future* dynamo_lock(dynamo_client* client, const char* name, size_t name_size,
                           const dynamo_options* options) {
    return start_with(options, [&](const Future& future, const dynamo_options& given) {
        LockOptions wanted;
        if (given.ttl_ms != 0) wanted.ttl = time_of(given.ttl_ms);
        if (given.timeout_ms != 0 || has(given, DYNAMO_NO_WAIT))
            wanted.wait = time_of(given.timeout_ms);
        future->held = std::make_shared<recipes::HeldLock>();
        future->on_cancel([held = future->held] { held->cancel(); });
        future->held->acquire(client->shared, text_at(name, name_size), wanted, completing(future));
    });
}

int dynamo_is_held(dynamo_future* lock) {
    return answer_of(lock) && lock->held && lock->generation == fork_generation() &&
                   lock->held->is_held()
               ? 1
               : 0;
}

dynamo_future* dynamo_unlock(dynamo_future* lock) {
    return start([&](const Future& future) {
        if (!answer_of(lock) || !lock->held)
            return complete(future, fail(Code::bad_request, "this future holds no lock"));
        if (lock->generation != fork_generation()) return complete(future, Answer{});
        lock->held->release(completing(future));
    });
}

}  // extern "C"
}  // namespace dynamo::c
