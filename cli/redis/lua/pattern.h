// Matches the patterns of Lua 5.1 (its manual, section 5.4.1) within the limits of a sandbox.
// Lua's own matcher cannot be interrupted, and recurses without a bound.
//
// Threads: the sandbox's
// Errors:  Lua's, in Lua's words. As there, a malformed item fails only when a match reaches it.
#pragma once

#include <array>
#include <bitset>
#include <optional>
#include <string_view>

#include "cli/redis/lua/sandbox.h"

namespace dynamo::cli::redis {

class PatternMatcher {
  public:
    /// Offsets into the subject.
    struct Span {
        std::size_t begin = 0;
        std::size_t end = 0;
    };
    /// What a ^ means at the beginning of the pattern.
    enum class Caret : std::uint8_t { anchor, literal };

    /// Both strings must outlive the matcher.
    PatternMatcher(lua_State* lua, std::string_view subject, std::string_view pattern, Caret caret);

    /// Returns the first match from that offset on. An anchored pattern matches only there.
    [[nodiscard]] std::optional<Span> search(std::size_t from);
    [[nodiscard]] bool is_anchored() const { return is_anchored_; }

    // These describe the last match.
    [[nodiscard]] std::string_view matched_text() const { return text_of(match_); }
    [[nodiscard]] bool has_captures() const { return capture_count_ > 0; }
    /// Counts from 0. In a pattern without captures, capture 0 is the whole match.
    void push_capture(std::size_t index) const;
    /// Returns how many values it has pushed, at least one.
    [[nodiscard]] int push_captures() const;

  private:
    /// How far an attempt has come. Backtracking goes on from a copy. It need not restore
    /// `captures_`: patterns have no alternatives, so the next attempt rewrites the same entries.
    struct Cursor {
        std::string_view pattern;  ///< what is left of it
        std::size_t offset = 0;    ///< into the subject
        std::size_t capture_count = 0;
        std::bitset<LUA_MAXCAPTURES> unclosed = {};
        int depth = 0;  ///< of the recursion
    };
    struct Capture {
        Span span;
        bool is_position = false;
    };
    enum class Item : std::uint8_t {
        open,
        close,
        end,
        balanced,
        frontier,
        back_reference,
        byte_class
    };

    [[nodiscard]] static Item first_item(std::string_view pattern);

    // These match all the rest of the pattern.
    [[nodiscard]] bool match_rest(Cursor cursor);
    [[nodiscard]] bool match_repetition(Cursor cursor, std::string_view byte_class);

    // These move the cursor past one item.
    [[nodiscard]] bool take_special(Cursor& cursor, Item item);
    void open_capture(Cursor& cursor);
    void close_capture(Cursor& cursor);
    [[nodiscard]] bool take_balanced(Cursor& cursor);
    [[nodiscard]] bool take_frontier(Cursor& cursor);
    [[nodiscard]] bool take_back_reference(Cursor& cursor);
    /// Moves in the pattern only. Returns a class such as `a`, `.`, `%d` or `[^a-f]`.
    [[nodiscard]] std::string_view take_class(Cursor& cursor);
    /// Moves in the subject only, if its next byte is of the class.
    [[nodiscard]] bool take_byte(Cursor& cursor, std::string_view byte_class);

    [[nodiscard]] std::string_view text_of(Span span) const;

    lua_State* lua_;
    Sandbox& sandbox_;
    std::string_view subject_;
    std::string_view pattern_;
    bool is_anchored_;
    Span match_;
    std::array<Capture, LUA_MAXCAPTURES> captures_;
    std::size_t capture_count_ = 0;
    std::bitset<LUA_MAXCAPTURES> unclosed_;
};

}  // namespace dynamo::cli::redis
