// Properties of a message for code that handles all messages alike. Each message states them in its
// own struct, as `static constexpr Traits traits{...}`; what it leaves out has the default.
//
// Threads: thread-safe
#pragma once

#include <cstdint>
#include <variant>

namespace dynamo::wire {

struct Traits {
    /// A daemon that is no member answers it, and members accept it from such a daemon.
    bool for_any_node = false;
    enum class Changes : std::uint8_t { nothing, records, ring };
    Changes changes = Changes::nothing;
    bool repeatable = true;     ///< sending it twice has the effect of sending it once
    bool leaves_early = false;  ///< contains no promise, so it waits for no sync
    bool by_admins = false;     ///< refused to clients whose key has only the role `client`
    /// A request without a key whose reply names none either, so that clients which are limited to
    /// some keys may send it.
    bool names_no_keys = false;
    /// Contains records as the present step has them: void if its commit fails.
    bool shows_records = false;
    /// Of a peer: it shows that messages arrive in both directions.
    bool is_answer = false;
};

/// Returns whether only administrators may send it.
[[nodiscard]] constexpr bool needs_admin(const Traits& traits) {
    return traits.by_admins || traits.changes == Traits::Changes::ring;
}

template <typename... Messages>
[[nodiscard]] constexpr Traits traits_of(const std::variant<Messages...>& message) {
    return std::visit(
        []<typename Message>(const Message&) {
            if constexpr (requires { Message::traits; })
                return Message::traits;
            else
                return Traits{};
        },
        message);
}

}  // namespace dynamo::wire
