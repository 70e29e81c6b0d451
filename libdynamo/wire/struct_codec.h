// Encodes and decodes structs by their field lists, in both styles.
//
//     Style::map     {"key": …, "r": 2}    unknown keys are skipped, missing fields keep their
//                                          defaults; requests leave out fields with defaults
//     Style::array   […, 2]                in list order; the missing end of a shorter array keeps
//                                          its defaults; additional elements of a newer sender are
//                                          skipped
//
// Threads: thread-safe
// Errors:  those of the Reader: bad_request names the field ("versions: value: expected bin")
#pragma once

#include <algorithm>
#include <concepts>
#include <limits>
#include <string>
#include <type_traits>
#include <vector>

#include "libdynamo/wire/codec.h"

namespace dynamo::wire {

template <typename T>
inline constexpr bool is_vector = false;
template <typename T>
inline constexpr bool is_vector<std::vector<T>> = true;

template <Fielded T>
void encode_struct(Writer& writer, const T& value, Style style);
template <Fielded T>
void decode_struct(Reader& reader, T& out, Style style);

/// Returns the number of fields in a list.
template <Fielded T>
inline constexpr std::size_t field_count = T::fields(CountFields{});

template <typename T>
void encode_value(Writer& writer, const T& value, As as, Style style) {
    const bool for_clients = style == Style::map;
    constexpr auto bound = static_cast<std::int64_t>(max_client_number);
    if constexpr (std::same_as<T, bool>) {
        writer.boolean(value);
    } else if constexpr (std::is_enum_v<T>) {
        writer.number(static_cast<std::uint64_t>(value));
    } else if constexpr (std::unsigned_integral<T>) {
        const std::uint64_t number = value;
        writer.number(for_clients ? std::min(number, max_client_number) : number);
    } else if constexpr (std::signed_integral<T>) {
        const std::int64_t number = value;
        writer.signed_number(for_clients ? std::clamp(number, -bound, bound) : number);
    } else if constexpr (std::floating_point<T>) {
        writer.real(value);
    } else if constexpr (std::same_as<T, std::string>) {
        as == As::bin ? writer.bin(value) : writer.str(value);
    } else if constexpr (is_vector<T>) {
        writer.array(value.size());
        for (const auto& element : value) encode_value(writer, element, as, style);
    } else {
        encode_struct(writer, value, style);
    }
}

template <typename T>
void decode_value(Reader& reader, T& out, As as, Style style) {
    if constexpr (std::same_as<T, bool>) {
        out = reader.boolean();
    } else if constexpr (std::is_enum_v<T>) {
        out = static_cast<T>(reader.number(static_cast<std::uint64_t>(LastOf<T>::value)));
    } else if constexpr (std::unsigned_integral<T>) {
        out = static_cast<T>(reader.number(std::numeric_limits<T>::max()));
    } else if constexpr (std::signed_integral<T>) {
        static_assert(sizeof(T) == sizeof(std::int64_t), "a narrower one would need a range check");
        out = reader.signed_number();
    } else if constexpr (std::floating_point<T>) {
        out = reader.real();
    } else if constexpr (std::same_as<T, std::string>) {
        copy_into(out, as == As::bin ? reader.bin() : reader.str());
    } else if constexpr (is_vector<T>) {
        const std::size_t count = reader.array();
        out.clear();
        out.reserve(count);
        for (std::size_t i = 0; i < count && !reader.failed(); ++i)
            decode_value(reader, out.emplace_back(), as, style);
    } else {
        decode_struct(reader, out, style);
    }
}

/// Writes only the fields, without the head of their container.
template <Fielded T>
void encode_fields(Writer& writer, const T& value, Style style) {
    const auto one = [&](const auto& field) {
        if (style == Style::map) writer.str(field.name);
        encode_value(writer, value.*field.member, field.as, style);
    };
    T::fields([&](const auto&... field) { (one(field), ...); });
}

template <Fielded T>
void encode_struct(Writer& writer, const T& value, Style style) {
    style == Style::map ? writer.map(field_count<T>) : writer.array(field_count<T>);
    encode_fields(writer, value, style);
}

/// Writes a map of the fields that differ from their defaults, which keeps requests short.
template <Fielded T>
void encode_sparse(Writer& writer, const T& value) {
    [[maybe_unused]] static const T defaults;
    std::size_t count = 0;
    const auto given = [&](const auto& field) {
        return value.*field.member != defaults.*field.member;
    };
    const auto one = [&](const auto& field) {
        if (!given(field)) return;
        writer.str(field.name);
        encode_value(writer, value.*field.member, field.as, Style::map);
    };
    T::fields([&](const auto&... field) { ((count += given(field) ? 1 : 0), ...); });
    writer.map(count);
    T::fields([&](const auto&... field) { (one(field), ...); });
}

/// Reads `count` elements into the fields, in list order.
template <Fielded T>
void decode_listed(Reader& reader, T& out, std::size_t count) {
    std::size_t at = 0;
    const auto one = [&](const auto& field) {
        if (at == count || reader.failed()) return;
        ++at;
        decode_value(reader, out.*field.member, field.as, Style::array);
        if (reader.failed()) reader.within(field.name);
    };
    T::fields([&](const auto&... field) { (one(field), ...); });
    for (; at < count && !reader.failed(); ++at) reader.skip();
}

/// Reads the value of the field called `name`; returns false and reads nothing when there is none.
template <Fielded T>
bool decode_named(Reader& reader, T& out, std::string_view name) {
    const auto one = [&](const auto& field) {
        // Most names differ in their length, which needs no call to find out.
        if (field.name.size() != name.size() || field.name != name) return false;
        decode_value(reader, out.*field.member, field.as, Style::map);
        if (reader.failed()) reader.within(field.name);
        return true;
    };
    return T::fields([&](const auto&... field) { return (one(field) || ...); });
}

template <Fielded T>
void decode_struct(Reader& reader, T& out, Style style) {
    if (style == Style::array) return decode_listed(reader, out, reader.array());
    const std::size_t count = reader.map();
    std::uint64_t marks = 0;
    for (std::size_t i = 0; i < count && !reader.failed(); ++i) {
        // A key that is no str is unknown: no field has an empty name.
        const std::string_view name = reader.key(marks);
        if (!decode_named(reader, out, name)) reader.skip();
    }
}

/// Returns an estimate of the fields' largest size in bytes, so that one allocation is enough.
template <Fielded T>
std::size_t room_for(const T& value);
template <typename T>
std::size_t room_for_value(const T& value) {
    if constexpr (std::same_as<T, std::string>) {
        return value.size();
    } else if constexpr (is_vector<T>) {
        std::size_t octets = 0;
        for (const auto& element : value) octets += 5 + room_for_value(element);
        return octets;
    } else if constexpr (Fielded<T>) {
        return room_for(value);
    } else {
        return 0;
    }
}
template <Fielded T>
std::size_t room_for(const T& value) {
    std::size_t octets = 5;
    const auto one = [&](const auto& field) {
        octets += field.name.size() + 10 + room_for_value(value.*field.member);
    };
    T::fields([&](const auto&... field) { (one(field), ...); });
    return octets;
}

/// Returns the bytes of a single message.
template <Fielded T>
[[nodiscard]] Bytes encode_message(const T& value, Style style) {
    Bytes out;
    out.reserve(room_for(value));
    Writer writer(out);
    encode_struct(writer, value, style);
    return out;
}
template <Fielded T>
[[nodiscard]] Result<T> decode_message(BytesView bytes, Style style) {
    Reader reader;
    T out;
    const bool is_valid = reader.read(bytes, [&] { decode_struct(reader, out = T{}, style); });
    if (!is_valid) return fail(Code::bad_request, reader.reason());
    return out;
}

}  // namespace dynamo::wire
