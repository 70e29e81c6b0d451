#include "dynamo/shared_client.h"

#include <atomic>
#include <condition_variable>
#include <limits>
#include <mutex>

#include "libdynamo/client/channel/clock.h"
#include "libdynamo/client/parts.h"
#include "libdynamo/os/wakeup.h"

namespace dynamo {
namespace {

/// The answers for which one thread waits.
template <typename T>
class Awaited {
  public:
    explicit Awaited(std::size_t count) : answers_(count), left_(count) {}

    [[nodiscard]] std::function<void(Result<T>)> receiver(std::size_t at) {
        return [this, at](Result<T> answer) {
            const std::scoped_lock lock(mutex_);
            answers_[at] = std::move(answer);
            // Under the lock, because the waiting thread destroys this object.
            if (--left_ == 0) complete_.notify_one();
        };
    }
    [[nodiscard]] std::vector<Result<T>> wait() {
        std::unique_lock lock(mutex_);
        complete_.wait(lock, [this] { return left_ == 0; });
        return std::move(answers_);
    }

  private:
    std::mutex mutex_;
    std::condition_variable complete_;
    std::vector<Result<T>> answers_;
    std::size_t left_;
};

std::unexpected<Error> blocks_itself() {
    return fail(Code::bad_request,
                "a callback of a SharedClient cannot wait for it; submit an asynchronous request");
}

}  // namespace

/// The thread and the clients of one process.
class SharedClient::Worker {
  public:
    using Job = std::function<void(Client&)>;

    /// `options` have been checked.
    explicit Worker(const ClientOptions& options)
        : client_(*Client::open(options)), lister_(*Client::open(options)) {
        client_.parts()->channel.wake_on(wakeup_.descriptor());
        auto started =
            wakeup_.descriptor() < 0 ? no_descriptor() : start_thread([this] { work(); });
        if (started)
            thread_ = std::move(*started);
        else
            failure_ = started.error();
    }

    /// Cancels what is in flight, and destroys the worker.
    static void end(Worker* worker) {
        {
            const std::scoped_lock lock(worker->mutex_);
            worker->ends_ = true;
            worker->wakeup_.wake();
        }
        if (worker->is_this_thread()) {
            worker->destroys_itself_ = true;
            return worker->thread_.detach();
        }
        if (worker->thread_.joinable()) worker->thread_.join();
        delete worker;
    }

    [[nodiscard]] const std::optional<Error>& failure() const { return failure_; }
    [[nodiscard]] bool is_of_this_process() const { return generation_ == fork_generation(); }
    [[nodiscard]] bool is_this_thread() const { return thread_id_ == std::this_thread::get_id(); }

    /// `job` submits exactly one request, so the client numbers them as this function does.
    RequestId submit(std::size_t bytes, Job job) {
        std::unique_lock lock(mutex_);
        if (!is_this_thread()) has_room_.wait(lock, [this] { return bytes_ <= max_inbox_bytes; });
        bytes_ += bytes + request_bytes;
        if (inbox_.empty()) wakeup_.wake();
        inbox_.push_back(std::move(job));
        return ++last_request_;
    }

    void cancel(RequestId request) {
        const std::scoped_lock lock(mutex_);
        wakeup_.wake();
        inbox_.emplace_back([request](Client& client) { client.cancel(request); });
    }

    /// Runs a call of many steps in the caller's thread, so that it holds up no request.
    template <typename Call>
    auto with_lister(const Call& call) -> decltype(call(std::declval<Client&>())) {
        if (is_this_thread()) return blocks_itself();
        const std::scoped_lock lock(lister_mutex_);
        return call(lister_);
    }

  private:
    // The client's own queue is behind it.
    static constexpr std::size_t max_inbox_bytes = 4U << 20;
    static constexpr std::size_t request_bytes = 512;

    /// Returns false when the last handle has ended, and no job came.
    bool run_jobs(std::vector<Job>& jobs) {
        bool ends = false;
        {
            const std::scoped_lock lock(mutex_);
            if (!inbox_.empty() || ends_) wakeup_.clear();
            jobs.swap(inbox_);
            ends = ends_;
            if (std::exchange(bytes_, 0) > max_inbox_bytes) has_room_.notify_all();
        }
        // As in a callback, so that a full queue does not make the client poll.
        const SoleUser sole(client_.parts()->user);
        for (const Job& job : jobs) job(client_);
        jobs.clear();
        return !ends;
    }

    void work() {
        thread_id_ = std::this_thread::get_id();
        Client::Parts& parts = *client_.parts();
        std::vector<Job> jobs;
        while (run_jobs(jobs)) {
            client_.poll(std::chrono::hours(1));
            if (!parts.backlog.is_full()) continue;
            parts.channel.wake_on(-1);
            while (parts.backlog.is_full()) client_.poll(std::chrono::hours(1));
            parts.channel.wake_on(wakeup_.descriptor());
        }
        parts.cancel(1, std::numeric_limits<RequestId>::max());
        client_.run();
        if (destroys_itself_) delete this;
    }

    unsigned generation_ = fork_generation();
    Wakeup wakeup_;
    Client client_;
    std::mutex lister_mutex_;
    Client lister_;
    std::optional<Error> failure_;
    std::atomic<std::thread::id> thread_id_;
    bool destroys_itself_ = false;

    std::mutex mutex_;
    std::condition_variable has_room_;
    std::vector<Job> inbox_;
    std::size_t bytes_ = 0;
    RequestId last_request_ = 0;
    bool ends_ = false;
    std::thread thread_;
};

/// What all copies of a SharedClient have in common.
class SharedClient::Handle {
  public:
    explicit Handle(ClientOptions given)
        : options(std::move(given)), worker_(new Worker(options)) {}
    ~Handle() {
        if (Worker* const own = worker_; own->is_of_this_process()) Worker::end(own);
    }
    Handle(const Handle&) = delete;
    Handle& operator=(const Handle&) = delete;

    /// A parent's worker is never touched: the fork may have caught it in any state.
    Worker& worker() {
        Worker* present = worker_;
        if (present->is_of_this_process()) return *present;
        auto* const made = new Worker(options);
        if (worker_.compare_exchange_strong(present, made)) return *made;
        Worker::end(made);
        return *present;
    }

    /// `send` makes the asynchronous call of a Client with these options and this callback.
    template <typename Options, typename T, typename Send>
    RequestId submit(std::size_t bytes, Options its_options, std::function<void(Result<T>)> done,
                     Send send) {
        Worker& own = worker();
        if (own.failure()) {
            done(std::unexpected(*own.failure()));
            return 0;
        }
        const Instant since = its_options.timeout.count() > 0 ? steady_now() : Instant();
        return own.submit(bytes, [since, given = std::move(its_options), done = std::move(done),
                                  send = std::move(send)](Client& client) mutable {
            if (given.timeout.count() > 0)
                given.timeout = std::max(
                    given.timeout -
                        std::chrono::floor<std::chrono::milliseconds>(steady_now() - since),
                    std::chrono::milliseconds(1));
            send(client, given, std::move(done));
        });
    }

    /// `start` submits a request with the callback that it is given.
    template <typename T, typename Start>
    Result<T> wait_for(const Start& start) {
        if (worker().is_this_thread()) return blocks_itself();
        Awaited<T> awaited(1);
        start(awaited.receiver(0));
        return std::move(awaited.wait().front());
    }

    const ClientOptions options;

  private:
    std::atomic<Worker*> worker_;
};

Result<SharedClient> SharedClient::open(ClientOptions options) {
    const auto checked_client = Client::open(std::move(options));
    if (!checked_client) return std::unexpected(checked_client.error());
    auto handle = std::make_shared<Handle>(checked_client->options());
    if (const auto& failure = handle->worker().failure()) return std::unexpected(*failure);
    return SharedClient(std::move(handle));
}

SharedClient::~SharedClient() = default;

const ClientOptions& SharedClient::options() const { return handle_->options; }

RequestId SharedClient::get_async(std::string key, const GetOptions& options,
                                  std::function<void(Result<Got>)> done) {
    const std::size_t bytes = key.size();
    return handle_->submit(
        bytes, options, std::move(done),
        [key = std::move(key)](Client& client, const auto& given, auto finish) mutable {
            client.get_async(std::move(key), given, std::move(finish));
        });
}

RequestId SharedClient::put_async(std::string key, std::string value, const PutOptions& options,
                                  std::function<void(Result<Stored>)> done) {
    const std::size_t bytes = key.size() + value.size() + options.context.octets.size();
    return handle_->submit(bytes, options, std::move(done),
                           [key = std::move(key), value = std::move(value)](
                               Client& client, const auto& given, auto finish) mutable {
                               client.put_async(std::move(key), std::move(value), given,
                                                std::move(finish));
                           });
}

RequestId SharedClient::del_async(std::string key, const DelOptions& options,
                                  std::function<void(Result<Stored>)> done) {
    const std::size_t bytes = key.size() + options.context.octets.size();
    return handle_->submit(
        bytes, options, std::move(done),
        [key = std::move(key)](Client& client, const auto& given, auto finish) mutable {
            client.del_async(std::move(key), given, std::move(finish));
        });
}

RequestId SharedClient::add_async(std::string key, std::int64_t by, const AddOptions& options,
                                  std::function<void(Result<Added>)> done) {
    const std::size_t bytes = key.size();
    return handle_->submit(
        bytes, options, std::move(done),
        [key = std::move(key), by](Client& client, const auto& given, auto finish) mutable {
            client.add_async(std::move(key), by, given, std::move(finish));
        });
}

RequestId SharedClient::set_counter_async(std::string key, std::int64_t total,
                                          const AddOptions& options,
                                          std::function<void(Result<Added>)> done) {
    const std::size_t bytes = key.size();
    return handle_->submit(
        bytes, options, std::move(done),
        [key = std::move(key), total](Client& client, const auto& given, auto finish) mutable {
            client.set_counter_async(std::move(key), total, given, std::move(finish));
        });
}

void SharedClient::cancel(RequestId request) { handle_->worker().cancel(request); }

Result<Got> SharedClient::get(std::string_view key, const GetOptions& options) {
    return handle_->wait_for<Got>(
        [&](auto done) { get_async(std::string(key), options, std::move(done)); });
}

Result<Stored> SharedClient::put(std::string_view key, std::string_view value,
                                 const PutOptions& options) {
    return handle_->wait_for<Stored>([&](auto done) {
        put_async(std::string(key), std::string(value), options, std::move(done));
    });
}

Result<Stored> SharedClient::del(std::string_view key, const DelOptions& options) {
    return handle_->wait_for<Stored>(
        [&](auto done) { del_async(std::string(key), options, std::move(done)); });
}

Result<Added> SharedClient::add(std::string_view key, std::int64_t by, const AddOptions& options) {
    return handle_->wait_for<Added>(
        [&](auto done) { add_async(std::string(key), by, options, std::move(done)); });
}

Result<Added> SharedClient::set_counter(std::string_view key, std::int64_t total,
                                        const AddOptions& options) {
    return handle_->wait_for<Added>(
        [&](auto done) { set_counter_async(std::string(key), total, options, std::move(done)); });
}

std::vector<Result<Got>> SharedClient::get_all(const std::vector<std::string>& keys,
                                               const GetOptions& options) {
    if (handle_->worker().is_this_thread())
        return std::vector<Result<Got>>(keys.size(), blocks_itself());
    Awaited<Got> awaited(keys.size());
    for (std::size_t at = 0; at < keys.size(); ++at)
        get_async(keys[at], options, awaited.receiver(at));
    return awaited.wait();
}

Result<KeyPage> SharedClient::keys(const KeyQuery& query) {
    return handle_->worker().with_lister([&](Client& client) { return client.keys(query); });
}

Result<std::shared_ptr<const RingView>> SharedClient::cached_ring(bool refresh) {
    return handle_->worker().with_lister(
        [&](Client& client) { return client.cached_ring(refresh); });
}

}  // namespace dynamo
