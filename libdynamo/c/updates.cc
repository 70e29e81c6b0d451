// Updates of the C interface. The client's thread does all but compute the new value.
#include <algorithm>
#include <atomic>
#include <memory>
#include <optional>
#include <utility>

#include "libdynamo/c/calls.h"
#include "libdynamo/recipes/update.h"

namespace dynamo::c {
namespace {

class UpdateRun : public std::enable_shared_from_this<UpdateRun> {
  public:
    /// Without a function, each question completes a future.
    UpdateRun(const SharedClient& client, Future future, dynamo_update_function* function,
              void* user)
        : client_(client), function_(function), user_(user), future_(std::move(future)) {}

    void start(const std::string& key, const dynamo_options& given) {
        const Future future = future_;
        auto spawned =
            async::spawn(client_, std::bind_front(&UpdateRun::run, shared_from_this(), key, given));
        if (!spawned) return complete(future, std::unexpected(spawned.error()));
        cancel_ = std::move(*spawned);
        future->on_cancel(cancel_);
    }

  private:
    async::Task<> run(std::string key, dynamo_options given, async::Io& io) {
        UpdateOptions options{
            .resolve = std::bind_front(&UpdateRun::resolve, this), .r = given.r, .w = given.w};
        if (given.ttl_ms != 0 || has(given, DYNAMO_PERSIST)) options.ttl = ttl_of(given);
        recipes::Update update(io, std::bind_front(&UpdateRun::ask, this, std::ref(io)), options);
        const auto updated = co_await update.run(key, time_of(given.timeout_ms));
        if (updated) {
            Answer& answer = *outcome_.emplace();
            answer.values.emplace_back().value = updated->value;
            answer.context = updated->context.octets;
        } else {
            outcome_ = std::unexpected(updated.error());
        }
        finish();
        co_return {};
    }

    /// A future that is ready tells the program that its function does not run.
    void finish() {
        is_over_ = outcome_.has_value();
        if (future_ && outcome_ && !is_calling_)
            complete(std::exchange(future_, nullptr), *outcome_);
    }

    /// The program gets the siblings themselves. Returns a value that differs when they do.
    Result<std::string> resolve(const Values& values) {
        siblings_.clear();
        for (const Version* version : values) siblings_.push_back(*version);
        std::ranges::sort(siblings_, {}, &Version::value);
        stand_in_.clear();
        for (const Version& version : siblings_)
            stand_in_ += std::to_string(version.value.size()) + ":" + version.value;
        return stand_in_;
    }

    async::Task<Result<std::string>> ask(async::Io& io, const std::optional<std::string>& old) {
        wanted_ = io.cancellable<Result<std::string>>();
        Answer question;
        if (!siblings_.empty() && old == stand_in_)
            question.values = siblings_;
        else if (old)
            question.values.push_back({*old});
        if (io.is_cancelled()) {
            wanted_(fail(Code::cancelled, "the update was cancelled"));
        } else if (function_ != nullptr) {
            auto call = std::bind_front(&UpdateRun::call_function, shared_from_this(), future_,
                                        question.values);
            if (const auto offered = offer_job(future_, std::move(call)); !offered)
                wanted_(std::unexpected(offered.error()));
        } else {
            complete(std::exchange(future_, nullptr), std::move(question),
                     std::bind_front(&UpdateRun::go_on, shared_from_this()));
        }
        return wanted_;
    }

    // These two run in other threads.
    void call_function(const Future& future, const std::vector<Version>& versions) {
        std::vector<dynamo_bytes> values;
        values.reserve(versions.size());
        for (const Version& version : versions)
            values.push_back({version.value.c_str(), version.value.size()});
        const std::scoped_lock lock(future->calls);
        dynamo_bytes result{"", 0};
        is_calling_ = true;
        try {
            if (future->is_freed || is_over_ ||
                function_(user_, values.data(), values.size(), &result) != 0)
                return go_on(nullptr, fail(Code::cancelled, "the function has ended the update"));
        } catch (const std::exception& error) {
            return go_on(nullptr, fail(Code::internal, error.what()));
        }
        go_on(nullptr, text_at(result.data, result.size));
    }

    void go_on(const Future& next, Result<std::string> value) {
        is_calling_ = false;
        if (next) next->on_cancel(cancel_);
        async::post(client_, [self = shared_from_this(), next, value = std::move(value)] {
            if (next) self->future_ = next;
            async::Task(self->wanted_)(value);
            self->finish();
        });
    }

    SharedClient client_;
    dynamo_update_function* function_;
    void* user_;
    async::Cancel cancel_;
    std::atomic<bool> is_over_ = false;
    std::atomic<bool> is_calling_ = false;
    // Only for the client's thread.
    Future future_;
    async::Task<Result<std::string>> wanted_;
    std::optional<Result<Answer>> outcome_;
    std::vector<Version> siblings_;
    std::string stand_in_;
};

}  // namespace

extern "C" {

dynamo_future* dynamo_update(dynamo_client* client, const char* key, size_t key_size,
                             dynamo_update_function* function, void* user,
                             const dynamo_options* options) {
    return start_with(options, [&](const Future& future, const dynamo_options& given) {
        std::make_shared<UpdateRun>(client->shared, future, function, user)
            ->start(text_at(key, key_size), given);
    });
}

dynamo_future* dynamo_update_begin(dynamo_client* client, const char* key, size_t key_size,
                                   const dynamo_options* options) {
    return dynamo_update(client, key, key_size, nullptr, nullptr, options);
}

dynamo_future* dynamo_update_with(dynamo_future* step, const char* value, size_t value_size) {
    return start([&](const Future& future) {
        const auto go_on = dynamo_wants_value(step) != 0 ? take_continuation(*step) : nullptr;
        if (!go_on) return complete(future, fail(Code::bad_request, "this future wants no value"));
        go_on(future, text_at(value, value_size));
    });
}

}  // extern "C"
}  // namespace dynamo::c
