// Functions that the codecs of states share (state_codec.h): numbers, ids, clocks, ends.
//
// Threads: thread-safe
// Errors:  those of the Reader; finish() turns them into bad_request
#pragma once

#include <algorithm>
#include <initializer_list>
#include <string>

#include "libdynamo/base/hash.h"
#include "libdynamo/base/numbers.h"
#include "libdynamo/version/clock.h"
#include "libdynamo/wire/codec.h"

namespace dynamo::wire {

/// The format version at the start of every object, epoch and ring.
inline constexpr std::uint64_t state_format = 1;

inline BytesView view_of(const Sha256& digest) {
    return {reinterpret_cast<const char*>(digest.data()), digest.size()};
}

/// Requires an array of exactly `count` elements.
inline void expect_array(Reader& reader, std::size_t count) {
    const std::size_t given = reader.array();
    if (given != count) reader.fail_number("", count, " elements", given);
}

/// Requires a format version up to `newest`, and returns it.
inline std::uint64_t expect_format_number(Reader& reader, std::uint64_t newest = state_format) {
    const std::uint64_t given = reader.number();
    if (!reader.failed() && (given < state_format || given > newest))
        reader.fail("format " + std::to_string(given) + " is unknown");
    return given;
}

/// Requires the array of a state, with a known format version as its first element.
inline void expect_format(Reader& reader, std::size_t count) {
    expect_array(reader, count);
    expect_format_number(reader);
}

/// Like above, for a state that has longer forms: returns how many elements this one has.
inline std::size_t expect_format(Reader& reader, std::initializer_list<std::size_t> counts) {
    const std::size_t elements = reader.array();
    if (!reader.failed() && std::ranges::find(counts, elements) == counts.end())
        reader.fail("expected " + std::to_string(*counts.begin()) + " to " +
                    std::to_string(*(counts.end() - 1)) + " elements, got " +
                    std::to_string(elements));
    expect_format_number(reader);
    return elements;
}

/// Requires a bin of exactly this many bytes.
inline BytesView fixed_bin(Reader& reader, std::size_t octets) {
    const BytesView bytes = reader.bin();
    if (bytes.size() != octets) reader.fail_number("", octets, " bytes", bytes.size());
    return bytes;
}

template <typename AnyId>
AnyId id_from(Reader& reader) {
    return AnyId::from(fixed_bin(reader, 16));
}

inline std::uint16_t small_number(Reader& reader) {
    return static_cast<std::uint16_t>(reader.number(UINT16_MAX));
}

inline std::uint32_t medium_number(Reader& reader) {
    return static_cast<std::uint32_t>(reader.number(UINT32_MAX));
}

void encode_clock(Writer& writer, const Clock& clock);
[[nodiscard]] Clock decode_clock(Reader& reader);

/// Ends every decoder: checks that all was read, and that the encoding was canonical.
[[nodiscard]] inline Result<void> finish(Reader& reader, std::string_view what) {
    if (reader.finish() && !reader.shortest()) reader.fail("not in its shortest form");
    if (reader.failed()) return fail(Code::bad_request, std::string(what) + ": " + reader.reason());
    return {};
}

}  // namespace dynamo::wire
