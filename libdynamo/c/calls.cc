// The calls of the C interface, over a SharedClient. One of many steps runs in a thread of its own.
#include <algorithm>

#include "dynamo/shared_client.h"
#include "dynamo/watch.h"
#include "libdynamo/c/future.h"
#include "libdynamo/text/words.h"

namespace dynamo::c {
namespace {

using std::chrono::milliseconds;

struct Cursor {
    explicit Cursor(const SharedClient& its_client) : client(its_client) {}
    const unsigned generation = fork_generation();
    SharedClient client;
    std::mutex mutex;
    std::optional<Scan> scan;
    std::optional<Watch> watch;
};

std::string text_at(const char* data, std::size_t size) {
    return size == 0 ? std::string() : std::string(data, size);
}

milliseconds time_of(std::uint64_t ms) {
    return milliseconds(static_cast<std::int64_t>(std::min<std::uint64_t>(ms, INT64_MAX)));
}

dynamo_options or_defaults(const dynamo_options* options) {
    return options ? *options : dynamo_options{};
}

bool has(const dynamo_options& options, dynamo_flag flag) { return (options.flags & flag) != 0; }

PutOptions put_options(const dynamo_options& given) {
    const PutMode without_context = has(given, DYNAMO_BLIND) ? PutMode::blind : PutMode::observe;
    return {.mode = given.context ? PutMode::context : without_context,
            .context = {text_at(given.context, given.context ? given.context_size : 0)},
            .w = given.w,
            .observe_r = given.r,
            .overwrite = has(given, DYNAMO_OVERWRITE),
            .if_absent = has(given, DYNAMO_IF_ABSENT),
            .ttl = time_of(given.ttl_ms),
            .timeout = time_of(given.timeout_ms)};
}

Answer answer_from(const Got& got) {
    Answer answer{.context = got.context.octets};
    for (const Version* version : got.values()) answer.values.push_back(version->value);
    return answer;
}
Answer answer_from(const Stored& stored) {
    return {.context = stored.context.octets, .number = stored.existed ? 1 : 0};
}
Answer answer_from(const Added& added) { return {.number = added.total}; }
Answer answer_from(const Updated& updated) {
    return {.values = {updated.value}, .context = updated.context.octets};
}

template <typename T>
Result<Answer> answer_from(const Result<T>& result) {
    if (!result) return std::unexpected(result.error());
    return answer_from(*result);
}

/// `submit` makes one asynchronous call with the callback that it is given.
template <typename Submit>
dynamo_future* request(SharedClient& client, const Submit& submit) {
    return start([&](const Future& future) {
        future->goes_on_when_freed = true;
        const RequestId id =
            submit([future](const auto& result) { complete(future, answer_from(result)); });
        future->on_cancel([client, id]() mutable { client.cancel(id); });
    });
}

void in_thread(const Future& future, std::function<Result<Answer>(dynamo_future&)> work) {
    auto thread = start_thread([future, work = std::move(work)]() mutable {
        Result<Answer> answer;
        try {
            answer = work(*future);
        } catch (const std::exception& error) {
            answer = fail(Code::internal, error.what(), Applied::maybe);
        }
        work = nullptr;  // so that the client can end before the program does
        complete(future, std::move(answer));
    });
    if (thread)
        thread->detach();
    else
        complete(future, std::unexpected(thread.error()));
}

/// Gives a function of the program both roles: that of the resolver, and that of the change.
struct Updater {
    dynamo_update_function* function;
    void* user;
    std::vector<std::string> siblings = {};
    std::string stand_in = {};  ///< a value that differs when the siblings do

    Result<std::string> resolve(const Values& values) {
        siblings.clear();
        for (const Version* version : values) siblings.push_back(version->value);
        std::ranges::sort(siblings);
        stand_in.clear();
        for (const std::string& value : siblings)
            stand_in += std::to_string(value.size()) + ":" + value;
        return stand_in;
    }

    Result<std::string> change(dynamo_future& future, const std::optional<std::string>& old) const {
        std::vector<dynamo_bytes> values;
        if (!siblings.empty() && old == stand_in) {
            for (const std::string& value : siblings)
                values.push_back({value.c_str(), value.size()});
        } else if (old) {
            values.push_back({old->c_str(), old->size()});
        }
        const std::scoped_lock lock(future.calls);
        dynamo_bytes result{"", 0};
        if (future.is_freed || function(user, values.data(), values.size(), &result) != 0)
            return fail(Code::cancelled, "the function has ended the update");
        return text_at(result.data, result.size);
    }
};

Result<Answer> next_of(Scan& scan) {
    auto found = scan.next();
    if (!found) return std::unexpected(found.error());
    if (!*found) return Answer{};
    Answer answer = answer_from((*found)->got);
    answer.key = std::move((*found)->key);
    return answer;
}

Result<Answer> next_of(const std::shared_ptr<Cursor>& cursor, dynamo_future& future) {
    const std::scoped_lock lock(cursor->mutex);
    if (cursor->scan) return next_of(*cursor->scan);
    if (!cursor->watch)
        return fail(Code::bad_request, "the watch has not begun; wait for its future");
    future.on_cancel([cursor] { cursor->watch->interrupt(); });
    while (!future.is_cancelled) {
        auto change = cursor->watch->next(std::chrono::hours(1));
        // An interruption may have been meant for an earlier call.
        if (!change && change.error().code != Code::cancelled)
            return std::unexpected(change.error());
        if (!change || !*change) continue;
        Answer answer = answer_from((*change)->got);
        answer.key = std::move((*change)->key);
        answer.token = cursor->watch->token();
        return answer;
    }
    return fail(Code::cancelled, "the wait for a change was cancelled");
}

}  // namespace
}  // namespace dynamo::c

// NOLINTBEGIN(readability-identifier-naming): dynamo.h names them
struct dynamo_client {
    dynamo::SharedClient shared;
};
struct dynamo_cursor {
    std::shared_ptr<dynamo::c::Cursor> state;
};
// NOLINTEND(readability-identifier-naming)

// With C linkage these are the functions of dynamo.h, whatever namespace they are in.
namespace dynamo::c {
extern "C" {

dynamo_future* dynamo_open(const char* seeds, const char* profile, const dynamo_options* options,
                           dynamo_client** client) {
    *client = nullptr;
    return start([&](const Future& future) {
        auto found = options_from_environment(profile ? profile : "");
        if (!found) return complete(future, std::unexpected(found.error()));
        if (seeds) found->seeds = split_at_commas(seeds);
        if (options && options->timeout_ms != 0) found->timeout = time_of(options->timeout_ms);
        if (has(or_defaults(options), DYNAMO_NO_RESEND)) found->resend = Resend::off;
        const auto opened = SharedClient::open(std::move(*found));
        if (!opened) return complete(future, std::unexpected(opened.error()));
        *client = new dynamo_client{*opened};
        complete(future, Answer{});
    });
}

void dynamo_close(dynamo_client* client) { delete client; }

dynamo_future* dynamo_get(dynamo_client* client, const char* key, size_t key_size,
                          const dynamo_options* options) {
    const dynamo_options given = or_defaults(options);
    return request(client->shared, [&](auto done) {
        return client->shared.get_async(text_at(key, key_size),
                                        {.r = given.r, .timeout = time_of(given.timeout_ms)},
                                        std::move(done));
    });
}

dynamo_future* dynamo_put(dynamo_client* client, const char* key, size_t key_size,
                          const char* value, size_t value_size, const dynamo_options* options) {
    return request(client->shared, [&](auto done) {
        return client->shared.put_async(text_at(key, key_size), text_at(value, value_size),
                                        put_options(or_defaults(options)), std::move(done));
    });
}

dynamo_future* dynamo_del(dynamo_client* client, const char* key, size_t key_size,
                          const dynamo_options* options) {
    return request(client->shared, [&](auto done) {
        const PutOptions put = put_options(or_defaults(options));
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
    const dynamo_options given = or_defaults(options);
    const AddOptions add{
        .w = given.w, .ttl = time_of(given.ttl_ms), .timeout = time_of(given.timeout_ms)};
    const auto call =
        has(given, DYNAMO_SET) ? &SharedClient::set_counter_async : &SharedClient::add_async;
    return request(client->shared, [&](auto done) {
        return (client->shared.*call)(text_at(key, key_size), by, add, std::move(done));
    });
}

dynamo_future* dynamo_compare_and_set(dynamo_client* client, const char* key, size_t key_size,
                                      const char* value, size_t value_size,
                                      const dynamo_options* options) {
    return start([&](const Future& future) {
        in_thread(future, [shared = client->shared, name = text_at(key, key_size),
                           bytes = text_at(value, value_size),
                           put = put_options(or_defaults(options))](dynamo_future&) mutable {
            return answer_from(shared.compare_and_set(name, bytes, put.context, put));
        });
    });
}

dynamo_future* dynamo_update(dynamo_client* client, const char* key, size_t key_size,
                             dynamo_update_function* function, void* user,
                             const dynamo_options* options) {
    const dynamo_options given = or_defaults(options);
    return start([&](const Future& future) {
        in_thread(future, [shared = client->shared, name = text_at(key, key_size), given, function,
                           user](dynamo_future& own) mutable {
            Updater updater{function, user};
            UpdateOptions update{
                .resolve = [&](const Values& values) { return updater.resolve(values); },
                .r = given.r,
                .w = given.w,
                .is_cancelled = [&] { return own.is_cancelled.load(); }};
            if (given.ttl_ms != 0 || has(given, DYNAMO_PERSIST)) update.ttl = time_of(given.ttl_ms);
            return answer_from(shared.update(
                name, [&](const auto& old) { return updater.change(own, old); }, update));
        });
    });
}

dynamo_future* dynamo_lock(dynamo_client* client, const char* name, size_t name_size,
                           const dynamo_options* options) {
    const dynamo_options given = or_defaults(options);
    return start([&](const Future& future) {
        in_thread(future,
                  [settings = client->shared.options(), text = text_at(name, name_size),
                   given](dynamo_future& own) -> Result<Answer> {
                      LockOptions wanted{.is_cancelled = [&] { return own.is_cancelled.load(); }};
                      if (given.ttl_ms != 0) wanted.ttl = time_of(given.ttl_ms);
                      if (given.timeout_ms != 0 || has(given, DYNAMO_NO_WAIT))
                          wanted.wait = time_of(given.timeout_ms);
                      auto lock = Lock::acquire(settings, text, wanted);
                      if (!lock) return std::unexpected(lock.error());
                      Answer answer{.number = static_cast<std::int64_t>(lock->token()),
                                    .held = std::make_shared<HeldLock>()};
                      answer.held->lock = std::move(*lock);
                      return answer;
                  });
    });
}

int dynamo_is_held(dynamo_future* lock) {
    const auto& answer = answer_of(lock);
    if (!answer || !answer->held || lock->generation != fork_generation()) return 0;
    const std::scoped_lock guard(answer->held->mutex);
    return answer->held->lock && answer->held->lock->is_held() ? 1 : 0;
}

dynamo_future* dynamo_unlock(dynamo_future* lock) {
    return start([&](const Future& future) {
        const auto& answer = answer_of(lock);
        if (!answer || !answer->held)
            return complete(future, fail(Code::bad_request, "this future holds no lock"));
        if (lock->generation != fork_generation()) return complete(future, Answer{});
        in_thread(future, [held = answer->held](dynamo_future&) -> Result<Answer> {
            const std::scoped_lock guard(held->mutex);
            if (auto released = held->lock ? held->lock->release() : Result<void>(); !released)
                return std::unexpected(released.error());
            return Answer{};
        });
    });
}

dynamo_future* dynamo_scan(dynamo_client* client, const char* prefix, size_t prefix_size,
                           const dynamo_options* options, dynamo_cursor** cursor) {
    const dynamo_options given = or_defaults(options);
    *cursor = nullptr;
    return start([&](const Future& future) {
        const auto state = std::make_shared<Cursor>(client->shared);
        state->scan = state->client.scan(text_at(prefix, prefix_size),
                                         {.values = !has(given, DYNAMO_KEYS_ONLY), .r = given.r});
        *cursor = new dynamo_cursor{state};
        complete(future, Answer{});
    });
}

dynamo_future* dynamo_watch(dynamo_client* client, const char* prefix, size_t prefix_size,
                            const dynamo_options* options, dynamo_cursor** cursor) {
    const dynamo_options given = or_defaults(options);
    *cursor = nullptr;
    return start([&](const Future& future) {
        const auto state = std::make_shared<Cursor>(client->shared);
        *cursor = new dynamo_cursor{state};
        const WatchQuery query{.prefix = text_at(prefix, prefix_size),
                               .since = put_options(given).context.octets,
                               .current = has(given, DYNAMO_CURRENT)};
        in_thread(future, [state, query](dynamo_future&) -> Result<Answer> {
            auto watch = Watch::open(state->client.options(), query);
            if (!watch) return std::unexpected(watch.error());
            const std::scoped_lock lock(state->mutex);
            return Answer{.token = state->watch.emplace(std::move(*watch)).token()};
        });
    });
}

dynamo_future* dynamo_next(dynamo_cursor* cursor) {
    return start([&](const Future& future) {
        const auto& state = cursor->state;
        if (state->generation != fork_generation())
            return complete(
                future, fail(Code::bad_request,
                             "the cursor belongs to the process from which this one was forked"));
        if (const std::unique_lock lock(state->mutex, std::try_to_lock);
            lock && state->scan && state->scan->is_ready())
            return complete(future, next_of(*state->scan));
        in_thread(future, [state](dynamo_future& own) { return next_of(state, own); });
    });
}

void dynamo_cursor_close(dynamo_cursor* cursor) {
    if (cursor && cursor->state->generation == fork_generation()) delete cursor;
}

}  // extern "C"
}  // namespace dynamo::c
