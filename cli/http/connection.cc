#include "cli/http/connection.h"

#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/event.h>
#include <fmt/format.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <utility>

#include "cli/common/io/interrupt.h"
#include "cli/common/io/output.h"
#include "libdynamo/base/overload.h"

namespace dynamo::cli::http {

Connection::Connection(bufferevent* events, std::string peer, const Limits& limits,
                       serve::Window& window, Owner owner)
    : events_(events, bufferevent_free),
      peer_(std::move(peer)),
      limits_(limits),
      window_(window),
      owner_(std::move(owner)),
      deadline_(Clock::now() + limits.caller_time),
      parser_(limits.body_bytes) {
    bufferevent_setcb(
        events, [](bufferevent*, void* self) { static_cast<Connection*>(self)->read(); },
        [](bufferevent*, void* self) { static_cast<Connection*>(self)->on_sent(); },
        [](bufferevent*, short what, void* self) {
            static_cast<Connection*>(self)->on_event(what);
        },
        this);
    bufferevent_enable(events, EV_READ);
}

void Connection::refuse(const std::string& why) { send(error_response(overloaded(why))); }

void Connection::admit(const Demand& demand, Admitted admitted) {
    // The size of an answer is unknown until it has come. The last one is the best guess.
    const std::size_t bytes = demand.bytes + last_answer_bytes_;
    if (bytes <= serve::Window::exempt_bytes) {
        return admitted(demand.timeout);
    }
    const auto began = Clock::now();
    if (const auto share = window_.try_take(bytes, demand.timeout)) {
        share_ = *share;
        return admitted(demand.timeout);
    }
    // A longer queue would add no throughput, and would only delay the refusals.
    if (demand.may_be_refused && window_.expected_wait(began) > demand.timeout / 4) {
        return admitted(std::unexpected(window_.refusal()));
    }
    const auto deadline = demand.may_be_refused ? began + demand.timeout : Clock::time_point::max();
    window_.wait(bytes, demand.timeout, deadline,
                 [this, demand, deadline,
                  admitted = std::move(admitted)](Result<serve::Window::Share> share) {
                     if (!share) {
                         return admitted(std::unexpected(share.error()));
                     }
                     share_ = *share;
                     const auto left =
                         std::chrono::floor<std::chrono::milliseconds>(deadline - Clock::now());
                     admitted(std::clamp(left, std::chrono::milliseconds(1), demand.timeout));
                 });
}

void Connection::give_back(std::size_t answer_bytes) {
    last_answer_bytes_ = answer_bytes;
    window_.give_back(std::exchange(share_, {}));
}

void Connection::read() {
    evbuffer* const input = bufferevent_get_input(events_.get());
    while (state_ == State::reading && evbuffer_get_length(input) > 0) {
        const std::size_t size = evbuffer_get_length(input);
        const auto* const bytes = reinterpret_cast<const char*>(evbuffer_pullup(input, -1));
        const bool was_idle = !parser_.has_begun;
        evbuffer_drain(input, parser_.feed({bytes, size}));
        if (was_idle && parser_.has_begun) {
            begun_ = Clock::now();
            deadline_ = begun_ + limits_.caller_time;
        }
        method_ = parser_.request.method;
        if (parser_.refusal) {
            send(error_response(parser_.refusal->error, parser_.refusal->status));
        } else if (parser_.is_complete) {
            state_ = State::answering;
            deadline_ = Clock::time_point::max();
            const auto taken = take_target(parser_.target, parser_.request);
            taken ? owner_.on_request(std::move(parser_.request), *this)
                  : send(error_response(taken.error()));
        } else if (std::exchange(parser_.wants_continue, false)) {
            add("HTTP/1.1 100 Continue\r\n\r\n");
        }
    }
    constexpr std::size_t max_unread_bytes = 64U << 10;
    if (state_ == State::lingering) {
        evbuffer_drain(input, evbuffer_get_length(input));
    }
    // A watermark would make libevent call this again and again while the buffer is full.
    const bool wants_more = !has_sent_all_ && evbuffer_get_length(input) < max_unread_bytes;
    if (wants_more != ((bufferevent_get_enabled(events_.get()) & EV_READ) != 0)) {
        (wants_more ? bufferevent_enable : bufferevent_disable)(events_.get(), EV_READ);
    }
    if (has_sent_all_ && (state_ == State::reading || state_ == State::lingering || cancel_)) {
        close();
    }
}

void Connection::on_event(short what) {
    has_sent_all_ = true;
    what == (BEV_EVENT_EOF | BEV_EVENT_READING) ? read() : close();
}

void Connection::on_sent() {
    if (state_ == State::answering) {
        deadline_ = Clock::time_point::max();
        if (sent_) {
            std::exchange(sent_, nullptr)(!interrupted());
        }
    }
    if (state_ != State::sending) {
        return;
    }
    log(true);
    state_ = parser_.keeps_alive ? State::reading : State::lingering;
    deadline_ = Clock::now() + limits_.caller_time;
    if (state_ == State::lingering) {
        owner_.on_last_answer();
        ::shutdown(bufferevent_getfd(events_.get()), SHUT_WR);
    }
    parser_ = RequestParser(limits_.body_bytes);
    status_ = 0;
    body_bytes_ = 0;
    read();
}

void Connection::tick(Clock::time_point now, bool is_crowded) {
    const bool is_mid_request = state_ == State::reading && parser_.has_begun;
    if (interrupted()) {
        cancel_stream();
        if (state_ == State::lingering || (state_ == State::reading && !is_mid_request)) {
            deadline_ = std::min(deadline_, now + std::chrono::milliseconds(100));
        }
    }
    if (now >= deadline_ && is_mid_request) {
        send(error_response(
            {Code::timed_out, "the request took longer than --caller-timeout to arrive"}, 408));
    } else if (now >= deadline_ || (is_crowded && state_ == State::lingering)) {
        close();
    }
}

void Connection::cancel_stream() {
    if (cancel_) {
        std::exchange(cancel_, nullptr)();
    }
}

void Connection::close() {
    if (state_ == State::abandoned || state_ == State::closed) {
        return;
    }
    if (state_ == State::answering || state_ == State::sending) {
        log(false);
    }
    bufferevent_disable(events_.get(), EV_READ | EV_WRITE);
    cancel_stream();
    if (sent_) {
        std::exchange(sent_, nullptr)(false);
    }
    if (state_ == State::answering) {
        state_ = State::abandoned;
    } else {
        end();
    }
}

void Connection::end() {
    if (std::exchange(state_, State::closed) != State::lingering) {
        owner_.on_last_answer();
    }
    owner_.on_closed();
}

void Connection::add(std::string_view bytes) {
    bufferevent_write(events_.get(), bytes.data(), bytes.size());
    deadline_ = Clock::now() + limits_.caller_time;
}

void Connection::add_head(const Response& response, const std::string& framing) {
    status_ = response.status;
    parser_.keeps_alive = parser_.keeps_alive && !interrupted();
    std::array<char, 32> date{};
    evutil_date_rfc1123(date.data(), date.size(), nullptr);
    std::string head = fmt::format(
        "HTTP/1.1 {} {}\r\nDate: {}\r\nX-Content-Type-Options: nosniff\r\nCache-Control: "
        "no-store\r\nConnection: {}\r\n{}",
        status_, http_status_str(static_cast<http_status>(status_)), date.data(),
        parser_.keeps_alive ? "keep-alive" : "close", framing);
    for (const auto& [name, value] : response.headers) {
        head += fmt::format("{}: {}\r\n", name, value);
    }
    add(head + "\r\n");
}

void Connection::add_lines(const std::string& lines) {
    add(parser_.knows_chunks ? fmt::format("{:x}\r\n{}\r\n", lines.size(), lines) : lines);
    body_bytes_ += lines.size();
}

void Connection::write(const std::string& lines, std::function<void(bool)> sent) {
    give_back(lines.size());
    if (state_ == State::abandoned || lines.empty()) {
        return sent(state_ != State::abandoned && !interrupted());
    }
    if (status_ == 0) {
        // In HTTP/1.0 only the end of the connection ends a stream. nginx would buffer it.
        parser_.keeps_alive = parser_.keeps_alive && parser_.knows_chunks;
        add_head({200, {{"Content-Type", "application/x-ndjson"}, {"X-Accel-Buffering", "no"}}},
                 parser_.knows_chunks ? "Transfer-Encoding: chunked\r\n" : "");
    }
    sent_ = std::move(sent);
    add_lines(lines);
}

void Connection::send(const Response& response) {
    give_back(response.body.size());
    if (state_ == State::abandoned) {
        return end();
    }
    state_ = State::sending;
    cancel_ = nullptr;
    if (status_ == 0) {
        add_head(response, response.status == 204
                               ? ""
                               : fmt::format("Content-Length: {}\r\n", response.body.size()));
        body_bytes_ = method_ == "HEAD" ? 0 : response.body.size();
        add(std::string_view(response.body).substr(0, body_bytes_));
    } else if (response.status != 200) {
        status_ = response.status;
        parser_.keeps_alive = false;
        add_lines(
            fmt::format("{{\"error\":{}}}\n", response.body.substr(0, response.body.size() - 1)));
    } else {
        add_lines("");
    }
    if (evbuffer_get_length(bufferevent_get_output(events_.get())) == 0) {
        on_sent();
    }
}

void Connection::log(bool is_whole) {
    if (limits_.logs_requests) {
        const std::chrono::duration<double, std::milli> took = Clock::now() - begun_;
        write_error(
            fmt::format("{} {} {} {} {} {} {:.1f}ms{}\n", time_text(wall_now_ms()), peer_,
                        method_.empty() ? "-" : method_,
                        parser_.target.empty() ? "-" : printable(parser_.target.substr(0, 4096)),
                        status_, body_bytes_, took.count(), is_whole ? "" : " cut"));
    }
}

}  // namespace dynamo::cli::http
