// A variant of messages that is copied, moved and destroyed by code that is compiled once.
//
// With dozens of alternatives, these functions take a compiler longer than most source files do.
// one_of.cc has them for each list of messages.
//
// Threads: value type
#pragma once

#include <concepts>
#include <cstddef>
#include <type_traits>
#include <utility>
#include <variant>

namespace dynamo::wire {

template <typename... Messages>
struct OneOf : std::variant<Messages...> {
    using Variant = std::variant<Messages...>;

    OneOf();
    template <typename Message>
        requires(std::same_as<std::remove_cvref_t<Message>, Messages> || ...)
    // NOLINTNEXTLINE(*-explicit-*): converts as a variant does
    OneOf(Message&& message)
        : Variant(std::in_place_type<std::remove_cvref_t<Message>>,
                  std::forward<Message>(message)) {}
    template <std::size_t index>
    explicit OneOf(std::in_place_index_t<index> place) : Variant(place) {}
    OneOf(const OneOf& other);
    OneOf(OneOf&& other) noexcept;
    OneOf& operator=(const OneOf& other);
    OneOf& operator=(OneOf&& other) noexcept;
    ~OneOf();
};

}  // namespace dynamo::wire

template <typename... Messages>
struct std::variant_size<dynamo::wire::OneOf<Messages...>>
    : std::variant_size<std::variant<Messages...>> {};
template <std::size_t index, typename... Messages>
struct std::variant_alternative<index, dynamo::wire::OneOf<Messages...>>
    : std::variant_alternative<index, std::variant<Messages...>> {};
