#include "cli/common/serve/server.h"

#include <event2/bufferevent.h>
#include <event2/event.h>
#include <event2/listener.h>
#include <fmt/format.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include <array>
#include <csignal>
#include <utility>

#include "cli/common/io/interrupt.h"

namespace dynamo::cli::serve {
namespace {

constexpr std::size_t max_lingering = 256;
constexpr auto tick_interval = std::chrono::milliseconds(200);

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

/// A caller whose host has died sends no FIN, and would keep its place for ever.
void probe_when_idle(int socket) {
    constexpr int on = 1;
    constexpr int idle_s = 60;
    constexpr int interval_s = 10;
    constexpr int probes = 6;
    ::setsockopt(socket, IPPROTO_TCP, TCP_KEEPIDLE, &idle_s, sizeof idle_s);
    ::setsockopt(socket, IPPROTO_TCP, TCP_KEEPINTVL, &interval_s, sizeof interval_s);
    ::setsockopt(socket, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof probes);
    ::setsockopt(socket, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
}

}  // namespace

void Mailbox::post(std::uint64_t connection, Job job) {
    const std::scoped_lock lock(mutex_);
    if (jobs_.empty()) wakeup_.wake();
    jobs_.emplace_back(connection, std::move(job));
}

Server::Server(std::string program, unsigned max_connections)
    : program_(std::move(program)),
      max_connections_(max_connections),
      base_(new_base(), event_base_free),
      listener_(nullptr, evconnlistener_free) {
    if (rlimit files{}; ::getrlimit(RLIMIT_NOFILE, &files) == 0) {
        files.rlim_cur = files.rlim_max;
        ::setrlimit(RLIMIT_NOFILE, &files);
    }
    std::signal(SIGPIPE, SIG_IGN);
    catch_interrupt(Interrupt::is_its_end);
}

void Server::wait_for(int descriptor, short what, std::chrono::microseconds time,
                      std::function<void()> job) {
    Waiting& waiting =
        waiting_.emplace(++last_id_, Waiting{std::move(job), {nullptr, event_free}}).first->second;
    // A copy, because the job may erase itself.
    const auto call = [](int, short, void* self) {
        std::function(static_cast<Waiting*>(self)->job)();
    };
    waiting.own.reset(base_ ? event_new(base_.get(), descriptor, what, call, &waiting) : nullptr);
    const timeval limit{time / std::chrono::seconds(1), (time % std::chrono::seconds(1)).count()};
    lacks_room_ = lacks_room_ || !waiting.own ||
                  event_add(waiting.own.get(), (what & EV_READ) != 0 ? nullptr : &limit) != 0;
}

void Server::watch(int descriptor, std::function<void()> ready) {
    wait_for(descriptor, EV_READ | EV_PERSIST, {}, std::move(ready));
}

void Server::after(std::chrono::microseconds time, std::function<void()> job) {
    wait_for(-1, 0, time, [this, id = last_id_ + 1, job = std::move(job)] {
        waiting_.erase(id);
        job();
    });
}

Result<void> Server::run(const Listener& listener, Welcome welcome) {
    welcome_ = std::move(welcome);
    const auto no_room = fail(Code::bad_request, "cannot serve: too many open files");
    if (!base_ || mailbox_->wakeup_.descriptor() < 0) return no_room;
    listener_.reset(evconnlistener_new(
        base_.get(),
        [](evconnlistener*, int socket, sockaddr* address, int size, void* self) {
            static_cast<Server*>(self)->on_accept(socket, peer_text(address, size));
        },
        this, LEV_OPT_CLOSE_ON_EXEC, 0, listener.socket.get()));
    watch(mailbox_->wakeup_.descriptor(), [this] { on_wakeup(); });
    wait_for(-1, EV_PERSIST, tick_interval, [this] { on_tick(); });
    if (!listener_ || lacks_room_) return no_room;
    // Without a descriptor for the caller it would spin; the next tick tries again.
    evconnlistener_set_error_cb(listener_.get(),
                                [](evconnlistener* own, void*) { evconnlistener_disable(own); });
    event_base_dispatch(base_.get());
    listener_.reset();
    waiting_.clear();
    if (!listener.file.empty()) ::unlink(listener.file.c_str());
    return {};
}

void Server::on_accept(int socket, std::string peer) {
    Owned<bufferevent> events(bufferevent_socket_new(base_.get(), socket, BEV_OPT_CLOSE_ON_FREE),
                              bufferevent_free);
    if (!events) {
        ::close(socket);
        return;
    }
    const int on = 1;
    ::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    probe_when_idle(socket);
    const std::uint64_t id = ++last_id_;
    const std::size_t places = served_ < max_connections_ ? 1 : 0;
    served_ += places;
    auto& caller = callers_[id] =
        welcome_({std::move(events), std::move(peer), id, [this, places] { served_ -= places; },
                  [this, id] { mailbox_->post(id, [this, id](Caller*) { callers_.erase(id); }); }});
    if (places == 0)
        caller->refuse(fmt::format("{} has {} connections; close some, or raise --max-connections",
                                   program_, max_connections_));
    if (callers_.size() - served_ >= max_lingering) evconnlistener_disable(listener_.get());
}

void Server::on_wakeup() {
    std::unique_lock lock(mailbox_->mutex_);
    mailbox_->wakeup_.clear();
    const auto jobs = std::exchange(mailbox_->jobs_, {});
    lock.unlock();
    for (const auto& [id, job] : jobs) {
        const auto found = callers_.find(id);
        job(found == callers_.end() ? nullptr : found->second.get());
    }
}

void Server::on_tick() {
    const auto now = Caller::Clock::now();
    window_.refuse_overdue(now);
    const bool is_crowded = callers_.size() - served_ >= max_lingering;
    for (const auto& [id, caller] : callers_) caller->tick(now, is_crowded);
    if (!interrupted()) {
        evconnlistener_enable(listener_.get());
        return;
    }
    evconnlistener_disable(listener_.get());
    ::shutdown(evconnlistener_get_fd(listener_.get()), SHUT_RDWR);
    if (callers_.empty()) event_base_loopbreak(base_.get());
}

}  // namespace dynamo::cli::serve
