// One connection of a caller, which is served one request at a time.
//
//     reading ─► answering ─► sending ─► reading
//                                └─► lingering: drops what still comes, so that no reset destroys
//                                the answer
//                    └─► abandoned: the caller has left, but its request keeps its place until it
//                    ends. So --max-connections bounds the requests too.
//
// Threads: the server's
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "cli/http/parser.h"
#include "cli/http/server.h"

namespace dynamo::cli::http {

class Connection final : public serve::Caller {
  public:
    struct Owner {
        std::function<void(Request, Connection&)> on_request;
        std::function<void()> on_last_answer;  ///< once, before on_closed
        std::function<void()> on_closed;       ///< it may be destroyed after this event
    };

    Connection(bufferevent* events, std::string peer, const Limits& limits, serve::Window& window,
               Owner owner);

    // As in Reply.
    void send(const Response& response);
    void write(const std::string& lines, std::function<void(bool)> sent);
    void on_unwanted(std::function<void()> cancel) { cancel_ = std::move(cancel); }
    void admit(const Demand& demand, Admitted admitted);

    void refuse(const std::string& why) override;
    void tick(Clock::time_point now, bool is_crowded) override;

  private:
    enum class State : std::uint8_t { reading, answering, sending, lingering, abandoned, closed };
    void read();
    void on_sent();
    void on_event(short what);
    void close();
    void end();
    void give_back(std::size_t answer_bytes);
    void cancel_stream();
    void add(std::string_view bytes);
    void add_head(const Response& response, const std::string& framing);
    void add_lines(const std::string& lines);
    void log(bool is_whole);

    std::unique_ptr<bufferevent, void (*)(bufferevent*)> events_;
    std::string peer_;
    const Limits& limits_;
    serve::Window& window_;
    Owner owner_;
    State state_ = State::reading;
    Clock::time_point deadline_;  ///< max() while the caller waits for the server
    bool has_sent_all_ = false;   ///< the caller; it may still read
    std::size_t last_answer_bytes_ = 0;
    // Of the present request.
    serve::Window::Share share_;
    RequestParser parser_;
    Clock::time_point begun_ = Clock::now();
    std::string method_;
    int status_ = 0;
    std::uint64_t body_bytes_ = 0;
    std::function<void(bool)> sent_;
    std::function<void()> cancel_;
};

}  // namespace dynamo::cli::http
