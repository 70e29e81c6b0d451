// What the loop has to know of any message: its kind, about how long it is, and its key.
//
// Threads: thread-safe
#pragma once

#include <cstddef>
#include <variant>
#include <vector>

#include "libdynamo/base/bytes.h"
#include "libdynamo/wire/frames.h"

namespace dynamo {

// Estimates how many bytes a message will take, precisely enough to limit frames.
inline std::size_t weight_of(const Bytes& bytes) { return bytes.size() + 8; }
template <typename T>
    requires(!wire::Fielded<T>)
std::size_t weight_of(const T&) {
    return 8;
}
template <wire::Fielded T>
std::size_t weight_of(const T& message);
template <typename T>
std::size_t weight_of(const std::vector<T>& list) {
    std::size_t octets = 8;
    for (const auto& element : list) octets += weight_of(element);
    return octets;
}
template <wire::Fielded T>
std::size_t weight_of(const T& message) {
    return T::fields([&](const auto&... fields) {
        return (std::size_t{8} + ... + weight_of(message.*(fields.member)));
    });
}
template <typename... Alternatives>
std::size_t weight_of(const wire::OneOf<Alternatives...>& message) {
    return std::visit([](const auto& alternative) { return weight_of(alternative); }, message);
}

template <typename... Kinds, typename Message>
bool is_any_of(const Message& message) {
    return (std::holds_alternative<Kinds>(message) || ...);
}

/// Returns the key that a message is about; empty if there is none.
template <typename T>
BytesView key_in(const T& message) {
    if constexpr (requires { BytesView(message.key); }) return message.key;
    return {};
}
BytesView key_in(const wire::Request& request);
template <typename... Messages>
BytesView key_in(const wire::OneOf<Messages...>& message) {
    return std::visit([](const auto& alternative) { return key_in(alternative); }, message);
}
template <typename... Alternatives>
BytesView key_in(const std::variant<Alternatives...>& message) {
    return std::visit([](const auto& alternative) { return key_in(alternative); }, message);
}
inline BytesView key_in(const wire::Request& request) { return key_in(request.body); }

}  // namespace dynamo
