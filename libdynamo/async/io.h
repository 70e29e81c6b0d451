// What one call of many steps can wait for. libdynamo/client implements it over a client's polls.
//
// Threads: that of the client, unless a function says otherwise
// Errors:  those of requests
#pragma once

#include <any>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "dynamo/shared_client.h"
#include "dynamo/watch.h"
#include "libdynamo/async/task.h"
#include "libdynamo/os/clocks.h"

namespace dynamo::async {

using Ring = std::shared_ptr<const RingView>;

class Io {
  public:
    Io() = default;
    Io(const Io&) = delete;
    Io& operator=(const Io&) = delete;
    virtual ~Io() = default;

    virtual Task<Result<Got>> get(const std::string& key, const GetOptions& options) = 0;
    virtual Task<Result<Stored>> put(const std::string& key, const std::string& value,
                                     const PutOptions& options) = 0;
    virtual Task<Result<Stored>> del(const std::string& key, const DelOptions& options) = 0;
    virtual Task<Result<Added>> add(const std::string& key, std::int64_t by,
                                    const AddOptions& options) = 0;
    virtual Task<Result<Ring>> ring(bool refresh) = 0;
    [[nodiscard]] virtual const ClientOptions& options() const = 0;
    /// Returns null if each wait blocks the thread.
    [[nodiscard]] virtual Client* client() = 0;

    /// Whoever has the task can end it early.
    virtual Task<> sleep(Moment time) = 0;
    /// Also ends when the key may have changed.
    virtual Task<> await_change(const std::string& /*key*/, Moment time) { return sleep(time); }
    /// Ends that wait for the first call in the key's queue.
    virtual void announce(const std::string& /*key*/) {}
    /// Waits for the earlier calls of this client in the queue of that name, at most `until`. Later
    /// ones wait until this one leaves, or has been first for `max_turn`.
    virtual Task<> enter_queue(const std::string& /*name*/, Moment /*max_turn*/, Moment /*until*/) {
        return Task(Done{});
    }
    virtual void leave_queue() {}
    /// Cancels the call at that time.
    virtual void set_deadline(Moment /*deadline*/) {}

    /// Ends the present wait, unless it is for a write. Later ones are as usual, to clean up.
    void cancel() {
        if (!std::exchange(is_cancelled_, true) && interrupt_) std::exchange(interrupt_, nullptr)();
    }
    [[nodiscard]] bool is_cancelled() const { return is_cancelled_; }
    template <typename T>
    Task<T> cancellable() {
        const Task<T> task;
        interrupt_ = [task] {
            if constexpr (std::is_same_v<T, Done>)
                task();
            else
                task(fail(Code::cancelled, "the call was cancelled"));
        };
        return task;
    }

    bool is_urgent = false;  ///< its requests pass the client's queue
    std::any queue_note;     ///< the first call of a queue leaves it to the next one

  private:
    bool is_cancelled_ = false;
    std::function<void()> interrupt_;
};

/// The client must outlive it. Its tasks go on while the client polls.
[[nodiscard]] std::unique_ptr<Io> io_of(Client& client);

template <typename T>
T wait_for(Io& io, const Task<T>& task) {
    while (!task.is_ready()) io.client()->poll(std::chrono::hours(1));
    return task.take();
}

// The rest is thread-safe.

using Cancel = std::function<void()>;
/// Runs the call in the client's thread, and keeps both until it ends.
[[nodiscard]] Result<Cancel> spawn(const SharedClient& client, std::function<Task<>(Io&)> call);
/// Returns false if the client has no thread.
bool post(const SharedClient& client, std::function<void()> job);
/// Returns bad_request in the client's own thread.
[[nodiscard]] Result<void> may_block(const SharedClient& client);
/// `start` submits one request. The calling thread may then serve it for a short time.
void run_here(const SharedClient& client, const std::function<void()>& start);
/// Runs a job that blocks for listings, in one of a few threads of the process.
[[nodiscard]] Result<void> run_listing(std::function<void()> job);

/// A Watch over the connections of a shared client. Its functions are for calls of spawn().
class Changes {
  public:
    [[nodiscard]] static std::shared_ptr<Changes> of(const SharedClient& client, WatchQuery query);
    Changes() = default;
    Changes(const Changes&) = delete;
    Changes& operator=(const Changes&) = delete;
    virtual ~Changes() = default;

    virtual Task<Result<void>> begin(Io& io) = 0;
    /// Returns none at `until`. A call that is cancelled loses no change.
    virtual Task<Result<std::optional<Change>>> next(Io& io, Moment until) = 0;
    [[nodiscard]] virtual std::string token() const = 0;
};

}  // namespace dynamo::async
