// Converts msgpack bytes to values and back, with limits. All data from outside passes through it.
//
// The format is described in man/dynamo-wire.7. A message is one struct with one field list, from
// which its bytes are made (struct_codec.h): a map with short names for clients
// (client_messages.h), who may add keys that are ignored, and an array in list order between peers
// (peer_messages.h).
//
//     bytes ─────────────────► Reader → struct     messages as Writer writes them
//     bytes → tape of tokens → Reader → struct     everything else
//
// Parsing only appends to the tape, and no container may claim more elements than there are
// bytes left. So the length of a message limits the memory that it can use.
//
// Nearly all messages are plain: every element has its shortest form, and all fields are known.
// Those are read where they are, which takes a fifth of the instructions (plain_reader.cc).
//
// Threads: value type
// Errors:  bad_request with the field's name; too_large beyond a limit. Never a crash or an
//          exception.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "dynamo/error.h"
#include "libdynamo/base/bytes.h"

namespace dynamo::wire {

/// How a field of type std::string is sent: bytes as `bin`, words as `str`.
enum class As : std::uint8_t { value, bin, str };

/// One entry of a field list: the name in maps, and the member.
template <typename Owner, typename T>
struct Field {
    std::string_view name;
    T Owner::* member;
    As as;
};

template <typename Owner, typename T>
constexpr Field<Owner, T> field(std::string_view name, T Owner::* member) {
    return {name, member, As::value};
}
template <typename Owner, typename T>
constexpr Field<Owner, T> bin(std::string_view name, T Owner::* member) {
    return {name, member, As::bin};
}
template <typename Owner, typename T>
constexpr Field<Owner, T> str(std::string_view name, T Owner::* member) {
    return {name, member, As::str};
}

/// Counts the fields that it is called with.
struct CountFields {
    constexpr std::size_t operator()(const auto&... fields) const { return sizeof...(fields); }
};

/// A struct with a field list, which calls `use` with all fields: `static constexpr auto
/// fields(auto&& use) { return use(field(…), …); }`. If the list were a value, a std::tuple, every
/// file that includes messages would take seconds longer to compile.
template <typename T>
concept Fielded = requires { T::fields(CountFields{}); };

/// The last enumerator of an enum that is sent as its number. Enumerators count from 0; a larger
/// number is refused.
template <typename Enum>
struct LastOf;

/// Integers sent to clients stay within what a double represents exactly, because some languages
/// have no other numbers. Larger ones are sent as this value.
inline constexpr std::uint64_t max_client_number = std::uint64_t{1} << 53;

/// Maps are for clients, arrays for peers and for the disk.
enum class Style : std::uint8_t { map, array };

inline constexpr std::size_t max_depth = 16;
inline constexpr std::size_t max_tokens = 1 << 19;

/// Appends msgpack to a buffer that the caller owns.
class Writer {
  public:
    explicit Writer(Bytes& out) : out_(out) {}
    void array(std::size_t count);
    void map(std::size_t count);
    void number(std::uint64_t value);
    void signed_number(std::int64_t value);
    void real(double value);
    void boolean(bool value);
    void nil();
    void bin(BytesView value);
    /// Writes only what comes before the bytes of a `bin`.
    void bin_head(std::size_t size);
    void str(std::string_view value);
    /// Appends bytes that are msgpack already.
    void raw(BytesView encoded) { out_.append(encoded); }

  private:
    Bytes& out_;
};

/// Assigns bytes that are not a part of `out`. std::string's own functions take three times as
/// long.
inline void copy_into(Bytes& out, BytesView bytes) {
    out.clear();
    if (bytes.empty()) return;
    out.resize_and_overwrite(
        bytes.size(), [&](char* room, std::size_t) { return bytes.copy(room, bytes.size()); });
}

/// One parsed element. The elements of a container follow it.
struct Token {
    enum class Kind : std::uint8_t { nil, boolean, number, negative, real, bin, str, array, map };
    Kind kind = Kind::nil;
    std::uint32_t size = 0;  ///< bytes of a string, elements of an array, pairs of a map
    /// The number, the bits of a negative number or a double, or the place of a string in the
    /// input.
    std::uint64_t value = 0;

    [[nodiscard]] bool is_string() const { return kind == Kind::bin || kind == Kind::str; }
    /// Returns the bytes of a string.
    [[nodiscard]] BytesView octets() const { return {std::bit_cast<const char*>(value), size}; }
    /// Returns the bytes of a str; empty for everything else.
    [[nodiscard]] std::string_view word() const {
        return kind == Kind::str ? octets() : std::string_view{};
    }
};

/// Reads parsed msgpack. After the first failure every call returns a harmless default and failed()
/// stays true, so a decoder checks only once, at its end.
class Reader {
  public:
    /// Parses exactly one element that fills `bytes`. Fails for trailing bytes, a repeated key in a
    /// map, depth over max_depth and tokens over max_tokens. `bytes` must outlive the reader.
    explicit Reader(BytesView bytes) { reset(bytes); }
    Reader() = default;
    Reader(const Reader&) = delete;
    Reader& operator=(const Reader&) = delete;
    ~Reader();
    /// Starts again with other bytes; keeps the memory of the tape.
    void reset(BytesView bytes);
    /// Reads one message that fills `bytes`; returns whether it is valid. `decode` is called again
    /// if the message is not plain, and has to begin with an empty result each time.
    template <typename Decode>
    bool read(BytesView bytes, const Decode& decode) {
        // A longer message may have too many elements, which only parsing finds out.
        if (bytes.size() <= max_tokens) {
            reset_plain(bytes);
            decode();
            if (finish()) return true;
        }
        reset(bytes);
        decode();
        return finish();
    }

    [[nodiscard]] bool failed() const { return failed_; }
    [[nodiscard]] const std::string& reason() const { return reason_; }
    /// Records a failure; only the first reason is kept.
    [[gnu::cold]] void fail(std::string reason);
    /// Fails with "expected 4 elements, got 3" or the like. Not inlined: the text would make each
    /// caller slower.
    [[gnu::cold]] void fail_number(std::string_view before, std::uint64_t expected,
                                   std::string_view after, std::uint64_t given);
    /// Adds the name of the field that was being read before the reason of the failure.
    [[gnu::cold]] void within(std::string_view name);
    /// Returns whether every element had its shortest form, as Writer writes it.
    [[nodiscard]] bool shortest() const { return shortest_; }

    [[nodiscard]] bool at_end() const { return plain_ == plain_end_ && at_ == tape_.size(); }
    /// Returns the next token without consuming it; nil after a failure or at the end. Not within
    /// read().
    [[nodiscard]] const Token& peek() const {
        return failed_ || at_ == tape_.size() ? nothing : tape_[at_];
    }
    /// Returns whether the next element is a number that is not negative.
    [[nodiscard]] bool is_at_number() const {
        return plain_ ? is_at_plain_number() : peek().kind == Token::Kind::number;
    }

    std::size_t array() {
        // Most arrays are short, and far enough from the end for all their elements.
        if (plain_end_ - plain_ > 15 && (static_cast<unsigned char>(*plain_) & 0xf0U) == 0x90)
            return static_cast<unsigned char>(*plain_++) & 0x0fU;
        return plain_ ? plain_array() : take(Token::Kind::array).size;
    }
    std::size_t map() { return plain_ ? plain_map() : take(Token::Kind::map).size; }
    /// Reads a number from 0 to `last`.
    std::uint64_t number(std::uint64_t last = UINT64_MAX) {
        // Most numbers are a single byte.
        if (plain_ != plain_end_ &&
            static_cast<unsigned char>(*plain_) <= std::min<std::uint64_t>(last, 0x7f))
            return static_cast<unsigned char>(*plain_++);
        return other_number(last);
    }
    std::int64_t signed_number();
    double real();  ///< accepts whole numbers too: some languages write 2.0 as 2
    bool boolean() { return plain_ ? plain_boolean() : take(Token::Kind::boolean).value != 0; }
    BytesView bin() { return plain_ ? plain_bin() : string(take(Token::Kind::bin)); }
    BytesView str() { return plain_ ? plain_str() : string(take(Token::Kind::str)); }
    /// Reads the key of a map's next pair; empty if it is no str. `marks` belongs to the map, and
    /// is 0 before its first key.
    std::string_view key(std::uint64_t& marks) {
        if (plain_) return plain_key(marks);
        const std::string_view name = peek().word();
        skip();
        return name;
    }
    /// Skips the next element; a container with all its elements.
    void skip();
    /// Returns true when nothing failed and all was read; otherwise fails because of the rest.
    bool finish();

  private:
    static constexpr Token nothing{};

    /// Consumes and returns the next token, which must be of that kind; otherwise fails and returns
    /// nil.
    const Token& take(Token::Kind kind) {
        if (!failed_ && at_ < tape_.size() && tape_[at_].kind == kind) return tape_[at_++];
        return refuse(kind);
    }
    [[gnu::cold]] const Token& refuse(Token::Kind expected);
    static BytesView string(const Token& token) {
        return token.is_string() ? token.octets() : BytesView{};
    }

    void reset_plain(BytesView bytes);
    /// The message is not plain, or not valid: every further element is refused too.
    void refuse_plain();
    [[nodiscard]] bool is_at_plain_number() const;
    std::uint64_t other_number(std::uint64_t last);
    template <typename Number>
    std::uint64_t plain_after_head(std::uint64_t largest_shorter);
    std::uint64_t plain_number();
    bool plain_boolean();
    std::size_t plain_elements(std::uint64_t count, std::size_t bytes_each);
    std::size_t plain_array();
    std::size_t plain_map();
    BytesView plain_string(std::uint64_t size);
    BytesView plain_bin();
    BytesView plain_str();
    std::string_view plain_key(std::uint64_t& marks);

    const char* plain_ = nullptr;  ///< the next byte of a plain message; null: the tape is read
    const char* plain_end_ = nullptr;
    std::vector<Token> tape_;
    std::size_t at_ = 0;
    bool failed_ = false;
    bool shortest_ = false;
    std::string reason_;
};

}  // namespace dynamo::wire
