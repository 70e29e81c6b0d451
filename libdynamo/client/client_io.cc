// async::Io over the polls of a Client.
#include <algorithm>
#include <memory>
#include <utility>

#include "libdynamo/async/io.h"
#include "libdynamo/client/channel/clock.h"
#include "libdynamo/client/parts.h"

namespace dynamo {

using async::Task;

class ClientIo final : public async::Io {
  public:
    explicit ClientIo(Client& client) : client_(client), parts_(ClientAccess::parts(client)) {}
    ClientIo(const ClientIo&) = delete;
    ClientIo& operator=(const ClientIo&) = delete;
    ~ClientIo() override {
        leave_queue();
        parts_.alarms.cancel(sleep_ends_);
        parts_.alarms.cancel(deadline_);
    }

    Task<Result<Got>> get(const std::string& key, const GetOptions& options) override {
        return request(cancellable<Result<Got>>(), &Client::get_async, key, options);
    }
    Task<Result<Stored>> put(const std::string& key, const std::string& value,
                             const PutOptions& options) override {
        return request(Task<Result<Stored>>(), &Client::put_async, key, value, options);
    }
    Task<Result<Stored>> del(const std::string& key, const DelOptions& options) override {
        return request(Task<Result<Stored>>(), &Client::del_async, key, options);
    }
    Task<Result<Added>> add(const std::string& key, std::int64_t by,
                            const AddOptions& options) override {
        return request(Task<Result<Added>>(), &Client::add_async, key, by, options);
    }
    Task<Result<async::Ring>> ring(bool refresh) override {
        const auto task = cancellable<Result<async::Ring>>();
        parts_.with_ring(refresh, task);
        return task;
    }
    [[nodiscard]] const ClientOptions& options() const override { return parts_.options; }
    [[nodiscard]] Client* client() override { return &client_; }

    Task<> sleep(Moment time) override {
        const auto task = cancellable<async::Done>();
        set_alarm(sleep_ends_, time, task);
        return task;
    }

    Task<> await_change(const std::string& key, Moment time) override {
        feed_->waiter = sleep(std::exchange(feed_->has_news, false) ? Moment(0) : time);
        if (!std::exchange(feed_->is_asked, true))
            parts_.with_ring(false,
                             [&parts = parts_, feed = feed_, key](const Result<async::Ring>& ring) {
                                 feed->is_asked = ring.has_value();
                                 if (ring) ask_feed(parts, feed, **ring, key);
                             });
        return feed_->waiter;
    }

    void announce(const std::string& key) override {
        if (const auto queue = parts_.queues.find(key); queue != parts_.queues.end())
            parts_.alarms.set(steady_now(),
                              [feed = queue->second.front()->feed_] { feed->wake(); });
    }

    Task<> enter_queue(const std::string& name, Moment max_turn, Moment until) override {
        auto& queue = parts_.queues[name];
        const bool is_first = queue.empty();
        place_ = {name, queue.insert(queue.end(), this), max_turn,
                  is_first ? Task(async::Done{}) : sleep(until - moment_now())};
        if (is_first) set_alarm(turn_ends_, max_turn, [this] { leave_queue(); });
        return place_->turn;
    }

    void leave_queue() override {
        const auto place = std::exchange(place_, std::nullopt);
        if (!place) return;
        parts_.alarms.cancel(turn_ends_);
        auto& queue = parts_.queues.at(place->name);
        const bool was_first = place->at == queue.begin();
        queue.erase(place->at);
        if (queue.empty()) {
            parts_.queues.erase(place->name);
        } else if (ClientIo& next = *queue.front(); was_first) {
            next.queue_note = std::exchange(queue_note, {});
            next.set_alarm(next.turn_ends_, next.place_->max_turn, [&next] { next.leave_queue(); });
            // Not at once: the stack would grow with the queue.
            parts_.alarms.set(steady_now(), next.place_->turn);
        }
    }

    void set_deadline(Moment deadline) override {
        set_alarm(deadline_, deadline - moment_now(), [this] { cancel(); });
    }

  private:
    /// A place in the change log of one owner of a key.
    struct Feed {
        std::size_t owner = 0;
        wire::WatchReply last;
        bool is_asked = false;
        bool has_news = false;
        Task<> waiter{async::Done{}};
        void wake() {
            has_news = waiter.is_ready();
            waiter();
        }
    };
    struct Place {
        std::string name;
        std::list<ClientIo*>::iterator at;
        Moment max_turn;
        Task<> turn;
    };

    static void ask_feed(ClientAccess::Parts& parts, const std::shared_ptr<Feed>& feed,
                         const RingView& ring, const std::string& key) {
        const std::vector<unsigned>& owners = ring.owners[ring.partition_of(key)];
        const auto wait_ms = static_cast<std::uint32_t>(in_milliseconds(parts.long_poll()));
        parts.feeds.ask(
            ring.nodes[owners[feed->owner % owners.size()]].client_address,
            {feed->last.feed, feed->last.last, {}, {key}, wait_ms, true},
            [feed](const Result<wire::WatchReply>& reply) {
                feed->is_asked = false;
                feed->last = reply.value_or(wire::WatchReply{});
                feed->owner += reply ? 0 : 1;
                if (reply) feed->wake();
            },
            steady_now());
    }

    template <typename T>
    Task<T> request(Task<T> task, auto submit, const auto&... arguments) {
        // As in a callback, so that a full queue does not make the client poll.
        const SoleUser sole(parts_.user);
        (client_.*submit)(arguments..., task);
        if (is_urgent) parts_.backlog.move_to_front(parts_.last_request);
        return task;
    }

    void set_alarm(Alarms::Id& alarm, Moment time, std::function<void()> call) {
        parts_.alarms.cancel(alarm);
        if (time < std::chrono::years(1))
            alarm = parts_.alarms.set(steady_now() + std::max(time, Moment(0)), std::move(call));
    }

    Client& client_;
    ClientAccess::Parts& parts_;
    Alarms::Id sleep_ends_;
    Alarms::Id turn_ends_;
    Alarms::Id deadline_;
    std::optional<Place> place_;
    std::shared_ptr<Feed> feed_ = std::make_shared<Feed>();
};

std::unique_ptr<async::Io> async::io_of(Client& client) {
    return std::make_unique<ClientIo>(client);
}

}  // namespace dynamo
