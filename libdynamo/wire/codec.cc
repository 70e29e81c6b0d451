#include "libdynamo/wire/codec.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <type_traits>
#include <utility>

#include "libdynamo/base/check.h"
#include "libdynamo/base/numbers.h"

namespace dynamo::wire {
namespace {

std::string_view name_of(Token::Kind kind) {
    constexpr std::array<std::string_view, 9> names = {
        "nil", "a boolean", "a number", "a negative number", "a real number", "bin",
        "str", "an array",  "a map"};
    return names[static_cast<std::size_t>(kind)];
}

bool is_container(const Token& token) {
    return token.kind == Token::Kind::array || token.kind == Token::Kind::map;
}

/// Returns the index after the element that starts at `at`; a container ends after its elements.
std::size_t after(const std::vector<Token>& tape, std::size_t at) {
    for (std::size_t open = 1; open > 0; ++at) {
        --open;
        const Token& token = tape[at];
        if (is_container(token))
            open += std::size_t{token.size} * (token.kind == Token::Kind::map ? 2 : 1);
    }
    return at;
}

bool same(const Token& a, const Token& b) {
    if (a.kind != b.kind || a.size != b.size) return false;
    return a.is_string() ? a.octets() == b.octets() : a.value == b.value;
}

bool before(const Token& a, const Token& b) {
    if (a.kind != b.kind) return a.kind < b.kind;
    return a.is_string() ? a.octets() < b.octets() : a.value < b.value;
}

/// Checks that the keys of one map are distinct. A few keys are compared in pairs. Many, which only
/// a malicious sender uses, are sorted, so that no map costs more than n log n.
class Keys {
  public:
    /// Returns false when the key was added before.
    bool add(const Token& key) {
        if (count_ < few_.size()) {
            // A key with an unused mark is new; this avoids most comparisons.
            const std::uint64_t mark = mark_of(key);
            if ((marks_ & mark) != 0)
                for (std::size_t i = 0; i < count_; ++i)
                    if (same(*few_[i], key)) return false;
            marks_ |= mark;
            few_[count_++] = &key;
        } else {
            many_.push_back(key);
        }
        return true;
    }
    /// Returns whether the keys that add() did not compare are distinct too.
    bool distinct() {
        if (many_.empty()) return true;
        for (const Token* key : few_) many_.push_back(*key);
        std::ranges::sort(many_, before);
        return std::ranges::adjacent_find(many_, same) == many_.end();
    }

  private:
    /// Returns one bit of 64, the same for equal keys.
    static std::uint64_t mark_of(const Token& key) {
        std::uint64_t sum = key.value;
        if (key.is_string()) {
            const BytesView octets = key.octets();
            sum = octets.empty() ? 0
                                 : std::size_t{5} * octets.size() +
                                       std::size_t{3} * static_cast<unsigned char>(octets.front()) +
                                       static_cast<unsigned char>(octets.back());
        }
        return std::uint64_t{1} << (sum & 63);
    }

    std::array<const Token*, 24> few_;  ///< the first count_ are set
    std::size_t count_ = 0;
    std::uint64_t marks_ = 0;
    std::vector<Token> many_;
};

/// The memory of a tape that is not in use: a message has several parts, each with a reader.
// NOLINTNEXTLINE(cppcoreguidelines-avoid-non-const-global-variables)
thread_local std::vector<Token> spare_tape;
constexpr std::size_t most_spare_tokens = 4096;

/// Appends the elements that scan() finds to the tape, and refuses the first invalid one. Every
/// element has a byte of its own, so the number of claimed elements and the bytes of strings
/// together never exceed the input's length.
class TapeBuilder {
  public:
    TapeBuilder(std::vector<Token>& tape, std::size_t size) : tape_(tape), left_(size) {}

    [[nodiscard]] std::string_view reason() const { return reason_; }
    /// Returns the size in bytes of the same elements in their shortest form; 0 when one of them
    /// has another form of the same length.
    [[nodiscard]] std::size_t shortest() const { return is_odd_ ? 0 : shortest_; }
    [[nodiscard]] bool start() { return claim(1); }

    bool visit_nil() { return add({Token::Kind::nil, 0, 0}, 1); }
    bool visit_boolean(bool value) { return add({Token::Kind::boolean, 0, value ? 1U : 0U}, 1); }
    bool visit_positive_integer(std::uint64_t value) {
        const std::size_t octets = value < 128           ? 1
                                   : value <= UINT8_MAX  ? 2
                                   : value <= UINT16_MAX ? 3
                                   : value <= UINT32_MAX ? 5
                                                         : 9;
        return add({Token::Kind::number, 0, value}, octets);
    }
    bool visit_negative_integer(std::int64_t value) {
        // The signed forms may have any number; the tape uses one form for each number.
        if (value >= 0) {
            is_odd_ = true;
            return visit_positive_integer(static_cast<std::uint64_t>(value));
        }
        const std::size_t octets = value >= -32         ? 1
                                   : value >= INT8_MIN  ? 2
                                   : value >= INT16_MIN ? 3
                                   : value >= INT32_MIN ? 5
                                                        : 9;
        return add({Token::Kind::negative, 0, static_cast<std::uint64_t>(value)}, octets);
    }
    bool visit_real(double value) {
        return add({Token::Kind::real, 0, std::bit_cast<std::uint64_t>(value)}, 9);
    }
    bool visit_str(const char* octets, std::uint32_t size) {
        const std::size_t head = size < 32 ? 1 : size <= UINT8_MAX ? 2 : size <= UINT16_MAX ? 3 : 5;
        return add_string(Token::Kind::str, octets, size, head);
    }
    bool visit_bin(const char* octets, std::uint32_t size) {
        const std::size_t head = size <= UINT8_MAX ? 2 : size <= UINT16_MAX ? 3 : 5;
        return add_string(Token::Kind::bin, octets, size, head);
    }
    bool start_array(std::uint32_t count) { return open(Token::Kind::array, count, count); }
    bool start_map(std::uint32_t count) {
        return open(Token::Kind::map, count, std::size_t{count} * 2);
    }
    bool end_array() {
        --depth_;
        return true;
    }
    bool end_map() {
        const std::size_t map = open_[--depth_];
        Keys keys;
        std::size_t at = map + 1;
        for (std::uint32_t i = 0; i < tape_[map].size; ++i) {
            if (is_container(tape_[at])) return refuse("a map has a container as a key");
            if (!keys.add(tape_[at])) return refuse("a map has a key twice");
            at = is_container(tape_[at + 1]) ? after(tape_, at + 1) : at + 2;
        }
        return keys.distinct() || refuse("a map has a key twice");
    }

    bool refuse(std::string_view reason) {
        if (reason_.empty()) reason_ = reason;
        return false;
    }

  private:
    bool claim(std::size_t octets) {
        if (octets > left_) return refuse("a container claims more elements than there are bytes");
        left_ -= octets;
        return true;
    }
    bool add(const Token& token, std::size_t octets) {
        if (tape_.size() == max_tokens) return refuse("more elements than allowed");
        tape_.push_back(token);
        shortest_ += octets;
        return true;
    }
    bool add_string(Token::Kind kind, const char* octets, std::uint32_t size, std::size_t head) {
        if (!claim(size)) return false;
        return add({kind, size, std::bit_cast<std::uint64_t>(size == 0 ? nullptr : octets)},
                   head + size);
    }
    bool open(Token::Kind kind, std::uint32_t count, std::size_t elements) {
        if (!claim(elements)) return false;
        if (depth_ == open_.size()) return refuse("nested too deeply");
        open_[depth_++] = tape_.size();
        return add({kind, count, 0}, count < 16 ? 1 : count <= UINT16_MAX ? 3 : 5);
    }

    std::vector<Token>& tape_;
    std::size_t left_;
    std::size_t shortest_ = 0;
    bool is_odd_ = false;
    std::size_t depth_ = 0;
    std::array<std::size_t, max_depth> open_{};  ///< tape index of each open container
    std::string_view reason_;
};

/// Finds the elements of msgpack bytes. msgpack's own parser takes three times as many
/// instructions, and a put decodes a dozen messages and records.
class Scanner {
  public:
    Scanner(BytesView bytes, TapeBuilder& to) : rest_(bytes), to_(to) {}

    /// Reads one element with all that it contains.
    bool scan() {
        struct Open {
            std::size_t left = 0;
            bool is_map = false;
        };
        std::array<Open, max_depth> open;
        std::size_t depth = 0;
        for (;;) {
            std::size_t inside = 0;
            bool is_map = false;
            if (!element(inside, is_map)) return false;
            if (inside > 0) {
                open[depth++] = {inside, is_map};
                continue;
            }
            for (;; --depth) {
                if (depth == 0) return true;
                Open& last = open[depth - 1];
                if (--last.left > 0) break;
                if (!(last.is_map ? to_.end_map() : to_.end_array())) return false;
            }
        }
    }
    [[nodiscard]] bool at_end() const { return rest_.empty(); }

  private:
    template <typename Number>
    bool take(Number& number) {
        if (rest_.size() < sizeof number) return to_.refuse("truncated");
        // NOLINTNEXTLINE(bugprone-suspicious-stringview-data-usage): the size is checked above
        std::memcpy(&number, rest_.data(), sizeof number);
        if constexpr (std::endian::native == std::endian::little) number = std::byteswap(number);
        rest_.remove_prefix(sizeof number);
        return true;
    }
    template <typename Number>
    bool number() {
        Number value = 0;
        if (!take(value)) return false;
        if constexpr (std::is_signed_v<Number>) return to_.visit_negative_integer(value);
        return to_.visit_positive_integer(static_cast<std::uint64_t>(value));
    }
    template <typename Bits, typename Real>
    bool real() {
        Bits bits = 0;
        return take(bits) && to_.visit_real(static_cast<double>(std::bit_cast<Real>(bits)));
    }
    bool string(bool is_bin, std::uint32_t size) {
        if (rest_.size() < size) return to_.refuse("truncated");
        const char* const bytes = rest_.data();
        rest_.remove_prefix(size);
        return is_bin ? to_.visit_bin(bytes, size) : to_.visit_str(bytes, size);
    }
    template <typename Size>
    bool string(bool is_bin) {
        Size size = 0;
        return take(size) && string(is_bin, static_cast<std::uint32_t>(size));
    }
    bool array(std::uint32_t count, std::size_t& inside) {
        inside = count;
        return to_.start_array(count) && (count > 0 || to_.end_array());
    }
    bool map(std::uint32_t count, std::size_t& inside, bool& is_map) {
        inside = std::size_t{count} * 2;
        is_map = true;
        return to_.start_map(count) && (count > 0 || to_.end_map());
    }
    template <typename Size>
    bool container(bool as_map, std::size_t& inside, bool& is_map) {
        Size size = 0;
        if (!take(size)) return false;
        return as_map ? map(size, inside, is_map) : array(size, inside);
    }

    /// Sets `inside` to the number of elements that follow in it.
    bool element(std::size_t& inside, bool& is_map) {
        std::uint8_t head = 0;
        if (!take(head)) return false;
        if (head < 0x80) return to_.visit_positive_integer(head);
        if (head < 0x90) return map(head & 0x0fU, inside, is_map);
        if (head < 0xa0) return array(head & 0x0fU, inside);
        if (head < 0xc0) return string(false, head & 0x1fU);
        if (head >= 0xe0) return to_.visit_negative_integer(static_cast<std::int8_t>(head));
        switch (head) {
            case 0xc0:
                return to_.visit_nil();
            case 0xc2:
            case 0xc3:
                return to_.visit_boolean(head == 0xc3);
            case 0xc4:
                return string<std::uint8_t>(true);
            case 0xc5:
                return string<std::uint16_t>(true);
            case 0xc6:
                return string<std::uint32_t>(true);
            case 0xca:
                return real<std::uint32_t, float>();
            case 0xcb:
                return real<std::uint64_t, double>();
            case 0xcc:
                return number<std::uint8_t>();
            case 0xcd:
                return number<std::uint16_t>();
            case 0xce:
                return number<std::uint32_t>();
            case 0xcf:
                return number<std::uint64_t>();
            case 0xd0:
                return number<std::int8_t>();
            case 0xd1:
                return number<std::int16_t>();
            case 0xd2:
                return number<std::int32_t>();
            case 0xd3:
                return number<std::int64_t>();
            case 0xd9:
                return string<std::uint8_t>(false);
            case 0xda:
                return string<std::uint16_t>(false);
            case 0xdb:
                return string<std::uint32_t>(false);
            case 0xdc:
                return container<std::uint16_t>(false, inside, is_map);
            case 0xdd:
                return container<std::uint32_t>(false, inside, is_map);
            case 0xde:
                return container<std::uint16_t>(true, inside, is_map);
            case 0xdf:
                return container<std::uint32_t>(true, inside, is_map);
            case 0xc1:
                return to_.refuse("not msgpack");
            default:
                return to_.refuse("extension types are not used");
        }
    }

    BytesView rest_;
    TapeBuilder& to_;
};

}  // namespace

Reader::~Reader() {
    if (tape_.capacity() > spare_tape.capacity() && tape_.capacity() <= most_spare_tokens)
        tape_.swap(spare_tape);
}

void Reader::reset(BytesView bytes) {
    plain_ = plain_end_ = nullptr;
    if (tape_.capacity() == 0) tape_.swap(spare_tape);
    tape_.clear();
    tape_.reserve(std::min<std::size_t>(bytes.size(), 32));
    at_ = 0;
    failed_ = false;
    shortest_ = false;
    reason_.clear();

    TapeBuilder builder(tape_, bytes.size());
    Scanner scanner(bytes, builder);
    if (!builder.start() || !scanner.scan())
        fail(std::string(bytes.empty() ? "empty" : builder.reason()));
    else if (!scanner.at_end())
        fail("bytes after the end");
    shortest_ = !failed_ && builder.shortest() == bytes.size();
}

void Reader::fail(std::string reason) {
    if (failed_) return;
    failed_ = true;
    reason_ = std::move(reason);
}

[[gnu::noinline]] void Reader::fail_number(std::string_view before, std::uint64_t expected,
                                           std::string_view after, std::uint64_t given) {
    if (failed_) return;
    fail("expected " + std::string(before) + std::to_string(expected) + std::string(after) +
         ", got " + std::to_string(given));
}

void Reader::within(std::string_view name) {
    // The result reads as a path: "versions: value: expected bin".
    reason_.insert(0, std::string(name) + ": ");
}

const Token& Reader::refuse(Token::Kind expected) {
    if (failed_) return nothing;
    const std::string wanted = "expected " + std::string(name_of(expected));
    if (at_ == tape_.size())
        fail(wanted + ", but the message ends here");
    else
        fail(wanted + ", got " + std::string(name_of(tape_[at_].kind)));
    return nothing;
}

std::uint64_t Reader::other_number(std::uint64_t last) {
    const std::uint64_t number = plain_ ? plain_number() : take(Token::Kind::number).value;
    if (number <= last) return number;
    fail_number("at most ", last, "", number);
    return 0;
}

std::int64_t Reader::signed_number() {
    if (plain_ || peek().kind != Token::Kind::negative)
        return static_cast<std::int64_t>(number(static_cast<std::uint64_t>(INT64_MAX)));
    return static_cast<std::int64_t>(tape_[at_++].value);
}

double Reader::real() {
    if (plain_) refuse_plain();
    if (peek().kind == Token::Kind::number) return static_cast<double>(tape_[at_++].value);
    if (peek().kind == Token::Kind::negative)
        return static_cast<double>(static_cast<std::int64_t>(tape_[at_++].value));
    return std::bit_cast<double>(take(Token::Kind::real).value);
}

void Reader::skip() {
    if (plain_) refuse_plain();
    if (failed_) return;
    if (at_ == tape_.size()) return fail("expected an element, but the message ends here");
    at_ = is_container(tape_[at_]) ? after(tape_, at_) : at_ + 1;
}

bool Reader::finish() {
    if (!at_end()) fail("elements are left over");
    return !failed_;
}

}  // namespace dynamo::wire
