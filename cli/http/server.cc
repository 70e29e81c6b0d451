#include "cli/http/server.h"

#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/event.h>
#include <event2/http.h>
#include <event2/keyvalq_struct.h>
#include <fmt/format.h>
#include <sys/socket.h>

#include <condition_variable>
#include <list>
#include <mutex>
#include <unordered_map>

#include "cli/common/io/interrupt.h"
#include "libdynamo/os/threads.h"
#include "libdynamo/os/wakeup.h"

namespace dynamo::cli::http {
namespace {

using Clock = std::chrono::steady_clock;

// A context of 8 KiB in base64, and a key of 1 KiB with each byte escaped, fit.
constexpr std::size_t max_header_bytes = 32U << 10;
constexpr std::size_t max_threads = 256;

template <typename T>
using Owned = std::unique_ptr<T, void (*)(T*)>;

event_base* new_base() {
    const Owned<event_config> config(event_config_new(), event_config_free);
    // Fewer system calls for each request.
    event_config_set_flag(config.get(),
                          EVENT_BASE_FLAG_EPOLL_USE_CHANGELIST | EVENT_BASE_FLAG_NOLOCK);
    return event_base_new_with_config(config.get());
}

std::string method_of(evhttp_request* request) {
    switch (evhttp_request_get_command(request)) {
        case EVHTTP_REQ_GET:
            return "GET";
        case EVHTTP_REQ_HEAD:
            return "HEAD";
        case EVHTTP_REQ_PUT:
            return "PUT";
        case EVHTTP_REQ_POST:
            return "POST";
        case EVHTTP_REQ_DELETE:
            return "DELETE";
        default:
            return "";
    }
}

void add_headers(evhttp_request* request, const Headers& headers) {
    evkeyvalq* const out = evhttp_request_get_output_headers(request);
    evhttp_add_header(out, "X-Content-Type-Options", "nosniff");
    evhttp_add_header(out, "Cache-Control", "no-store");
    for (const auto& [name, value] : headers) {
        evhttp_add_header(out, name.c_str(), value.c_str());
    }
}

}  // namespace

/// What the thread of a stream and the loop tell each other.
struct Flow {
    std::mutex mutex;
    std::condition_variable changed;
    bool is_sending = false;
    bool is_gone = false;

    void set(bool& flag, bool value) {
        const std::scoped_lock lock(mutex);
        flag = value;
        changed.notify_one();
    }
};

/// A connection is ended with shutdown(2), never freed: libevent then keeps a request that is not
/// answered yet, and frees it with the answer.
class Server {
  public:
    Server(const Limits& limits, const Handler& handler) : limits_(limits), handler_(handler) {}

    Result<void> run(const Listener& listener);

    /// Has the loop do it.
    void post(std::function<void()> job) {
        const std::scoped_lock lock(mutex_);
        if (jobs_.empty()) {
            wakeup_.wake();
        }
        jobs_.push_back(std::move(job));
    }

    void respond(evhttp_request* request, const Response& response);
    void start(evhttp_request* request, std::function<Response(Stream&)> work);
    void send_lines(evhttp_request* request, const std::string& lines, bool is_first);

  private:
    struct Connection {
        int socket = -1;
        Clock::time_point deadline;  ///< max() while the caller waits for the server
        std::shared_ptr<Flow> flow = {};
    };

    /// Returns null if it has ended.
    Connection* connection_of(evhttp_request* request) {
        const auto found = connections_.find(evhttp_request_get_connection(request));
        return found == connections_.end() ? nullptr : &found->second;
    }
    bufferevent* on_accept();
    void admit(bufferevent* events);
    void on_close(evhttp_connection* closed);
    void on_request(evhttp_request* given);
    void on_wakeup();
    void on_tick();
    void end_stream(evhttp_request* request, bool is_whole);

    Limits limits_;
    const Handler& handler_;
    Wakeup wakeup_;
    std::mutex mutex_;
    std::vector<std::function<void()>> jobs_;
    std::unordered_map<evhttp_connection*, Connection> connections_;
    std::vector<bufferevent*> accepted_;
    std::list<std::thread> threads_;
    std::size_t unanswered_ = 0;
    bool was_quiet_ = false;
    Owned<event_base> base_{new_base(), event_base_free};
    Owned<evhttp> http_{base_ ? evhttp_new(base_.get()) : nullptr, evhttp_free};
    Owned<event> woken_{nullptr, event_free};
};

Result<void> Server::run(const Listener& listener) {
    const auto no_room = fail(Code::bad_request, "cannot serve: too many open files");
    if (!http_ || wakeup_.descriptor() < 0) {
        return no_room;
    }
    evhttp* const http = http_.get();
    evhttp_set_max_headers_size(http, max_header_bytes);
    evhttp_set_max_body_size(http, static_cast<ev_ssize_t>(limits_.body_bytes));
    // So that a caller who is still sending gets to read the refusal.
    evhttp_set_flags(http, EVHTTP_SERVER_LINGERING_CLOSE);
    evhttp_set_allowed_methods(http, UINT16_MAX);
    evhttp_set_default_content_type(http, nullptr);
    evhttp_set_bevcb(
        http, [](event_base*, void* self) { return static_cast<Server*>(self)->on_accept(); },
        this);
    evhttp_set_gencb(
        http,
        [](evhttp_request* request, void* self) {
            static_cast<Server*>(self)->on_request(request);
        },
        this);
    woken_.reset(event_new(
        base_.get(), wakeup_.descriptor(), EV_READ | EV_PERSIST,
        [](int, short, void* self) { static_cast<Server*>(self)->on_wakeup(); }, this));
    const Owned<event> tick(
        event_new(
            base_.get(), -1, EV_PERSIST,
            [](int, short, void* self) { static_cast<Server*>(self)->on_tick(); }, this),
        event_free);
    const timeval interval{0, 200'000};
    if (event_add(woken_.get(), nullptr) != 0 || event_add(tick.get(), &interval) != 0 ||
        evhttp_accept_socket(http, ::dup(listener.socket.get())) != 0) {
        return no_room;
    }
    event_base_dispatch(base_.get());
    return {};
}

/// libevent 2.1 tells of a new connection only by asking for its buffers, before it exists.
bufferevent* Server::on_accept() {
    bufferevent* const events = bufferevent_socket_new(base_.get(), -1, 0);
    if (events != nullptr) {
        bufferevent_incref(events);
        accepted_.push_back(events);
        event_active(woken_.get(), 0, 0);
    }
    return events;
}

void Server::admit(bufferevent* events) {
    void* argument = nullptr;
    bufferevent_getcb(events, nullptr, nullptr, nullptr, &argument);
    auto* const connection = static_cast<evhttp_connection*>(argument);
    const int socket = bufferevent_getfd(events);
    if (connection != nullptr && connections_.size() >= limits_.connections) {
        const std::string body =
            error_response(
                {Code::busy,
                 fmt::format("dyn-http has {} connections; close some, or raise --max-connections",
                             limits_.connections)})
                .body;
        const std::string refusal = fmt::format(
            "HTTP/1.1 503 Service Unavailable\r\nContent-Type: application/json\r\nContent-Length: "
            "{}\r\nConnection: close\r\n\r\n{}",
            body.size(), body);
        // Unread bytes would turn the close into a reset.
        evbuffer_read(Owned<evbuffer>(evbuffer_new(), evbuffer_free).get(), socket, -1);
        ::send(socket, refusal.data(), refusal.size(), MSG_NOSIGNAL);
        evhttp_connection_free(connection);
    } else if (connection != nullptr) {
        connections_[connection] = {socket, Clock::now() + limits_.caller_time};
        bufferevent_setwatermark(events, EV_READ, 0, limits_.body_bytes + 2 * max_header_bytes);
        evhttp_connection_set_closecb(
            connection,
            [](evhttp_connection* closed, void* self) {
                static_cast<Server*>(self)->on_close(closed);
            },
            this);
    }
    bufferevent_decref(events);
}

void Server::on_close(evhttp_connection* closed) {
    if (const auto entry = connections_.extract(closed); entry && entry.mapped().flow) {
        entry.mapped().flow->set(entry.mapped().flow->is_gone, true);
    }
}

void Server::on_request(evhttp_request* given) {
    ++unanswered_;
    if (Connection* const connection = connection_of(given)) {
        connection->deadline = Clock::time_point::max();
    }
    Request request{.method = method_of(given)};
    for (const evkeyval* header = evhttp_request_get_input_headers(given)->tqh_first;
         header != nullptr; header = header->next.tqe_next) {
        request.headers.emplace_back(header->key, header->value);
    }
    evbuffer* const body = evhttp_request_get_input_buffer(given);
    request.body.resize(evbuffer_get_length(body));
    evbuffer_remove(body, request.body.data(), request.body.size());
    if (const auto taken = take_target(evhttp_request_get_uri(given), request); !taken) {
        return respond(given, error_response(taken.error()));
    }
    if (interrupted()) {
        return respond(given, error_response({Code::busy, "dyn-http is stopping"}));
    }
    handler_(std::move(request), Reply(*this, given));
}

void Server::on_wakeup() {
    for (bufferevent* const events : std::exchange(accepted_, {})) {
        admit(events);
    }
    std::vector<std::function<void()>> jobs;
    {
        const std::scoped_lock lock(mutex_);
        wakeup_.clear();
        jobs.swap(jobs_);
    }
    for (const auto& job : jobs) {
        job();
    }
}

void Server::on_tick() {
    const auto now = Clock::now();
    for (const auto& [handle, connection] : connections_) {
        if (now >= connection.deadline) {
            ::shutdown(connection.socket, SHUT_RDWR);
        }
        if (interrupted() && connection.flow) {
            connection.flow->set(connection.flow->is_gone, true);
        }
    }
    // The last answers get one more tick to be sent.
    const bool is_quiet = interrupted() && unanswered_ == 0;
    if (std::exchange(was_quiet_, is_quiet) && is_quiet) {
        event_base_loopbreak(base_.get());
    }
}

void Server::respond(evhttp_request* request, const Response& response) {
    --unanswered_;
    if (Connection* const connection = connection_of(request)) {
        *connection = {connection->socket, Clock::now() + limits_.caller_time};
    }
    add_headers(request, response.headers);
    // libevent would send the body after a HEAD too.
    if (evhttp_request_get_command(request) == EVHTTP_REQ_HEAD) {
        evhttp_add_header(evhttp_request_get_output_headers(request), "Content-Length",
                          std::to_string(response.body.size()).c_str());
    } else {
        evbuffer_add(evhttp_request_get_output_buffer(request), response.body.data(),
                     response.body.size());
    }
    evhttp_send_reply(request, response.status, nullptr, nullptr);
}

void Server::start(evhttp_request* request, std::function<Response(Stream&)> work) {
    if (threads_.size() >= max_threads) {
        return respond(
            request,
            error_response(
                {Code::busy,
                 fmt::format(
                     "dyn-http serves {} streams, pages and conditional requests; try again",
                     max_threads)}));
    }
    const auto flow = std::make_shared<Flow>();
    if (Connection* const connection = connection_of(request)) {
        connection->flow = flow;
    } else {
        flow->is_gone = true;
    }
    const auto place = threads_.emplace(threads_.end());
    auto thread = start_thread([this, request, flow, place, work = std::move(work)] {
        Stream stream(*this, request, flow);
        Response response = work(stream);
        const bool has_failed = response.status != 200;
        if (stream.has_begun() && has_failed) {
            stream.write(fmt::format("{{\"error\":{}}}\n",
                                     response.body.substr(0, response.body.size() - 1)));
        }
        const bool is_whole = stream.await_sent() && !has_failed;
        post([this, request, place, is_whole, has_begun = stream.has_begun(),
              response = std::move(response)] {
            place->join();
            threads_.erase(place);
            has_begun ? end_stream(request, is_whole) : respond(request, response);
        });
    });
    if (!thread) {
        threads_.erase(place);
        return respond(request, error_response(thread.error()));
    }
    *place = std::move(*thread);
}

void Server::send_lines(evhttp_request* request, const std::string& lines, bool is_first) {
    Connection* const connection = connection_of(request);
    if (connection == nullptr) {
        return;
    }
    if (is_first) {
        add_headers(request, {{"Content-Type", "application/x-ndjson"}});
        evhttp_send_reply_start(request, 200, nullptr);
        // To notice a caller that leaves while nothing is sent.
        bufferevent_enable(
            evhttp_connection_get_bufferevent(evhttp_request_get_connection(request)), EV_READ);
    }

    connection->deadline = Clock::now() + limits_.caller_time;
    const Owned<evbuffer> chunk(evbuffer_new(), evbuffer_free);
    evbuffer_add(chunk.get(), lines.data(), lines.size());
    evhttp_send_reply_chunk_with_cb(
        request, chunk.get(),
        [](evhttp_connection*, void* argument) {
            Connection& sent = *static_cast<Connection*>(argument);
            sent.deadline = Clock::time_point::max();
            sent.flow->set(sent.flow->is_sending, false);
        },
        connection);
}

void Server::end_stream(evhttp_request* request, bool is_whole) {
    --unanswered_;
    if (Connection* const connection = connection_of(request)) {
        *connection = {connection->socket, Clock::now() + limits_.caller_time};
        if (!is_whole) {
            ::shutdown(connection->socket, SHUT_RDWR);
        }
    }
    evhttp_send_reply_end(request);
}

bool Stream::await_sent() const {
    std::unique_lock lock(flow_->mutex);
    flow_->changed.wait(lock, [this] { return flow_->is_gone || !flow_->is_sending; });
    return !flow_->is_gone;
}

bool Stream::write(std::string lines) {
    if (!await_sent()) {
        return false;
    }
    flow_->set(flow_->is_sending, true);
    server_.post([&server = server_, request = request_, lines = std::move(lines),
                  is_first = !std::exchange(has_begun_, true)] {
        server.send_lines(request, lines, is_first);
    });
    return true;
}

bool Stream::is_wanted() const {
    const std::scoped_lock lock(flow_->mutex);
    return !flow_->is_gone;
}

void Reply::send(Response response) const {
    server_->post(
        [*this, response = std::move(response)] { server_->respond(request_, response); });
}

void Reply::from_thread(std::function<Response(Stream&)> work) const {
    server_->start(request_, std::move(work));
}

Result<void> serve(const Listener& listener, const Limits& limits, const Handler& handler) {
    return Server(limits, handler).run(listener);
}

}  // namespace dynamo::cli::http
