// The state of one caller, and the commands about it: its password, protocol, name, database and
// transaction.
//
// Threads: the server's
#pragma once

#include "cli/redis/gateway.h"

namespace dynamo::cli::redis {

/// Clients choose their commands by it.
inline constexpr const char* redis_version = "7.0.0";

/// What is left to do for a command. It no longer depends on the state of its session.
struct Call {
    std::string_view name = {};  ///< of its Signature; empty if there is none
    Plan plan = Reply();
    /// Takes the place of the plan, for a command about all keys.
    std::function<void(SteadyClock::time_point deadline, const Gateway::Done& done)> job = {};
    std::size_t bytes = 0;  ///< that it holds, about
};

class Session {
  public:
    Session(Gateway& gateway, std::uint64_t id)
        : gateway_(gateway),
          id_(id),
          is_admitted_(!gateway.settings().password),
          database_(Database(gateway.settings().prefix, 0)) {}

    /// Takes the commands in their order. Those about the session take effect at once.
    /// `is_pipelined`: the command has arrived before the reply to the last one was sent.
    [[nodiscard]] Call prepare(Words words, bool is_pipelined);

    [[nodiscard]] int protocol() const { return protocol_; }
    [[nodiscard]] bool is_admitted() const { return is_admitted_; }
    [[nodiscard]] bool has_quit() const { return has_quit_; }
    /// Small until it has sent the password.
    [[nodiscard]] RequestLimits limits() const;

  private:
    struct Command {
        enum class Kind : std::uint8_t { usual, script, before_password, transaction, listing };
        Signature signature;
        Kind kind = Kind::usual;
        Plan (*plan)(Session&, Words&) = nullptr;
    };
    struct Transaction {
        std::vector<Words> commands = {};
        std::size_t bytes = 0;
        bool has_failed = false;
        bool is_pipelined = false;
    };
    [[nodiscard]] static std::span<const Command> commands();
    [[nodiscard]] static const Command* find(std::string_view name);
    [[nodiscard]] static const Signature* signature_of(std::string_view name);
    /// Returns why the command may not even be queued.
    [[nodiscard]] std::optional<Reply> refusal(const Words& words, const Signature* signature,
                                               Command::Kind kind) const;
    /// Returns the plan with the cluster's names of its keys, or why it is refused.
    [[nodiscard]] std::expected<Plan, Reply> plan_of(Words& words);
    [[nodiscard]] Reply enqueue(Transaction& transaction, Words words, std::size_t bytes) const;

    [[nodiscard]] Reply multi();
    [[nodiscard]] Reply watch();
    [[nodiscard]] Reply unwatch();
    [[nodiscard]] Reply discard();
    [[nodiscard]] Plan exec();
    [[nodiscard]] Reply auth(const Words& words);
    [[nodiscard]] Reply check_password(const std::string& user, const std::string& password);
    [[nodiscard]] Reply hello(const Words& words);
    [[nodiscard]] Reply client(const Words& words);
    [[nodiscard]] Reply set_name(const std::string& name);
    [[nodiscard]] Reply select(const Words& words);
    [[nodiscard]] Reply info(const Words& words) const;
    [[nodiscard]] static bool asks_for_key_counts(const Words& words);
    [[nodiscard]] static Reply describe(const Words& words);

    Gateway& gateway_;
    std::uint64_t id_;
    bool is_admitted_;
    std::optional<Database> database_;  ///< none after a SELECT that was refused
    bool is_watching_ = false;          ///< the next EXEC fails, because it would run unguarded
    bool has_quit_ = false;
    int protocol_ = 2;
    std::optional<std::string> name_;
    std::optional<Transaction> transaction_;
};

}  // namespace dynamo::cli::redis
