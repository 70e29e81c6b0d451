#include "cli/http/server.h"

#include <event2/bufferevent.h>
#include <event2/event.h>
#include <event2/listener.h>
#include <fmt/format.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <array>
#include <mutex>
#include <unordered_map>

#include "cli/common/io/interrupt.h"
#include "cli/http/connection.h"
#include "libdynamo/os/wakeup.h"

namespace dynamo::cli::http {

/// Brings answers to the server's thread. It outlives the server, for those that come late.
struct Mailbox {
    /// Gets null if the connection has ended.
    using Job = std::function<void(Connection*)>;
    Wakeup wakeup;
    std::mutex mutex;
    std::vector<std::pair<std::uint64_t, Job>> jobs;
    Connection* handled = nullptr;  ///< while the handler runs

    void post(std::uint64_t connection, Job job) {
        const std::scoped_lock lock(mutex);
        if (jobs.empty()) {
            wakeup.wake();
        }
        jobs.emplace_back(connection, std::move(job));
    }
};

namespace {

constexpr std::size_t max_lingering = 256;

template <typename T>
using Owned = std::unique_ptr<T, void (*)(T*)>;

event_base* new_base() {
    const Owned<event_config> config(event_config_new(), event_config_free);
    // Fewer system calls for each request.
    event_config_set_flag(config.get(),
                          EVENT_BASE_FLAG_EPOLL_USE_CHANGELIST | EVENT_BASE_FLAG_NOLOCK);
    return event_base_new_with_config(config.get());
}

std::string peer_text(const sockaddr* address, int size) {
    std::array<char, NI_MAXHOST> host{};
    return address->sa_family != AF_UNIX &&
                   ::getnameinfo(address, static_cast<socklen_t>(size), host.data(), host.size(),
                                 nullptr, 0, NI_NUMERICHOST) == 0
               ? host.data()
               : "-";
}

class Server {
  public:
    Server(const Limits& limits, const Handler& handler) : limits_(limits), handler_(handler) {}
    Result<void> run(const Listener& listener);

  private:
    void on_accept(int socket, const std::string& peer);
    void on_wakeup();
    void on_tick();

    const Limits& limits_;
    const Handler& handler_;
    std::shared_ptr<Mailbox> mailbox_ = std::make_shared<Mailbox>();
    Owned<event_base> base_{new_base(), event_base_free};
    Owned<evconnlistener> listener_{nullptr, evconnlistener_free};
    std::unordered_map<std::uint64_t, Connection> connections_;
    std::uint64_t last_id_ = 0;
    std::size_t served_ = 0;  ///< connections that are neither refused nor lingering
};

Result<void> Server::run(const Listener& listener) {
    const auto no_room = fail(Code::bad_request, "cannot serve: too many open files");
    if (!base_ || mailbox_->wakeup.descriptor() < 0) {
        return no_room;
    }
    listener_.reset(evconnlistener_new(
        base_.get(),
        [](evconnlistener*, int socket, sockaddr* address, int size, void* self) {
            static_cast<Server*>(self)->on_accept(socket, peer_text(address, size));
        },
        this, LEV_OPT_CLOSE_ON_EXEC, 0, listener.socket.get()));
    const Owned<event> woken(
        event_new(
            base_.get(), mailbox_->wakeup.descriptor(), EV_READ | EV_PERSIST,
            [](int, short, void* self) { static_cast<Server*>(self)->on_wakeup(); }, this),
        event_free);
    const Owned<event> tick(
        event_new(
            base_.get(), -1, EV_PERSIST,
            [](int, short, void* self) { static_cast<Server*>(self)->on_tick(); }, this),
        event_free);
    const timeval interval{0, 200'000};
    if (!listener_ || event_add(woken.get(), nullptr) != 0 ||
        event_add(tick.get(), &interval) != 0) {
        return no_room;
    }
    // Without a descriptor for the caller it would spin; the next tick tries again.
    evconnlistener_set_error_cb(listener_.get(),
                                [](evconnlistener* own, void*) { evconnlistener_disable(own); });
    event_base_dispatch(base_.get());
    return {};
}

void Server::on_accept(int socket, const std::string& peer) {
    bufferevent* const events = bufferevent_socket_new(base_.get(), socket, BEV_OPT_CLOSE_ON_FREE);
    if (events == nullptr) {
        ::close(socket);
        return;
    }
    const int on = 1;
    ::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    const std::uint64_t id = ++last_id_;
    const std::size_t places = served_ < limits_.connections ? 1 : 0;
    served_ += places;
    const Connection::Owner owner{
        [this, id](Request request) {
            mailbox_->handled = &connections_.at(id);
            handler_(std::move(request), Reply(mailbox_, id));
        },
        [this, places] { served_ -= places; },
        [this, id] { mailbox_->post(id, [this, id](Connection*) { connections_.erase(id); }); }};
    Connection& connection =
        connections_.try_emplace(id, events, peer, limits_, owner).first->second;
    if (places == 0) {
        connection.send(error_response(
            {Code::busy,
             fmt::format("dyn-http has {} connections; close some, or raise --max-connections",
                         limits_.connections)}));
    }
    if (connections_.size() - served_ >= max_lingering) {
        evconnlistener_disable(listener_.get());
    }
}

void Server::on_wakeup() {
    std::unique_lock lock(mailbox_->mutex);
    mailbox_->wakeup.clear();
    const auto jobs = std::exchange(mailbox_->jobs, {});
    lock.unlock();
    for (const auto& [id, job] : jobs) {
        const auto found = connections_.find(id);
        job(found == connections_.end() ? nullptr : &found->second);
    }
}

void Server::on_tick() {
    const auto now = Connection::Clock::now();
    const bool is_crowded = connections_.size() - served_ >= max_lingering;
    for (auto& [id, connection] : connections_) {
        connection.tick(now, is_crowded);
    }
    if (!interrupted()) {
        evconnlistener_enable(listener_.get());
        return;
    }
    evconnlistener_disable(listener_.get());
    ::shutdown(evconnlistener_get_fd(listener_.get()), SHUT_RDWR);
    if (connections_.empty()) {
        event_base_loopbreak(base_.get());
    }
}

}  // namespace

void Reply::send(Response response) const {
    mailbox_->post(connection_, [response = std::move(response)](Connection* connection) {
        if (connection != nullptr) {
            connection->send(response);
        }
    });
}

void Reply::write(std::string lines, std::function<void(bool)> sent) const {
    mailbox_->post(connection_,
                   [lines = std::move(lines), sent = std::move(sent)](Connection* connection) {
                       connection != nullptr ? connection->write(lines, sent) : sent(false);
                   });
}

void Reply::on_unwanted(std::function<void()> cancel) const {
    mailbox_->handled->on_unwanted(std::move(cancel));
}

Result<void> serve(const Listener& listener, const Limits& limits, const Handler& handler) {
    return Server(limits, handler).run(listener);
}

}  // namespace dynamo::cli::http
