// Calls of many steps in the thread of a SharedClient (async/io.h).
#include <algorithm>
#include <memory>
#include <utility>

#include "libdynamo/async/io.h"
#include "libdynamo/client/channel/clock.h"
#include "libdynamo/client/watcher.h"
#include "libdynamo/os/thread_pool.h"

namespace dynamo::async {
namespace {

struct Spawned {
    SharedClient client;
    std::function<Task<>(Io&)> call;
    std::unique_ptr<Io> io = {};  ///< only the client's thread touches it
};

class SharedWatch final : public Changes {
  public:
    SharedWatch(const SharedClient& client, WatchQuery query)
        : client_(client), query_(std::move(query)) {}

    Task<Result<void>> begin(Io& io) override {
        const auto made = Watcher::make(*io.client(), query_, std::bind_front(list, client_));
        if (!made) co_return std::unexpected(made.error());
        const auto ring = co_await io.ring(true);
        if (!ring) co_return std::unexpected(ring.error());
        Watcher& watcher = **made;
        watcher.begin();
        while (!watcher.begun() && !io.is_cancelled()) co_await step(io, watcher, Moment::max());
        Result<void> begun = watcher.begun().value_or(cancelled());
        if (begun) watcher_ = *made;
        co_return begun;
    }

    Task<Result<std::optional<Change>>> next(Io& io, Moment until) override {
        if (!watcher_)
            co_return fail(Code::bad_request, "the watch has not begun; wait for its future");
        co_await io.enter_queue(queue_, Moment::max(), Moment::max());
        Result<std::optional<Change>> change;
        while (true) {
            change = io.is_cancelled() ? cancelled() : watcher_->take();
            if (!change || *change || moment_now() >= until) break;
            co_await step(io, *watcher_, until);
        }
        io.leave_queue();
        co_return change;
    }

    [[nodiscard]] std::string token() const override { return watcher_->token(); }

  private:
    static std::unexpected<Error> cancelled() {
        return fail(Code::cancelled, "the wait for a change was cancelled");
    }

    static Task<> step(Io& io, Watcher& watcher, Moment until) {
        const auto due = std::min<Duration>(watcher.step() - steady_now(), std::chrono::hours(1));
        const Task<> task =
            io.sleep(std::min(std::chrono::ceil<Moment>(due), until - moment_now()));
        watcher.on_answer = task;
        return task;
    }

    static void list(SharedClient client, const KeyQuery& query,
                     const std::function<void(const Result<KeyPage>&)>& done) {
        const auto started = run_listing([client, query, done]() mutable {
            post(client, [done, page = client.keys(query)] { done(page); });
        });
        if (!started) done(std::unexpected(started.error()));
    }

    SharedClient client_;
    WatchQuery query_;
    std::string queue_ = "watch " + std::to_string(entropy_bits());
    std::shared_ptr<Watcher> watcher_;
};

}  // namespace

bool post(const SharedClient& client, std::function<void()> job) {
    return ClientAccess::post(client, [job = std::move(job)](Client&) { job(); }).has_value();
}

void run_here(const SharedClient& client, const std::function<void()>& start) {
    ClientAccess::run_here(client, start);
}

Result<void> may_block(const SharedClient& client) { return ClientAccess::may_block(client); }

Result<Cancel> spawn(const SharedClient& client, std::function<Task<>(Io&)> call) {
    const auto spawned = std::make_shared<Spawned>(Spawned{client, std::move(call)});
    const auto posted = ClientAccess::post(client, [spawned](Client& inner) {
        spawned->io = io_of(inner);
        const Task<> task = spawned->call(*spawned->io);
        task.then([spawned, task, &inner] {
            task.take();
            // What has woken the call may still be on the stack.
            ClientAccess::parts(inner).alarms.set(steady_now(), [spawned] {
                spawned->io.reset();
                spawned->call = nullptr;
            });
        });
    });
    if (!posted) return std::unexpected(posted.error());
    return [weak = std::weak_ptr(spawned)] {
        if (const auto running = weak.lock())
            post(running->client, [running] {
                if (running->io) running->io->cancel();
            });
    };
}

Result<void> run_listing(std::function<void()> job) {
    return per_process([] { return ThreadPool(4); }).run(std::move(job));
}

std::shared_ptr<Changes> Changes::of(const SharedClient& client, WatchQuery query) {
    return std::make_shared<SharedWatch>(client, std::move(query));
}

}  // namespace dynamo::async
