#include "cli/redis/connection.h"

#include <event2/buffer.h>
#include <event2/bufferevent.h>
#include <event2/event.h>
#include <sys/socket.h>

#include "cli/common/io/interrupt.h"
#include "libdynamo/base/check.h"

namespace dynamo::cli::redis {
namespace {

/// Some clients send a whole pipeline before they read. So much may wait for them.
constexpr std::size_t max_unsent_bytes = 8U << 20;
constexpr std::size_t max_unread_bytes = 64U << 10;
constexpr auto linger_time = std::chrono::milliseconds(500);

/// A web page can make a browser post commands to this port, behind the head of its request.
bool is_http(const Words& words) {
    const std::string name = lower(words.front());
    return name == "post" || name == "host:" ||
           (words.size() == 3 && words[1].starts_with('/') && words[2].starts_with("HTTP/1.") &&
            name != "set");
}

}  // namespace

Connection::Connection(serve::Accepted accepted, Gateway& gateway)
    : accepted_(std::move(accepted)),
      settings_(gateway.settings()),
      stats_(gateway.monitor().stats()),
      session_(gateway, accepted_.id),
      pipeline_(gateway, accepted_.id, [this] { go_on(); }) {
    ++stats_.connections;
    ++stats_.open_connections;
    const auto on_ready = [](bufferevent*, void* self) { static_cast<Connection*>(self)->go_on(); };
    bufferevent_setcb(
        accepted_.events.get(), on_ready, on_ready,
        [](bufferevent*, short what, void* self) {
            static_cast<Connection*>(self)->on_event(what);
        },
        this);
    bufferevent_enable(accepted_.events.get(), EV_READ);
}

std::size_t Connection::unsent_bytes() const {
    if (has_left_) return 0;
    return evbuffer_get_length(bufferevent_get_output(accepted_.events.get()));
}

void Connection::send(std::string_view bytes) {
    if (has_left_) return;
    stats_.output_bytes += bytes.size();
    bufferevent* const events = accepted_.events.get();
    // To write at once spares two changes of the poll set. A pipeline collects its replies.
    if (unsent_bytes() == 0 && pipeline_.is_empty()) {
        const ssize_t sent = ::send(bufferevent_getfd(events), bytes.data(), bytes.size(), 0);
        if (sent > 0) bytes.remove_prefix(static_cast<std::size_t>(sent));
    }
    if (!bytes.empty()) bufferevent_write(events, bytes.data(), bytes.size());
}

void Connection::refuse(const std::string& why) {
    ++stats_.rejected_connections;
    finish_with("ERR max number of clients reached: " + why);
    go_on();
}

void Connection::finish_with(const std::string& error) {
    pipeline_.add({.plan = Reply::error(error)}, session_.protocol());
    state_ = State::finishing;
}

void Connection::read_commands() {
    evbuffer* const input = bufferevent_get_input(accepted_.events.get());
    while (state_ == State::serving && !pipeline_.is_full()) {
        const std::size_t size = evbuffer_get_length(input);
        std::string_view bytes(reinterpret_cast<const char*>(evbuffer_pullup(input, -1)), size);
        auto words = parser_.feed(bytes, session_.limits());
        evbuffer_drain(input, size - bytes.size());
        stats_.input_bytes += size - bytes.size();
        if (!words) return finish_with("ERR " + words.error().message);
        std::optional<Words>& command = *words;
        if (!command) {
            if (has_sent_all_ || (interrupted() && !parser_.has_begun())) state_ = State::finishing;
            return;
        }
        if (is_http(*command)) {
            state_ = State::finishing;
            return;
        }
        Call call = session_.prepare(std::move(*command), !pipeline_.is_empty());
        pipeline_.add(std::move(call), session_.protocol());
        if (session_.has_quit()) state_ = State::finishing;
    }
}

void Connection::go_on() {
    // A command may end while it is started. The loop below takes its reply.
    if (state_ == State::closed || std::exchange(is_going_on_, true)) return;
    while (true) {
        if (is_held_up_) pipeline_.restart_timeouts();
        is_held_up_ = unsent_bytes() >= max_unsent_bytes;
        if (!is_held_up_) {
            read_commands();
            pipeline_.start();
        }
        const std::string replies = pipeline_.take_replies();
        if (replies.empty()) break;
        has_progressed_ = true;
        send(replies);
    }
    is_going_on_ = false;
    end_if_finished();
    set_reading();
}

void Connection::end_if_finished() {
    bufferevent* const events = accepted_.events.get();
    if (state_ == State::finishing && pipeline_.is_empty() && unsent_bytes() == 0) {
        state_ = State::lingering;
        waits_since_ = Clock::now();
        --stats_.open_connections;
        accepted_.on_last_answer();
        ::shutdown(bufferevent_getfd(events), SHUT_WR);
    }
    if (state_ == State::lingering && has_sent_all_) {
        DYN_CHECK(!pipeline_.is_running());
        state_ = State::closed;
        bufferevent_disable(events, EV_READ | EV_WRITE);
        accepted_.on_closed();
    }
}

void Connection::set_reading() {
    bufferevent* const events = accepted_.events.get();
    evbuffer* const input = bufferevent_get_input(events);
    if (state_ != State::serving) evbuffer_drain(input, evbuffer_get_length(input));
    // After the signal it takes only the rest of a command that has begun.
    const bool has_enough = interrupted() && state_ == State::serving && !parser_.has_begun();
    const bool wants_more =
        !has_sent_all_ && !has_enough && evbuffer_get_length(input) < max_unread_bytes;
    const bool is_reading = (bufferevent_get_enabled(events) & EV_READ) != 0;
    if (wants_more && !is_reading) bufferevent_enable(events, EV_READ);
    if (!wants_more && is_reading) bufferevent_disable(events, EV_READ);
}

void Connection::on_event(short what) {
    if ((what & BEV_EVENT_READING) != 0) has_sent_all_ = true;
    if (what != (BEV_EVENT_EOF | BEV_EVENT_READING)) has_left_ = true;
    go_on();
}

/// A caller that is merely idle may stay: pools keep their connections.
void Connection::tick(Clock::time_point now, bool is_crowded) {
    if (interrupted()) go_on();
    const bool waits = state_ == State::lingering ||
                       (!pipeline_.is_running() && (parser_.has_begun() || unsent_bytes() > 0));
    if (unsent_bytes() < unsent_at_tick_) has_progressed_ = true;
    unsent_at_tick_ = unsent_bytes();
    if (std::exchange(has_progressed_, false) || !waits) waits_since_ = now;
    const bool is_late = now - waits_since_ >= settings_.caller_time ||
                         (!session_.is_admitted() && now - accepted_at_ >= settings_.caller_time);
    if (is_late ||
        (state_ == State::lingering && (is_crowded || now - waits_since_ >= linger_time)))
        hang_up();
}

void Connection::hang_up() {
    has_sent_all_ = true;
    has_left_ = true;
    bufferevent_disable(accepted_.events.get(), EV_WRITE);
    go_on();
}

}  // namespace dynamo::cli::redis
