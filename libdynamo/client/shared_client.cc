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
///
/// While its client has nothing to do, the thread rests. A caller that would wait for it anyway may
/// borrow the client then, which saves two switches between threads.
class SharedClient::Worker {
  public:
    using Job = std::function<void(Client&)>;
    using Jobs = std::vector<std::pair<RequestId, Job>>;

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
            worker->wake();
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

    /// `job` submits exactly one request, which gets the number that is returned.
    RequestId submit(std::size_t bytes, Job job) {
        std::unique_lock lock(mutex_);
        const bool is_borrower = borrower_ == std::this_thread::get_id();
        // Only the thread that has the client makes room, so it would wait for itself.
        if (!is_this_thread() && !is_borrower)
            has_room_.wait(lock, [this] { return bytes_ <= max_inbox_bytes; });
        bytes_ += bytes + request_bytes;
        if (inbox_.empty() && !is_borrower) wake();
        inbox_.emplace_back(++last_request_, std::move(job));
        return last_request_;
    }

    void post(Job job) {
        const std::scoped_lock lock(mutex_);
        if (inbox_.empty()) wake();
        inbox_.emplace_back(0, std::move(job));
    }

    /// `start` submits one request. If the client has nothing else to do, the caller's thread polls
    /// it, until the request has ended, another one comes, or a short time is over.
    void run_here(const std::function<void()>& start) {
        const Loan loan(*this);
        start();
        if (!loan.is_granted) return;
        Jobs jobs;
        {
            const std::scoped_lock lock(mutex_);
            // The callbacks of other callers belong into the client's thread.
            if (inbox_.size() != 1) return;
            take_jobs(jobs);
        }
        run_jobs(jobs);
        const Instant until = steady_now() + longest_loan;
        for (Instant now = steady_now();
             now < until && client_.parts()->in_flight() > 0 && !has_jobs(); now = steady_now())
            client_.parts()->poll(until - now);
    }

    /// Runs a listing in the caller's thread, so that it holds up no request.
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
    static constexpr RequestId first_step_id = RequestId{1} << 63;

    /// Python runs its signal handlers only between two calls.
    static constexpr Duration longest_loan = std::chrono::milliseconds(50);
    /// The session closes connections that have ended or are unused only in a poll.
    static constexpr auto longest_rest = std::chrono::seconds(1);

    /// Gives the client to this thread while it exists, if the client's thread rests.
    class Loan {
      public:
        explicit Loan(Worker& worker) : worker_(worker) {
            const std::scoped_lock lock(worker_.mutex_);
            is_granted = worker_.rests_ && !worker_.borrower_ && !worker_.has_work();
            if (is_granted) worker_.borrower_ = std::this_thread::get_id();
        }
        ~Loan() {
            if (!is_granted) return;
            const std::scoped_lock lock(worker_.mutex_);
            worker_.borrower_.reset();
            if (worker_.has_work()) worker_.to_work_.notify_one();
        }
        Loan(const Loan&) = delete;
        Loan& operator=(const Loan&) = delete;

        bool is_granted = false;

      private:
        Worker& worker_;
    };

    /// Only for the thread that has the client.
    [[nodiscard]] bool is_idle() {
        const Client::Parts& parts = *client_.parts();
        return parts.session.is_idle() && parts.in_flight() == 0 && !parts.feeds.has_unsent() &&
               parts.alarms.first() == Instant::max();
    }
    [[nodiscard]] bool has_jobs() {
        const std::scoped_lock lock(mutex_);
        return !inbox_.empty();
    }

    // These three require `mutex_`.
    [[nodiscard]] bool has_work() { return ends_ || !inbox_.empty() || !is_idle(); }
    void wake() {
        if (rests_ && !borrower_) return to_work_.notify_one();
        if (!std::exchange(is_woken_, true)) wakeup_.wake();
    }
    void take_jobs(Jobs& jobs) {
        if (std::exchange(is_woken_, false)) wakeup_.clear();
        jobs.swap(inbox_);
        if (std::exchange(bytes_, 0) > max_inbox_bytes) has_room_.notify_all();
    }

    /// Rests while there is nothing to do. Returns false when the last handle has ended.
    bool await_jobs(Jobs& jobs) {
        std::unique_lock lock(mutex_);
        rests_ = true;
        do {
            to_work_.wait_for(lock, longest_rest, [this] { return !borrower_ && has_work(); });
        } while (borrower_);
        rests_ = false;
        take_jobs(jobs);
        return !ends_;
    }

    void run_jobs(Jobs& jobs) {
        // As in a callback, so that a full queue does not make the client poll.
        const SoleUser sole(client_.parts()->user);
        RequestId& taken = client_.parts()->requests_taken;
        for (const auto& [id, job] : jobs) {
            // Nobody cancels the steps of longer calls by number, so theirs may repeat.
            if (id != 0) taken = id - 1;
            job(client_);
            taken = first_step_id;
        }
        jobs.clear();
    }

    void work() {
        thread_id_ = std::this_thread::get_id();
        Client::Parts& parts = *client_.parts();
        Jobs jobs;
        parts.requests_taken = first_step_id;
        for (;;) {
            const bool goes_on = await_jobs(jobs);
            run_jobs(jobs);
            if (!goes_on) break;
            client_.poll(is_idle() ? std::chrono::hours(0) : std::chrono::hours(1));
            if (!parts.backlog.is_full()) continue;
            parts.channel.wake_on(-1);
            while (parts.backlog.is_full()) client_.poll(std::chrono::hours(1));
            parts.channel.wake_on(wakeup_.descriptor());
        }
        parts.cancel(1, std::numeric_limits<RequestId>::max());
        // Not until the long polls of watches that have ended return.
        while (parts.window.count() > 0 || !parts.ready.empty())
            client_.poll(std::chrono::hours(1));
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
    Jobs inbox_;
    std::size_t bytes_ = 0;
    RequestId last_request_ = 0;
    std::condition_variable to_work_;
    std::optional<std::thread::id> borrower_;
    bool rests_ = false;
    bool is_woken_ = false;  ///< `wakeup_` can be read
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

    /// The same for a single request.
    template <typename T, typename Start>
    Result<T> call(const Start& start) {
        return wait_for<T>([&](auto done) { worker().run_here([&] { start(std::move(done)); }); });
    }

    template <typename T>
    std::vector<Result<T>> wait_for_each(const auto& items, const auto& start) {
        if (worker().is_this_thread()) return std::vector<Result<T>>(items.size(), blocks_itself());
        Awaited<T> awaited(items.size());
        for (std::size_t at = 0; at < items.size(); ++at) start(items[at], awaited.receiver(at));
        return awaited.wait();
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

void SharedClient::cancel(RequestId request) {
    handle_->worker().post([request](Client& client) { client.cancel(request); });
}

Result<Got> SharedClient::get(std::string_view key, const GetOptions& options) {
    return handle_->call<Got>(
        [&](auto done) { get_async(std::string(key), options, std::move(done)); });
}

Result<Stored> SharedClient::put(std::string_view key, std::string_view value,
                                 const PutOptions& options) {
    return handle_->call<Stored>([&](auto done) {
        put_async(std::string(key), std::string(value), options, std::move(done));
    });
}

Result<Stored> SharedClient::del(std::string_view key, const DelOptions& options) {
    return handle_->call<Stored>(
        [&](auto done) { del_async(std::string(key), options, std::move(done)); });
}

Result<Added> SharedClient::add(std::string_view key, std::int64_t by, const AddOptions& options) {
    return handle_->call<Added>(
        [&](auto done) { add_async(std::string(key), by, options, std::move(done)); });
}

Result<Added> SharedClient::set_counter(std::string_view key, std::int64_t total,
                                        const AddOptions& options) {
    return handle_->call<Added>(
        [&](auto done) { set_counter_async(std::string(key), total, options, std::move(done)); });
}

std::vector<Result<Got>> SharedClient::get_all(const std::vector<std::string>& keys,
                                               const GetOptions& options) {
    return handle_->wait_for_each<Got>(
        keys, [&](const std::string& key, auto done) { get_async(key, options, std::move(done)); });
}

std::vector<Result<Stored>> SharedClient::put_all(const KeyValues& pairs,
                                                  const PutOptions& options) {
    return handle_->wait_for_each<Stored>(pairs, [&](const auto& pair, auto done) {
        put_async(pair.first, pair.second, options, std::move(done));
    });
}

std::vector<Result<Stored>> SharedClient::del_all(const std::vector<std::string>& keys,
                                                  const DelOptions& options) {
    return handle_->wait_for_each<Stored>(
        keys, [&](const std::string& key, auto done) { del_async(key, options, std::move(done)); });
}

RequestId SharedClient::touch_async(std::string key, std::chrono::milliseconds ttl,
                                    const TouchOptions& options,
                                    std::function<void(Result<bool>)> done) {
    const std::size_t bytes = key.size();
    return handle_->submit(
        bytes, options, std::move(done),
        [key = std::move(key), ttl](Client& client, const auto& given, auto finish) mutable {
            client.touch_async(std::move(key), ttl, given, std::move(finish));
        });
}

Result<bool> SharedClient::touch(std::string_view key, std::chrono::milliseconds ttl,
                                 const TouchOptions& options) {
    return handle_->call<bool>(
        [&](auto done) { touch_async(std::string(key), ttl, options, std::move(done)); });
}

Result<KeyPage> SharedClient::keys(const KeyQuery& query) {
    return handle_->worker().with_lister([&](Client& client) { return client.keys(query); });
}

Result<std::shared_ptr<const RingView>> SharedClient::cached_ring(bool refresh) {
    return handle_->wait_for<std::shared_ptr<const RingView>>([&](const auto& done) {
        const auto posted = ClientAccess::post(
            *this, [=](Client& client) { client.parts()->with_ring(refresh, done); });
        if (!posted) done(std::unexpected(posted.error()));
    });
}

Result<void> ClientAccess::post(const SharedClient& client, std::function<void(Client&)> job) {
    SharedClient::Worker& worker = client.handle_->worker();
    if (worker.failure()) return std::unexpected(*worker.failure());
    worker.post(std::move(job));
    return {};
}

void ClientAccess::run_here(const SharedClient& client, const std::function<void()>& start) {
    client.handle_->worker().run_here(start);
}

Result<void> ClientAccess::may_block(const SharedClient& client) {
    return client.handle_->worker().is_this_thread() ? blocks_itself() : Result<void>();
}

}  // namespace dynamo
