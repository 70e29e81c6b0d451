// The socket of one caller: its bytes become commands, and their replies bytes.
//
//     serving ─► finishing: runs the commands that have arrived, also if the caller has left
//             ─► lingering: drops what still comes, so that no reset destroys the last replies
//
// Threads: the server's
#pragma once

#include "cli/redis/pipeline.h"

namespace dynamo::cli::redis {

class Connection final : public serve::Caller {
  public:
    Connection(serve::Accepted accepted, Gateway& gateway);

    void refuse(const std::string& why) override;
    void tick(Clock::time_point now, bool is_crowded) override;

  private:
    enum class State : std::uint8_t { serving, finishing, lingering, closed };
    /// Reads, starts and answers commands, as far as it may.
    void go_on();
    void read_commands();
    void finish_with(const std::string& error);
    void send(std::string_view bytes);
    void end_if_finished();
    void set_reading();
    void on_event(short what);
    void hang_up();
    [[nodiscard]] std::size_t unsent_bytes() const;

    serve::Accepted accepted_;
    const Settings& settings_;
    GatewayStats& stats_;
    Session session_;
    Parser parser_;
    Pipeline pipeline_;
    State state_ = State::serving;
    bool is_going_on_ = false;   ///< within go_on()
    bool has_sent_all_ = false;  ///< the caller; it may still read
    bool has_left_ = false;      ///< the caller; its commands may still be in the socket
    bool is_held_up_ = false;    ///< no command starts until the caller reads
    Clock::time_point accepted_at_ = Clock::now();
    /// The last tick at which it did not wait for the caller, or the caller had made progress.
    Clock::time_point waits_since_ = accepted_at_;
    bool has_progressed_ = false;
    std::size_t unsent_at_tick_ = 0;
};

}  // namespace dynamo::cli::redis
