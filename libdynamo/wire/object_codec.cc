// Clocks and objects (state_codec.h).
#include <algorithm>
#include <charconv>
#include <string>

#include "libdynamo/base/check.h"
#include "libdynamo/wire/state_codec.h"
#include "libdynamo/wire/state_parts.h"

namespace dynamo::wire {

// ------------------------------------------------------------------------------------------ clocks

void encode_clock(Writer& writer, const Clock& clock) {
    const auto& entries = clock.entries();
    writer.array(clock.actors());
    for (auto at = entries.begin(); at != entries.end();) {
        const auto is_another = [&](const Clock::Entry& entry) { return entry.actor != at->actor; };
        const auto end = std::find_if(at, entries.end(), is_another);
        writer.array(2 + static_cast<std::size_t>(end - at) * 2);
        writer.bin(at->actor.node.bytes());
        writer.number(at->actor.birth);
        for (; at != end; ++at) {
            writer.number(at->interval.first);
            writer.number(at->interval.last);
        }
    }
}

namespace {

void decode_intervals(Reader& reader, const Actor& actor, std::size_t count, Clock& clock) {
    std::uint64_t previous = 0;
    for (std::size_t i = 0; i < count; ++i) {
        const std::uint64_t first = reader.number();
        const std::uint64_t last = reader.number();
        if (reader.failed()) return;
        // The first interval may start at 1; each later one has a gap of at least one counter
        // before it.
        const bool apart = i == 0 ? first >= 1 : first > previous && first - previous >= 2;
        if (!apart) return reader.fail("counters overlap, are adjacent, not sorted or 0");
        if (first > last) return reader.fail("an interval is empty");
        clock.append(actor, {first, last});
        previous = last;
    }
}

}  // namespace

Clock decode_clock(Reader& reader) {
    Clock clock;
    if (reader.failed()) return clock;
    const std::size_t count = reader.array();
    clock.reserve(count);
    for (std::size_t i = 0; i < count && !reader.failed(); ++i) {
        const std::size_t elements = reader.array();
        const Actor actor{id_from<NodeId>(reader), reader.number()};
        if (!reader.failed() && (elements < 4 || elements % 2 != 0))
            reader.fail("an entry without whole intervals");
        if (!reader.failed() && i > 0 && actor <= clock.entries().back().actor)
            reader.fail("entries are repeated or not sorted");
        if (reader.failed()) break;
        decode_intervals(reader, actor, (elements - 2) / 2, clock);
    }
    if (reader.failed()) reader.within("clock");
    return clock;
}

// ----------------------------------------------------------------------------------------- objects

namespace {

/// Of objects that need it. Others keep the first format, which older releases read.
constexpr std::uint64_t longer_format = 2;

bool needs_longer_format(const Sibling& sibling) {
    return sibling.ends_ms != 0 || sibling.subtotal;
}

bool is_subtotal(BytesView text) {
    std::int64_t number = 0;
    const auto read = std::from_chars(text.data(), text.data() + text.size(), number);
    return read.ec == std::errc() && text == std::to_string(number) && number >= -max_subtotal &&
           number <= max_subtotal;
}

std::size_t room_for(const Object& object) {
    return 16 + object.clock.size() * 48 + object.siblings.size() * 32 + object.value_bytes();
}

/// The clock covers a sibling's dot, so it has an entry of the sibling's actor. The index of this
/// entry takes one byte, the actor itself twenty-seven.
void encode_siblings(Writer& writer, const Object& object, bool longer) {
    const auto& entries = object.clock.entries();
    writer.array(object.siblings.size());
    auto entry = entries.begin();
    std::uint64_t index = 0;
    for (const Sibling& sibling : object.siblings) {
        while (entry != entries.end() && entry->actor < sibling.dot.actor) {
            const Actor passed = entry->actor;
            while (entry != entries.end() && entry->actor == passed) ++entry;
            ++index;
        }
        DYN_CHECK(entry != entries.end() && entry->actor == sibling.dot.actor);
        writer.array(longer ? 7 : 5);
        writer.number(index);
        writer.number(sibling.dot.counter);
        writer.boolean(sibling.tombstone);
        writer.signed_number(sibling.wall_ms);
        writer.bin(sibling.value);
        if (!longer) continue;
        writer.signed_number(sibling.ends_ms);
        writer.boolean(sibling.subtotal);
    }
}

/// Finds the actors of a clock by their index. Siblings are sorted, so the search continues from
/// the last one. Starting from the front each time would take seconds for an object with very many
/// writers.
class Actors {
  public:
    explicit Actors(const Clock& clock) : entries_(clock.entries()), at_(entries_.begin()) {}

    /// Returns null when there are fewer.
    const Actor* find(std::uint64_t place) {
        if (place < place_) {
            place_ = 0;
            at_ = entries_.begin();
        }
        while (at_ != entries_.end() && place_ < place) {
            const Actor& passed = at_->actor;
            while (at_ != entries_.end() && at_->actor == passed) ++at_;
            ++place_;
        }
        return at_ == entries_.end() ? nullptr : &at_->actor;
    }

  private:
    const std::vector<Clock::Entry>& entries_;
    std::vector<Clock::Entry>::const_iterator at_;
    std::uint64_t place_ = 0;
};

void decode_sibling(Sibling& sibling, Reader& reader, const Clock& clock, Actors& actors,
                    bool longer) {
    expect_array(reader, longer ? 7 : 5);
    const Actor* actor = actors.find(reader.number());
    sibling.dot.counter = reader.number();
    sibling.tombstone = reader.boolean();
    sibling.wall_ms = reader.signed_number();
    copy_into(sibling.value, reader.bin());
    if (longer) {
        sibling.ends_ms = reader.signed_number();
        sibling.subtotal = reader.boolean();
    }
    if (reader.failed()) return;
    if (!actor) return reader.fail("its node is not in the clock");
    sibling.dot.actor = *actor;
    if (!clock.covers(sibling.dot))
        reader.fail("the clock does not cover it");
    else if (sibling.tombstone && !sibling.value.empty())
        reader.fail("a tombstone with a value");
    else if (sibling.ends_ms < 0 || (sibling.tombstone && needs_longer_format(sibling)))
        reader.fail("it has no valid end");
    else if (sibling.subtotal && !is_subtotal(sibling.value))
        reader.fail("a subtotal that is no number");
}

}  // namespace

bool needs_longer_format(const Object& object) {
    return std::ranges::any_of(object.siblings,
                               [](const Sibling& sibling) { return needs_longer_format(sibling); });
}

Bytes encode(const Object& object) {
    Bytes out;
    out.reserve(room_for(object));
    Writer writer(out);
    const bool longer = needs_longer_format(object);
    writer.array(3);
    writer.number(longer ? longer_format : state_format);
    encode_clock(writer, object.clock);
    encode_siblings(writer, object, longer);
    return out;
}

namespace {

void decode_into(Object& object, Reader& reader) {
    expect_array(reader, 3);
    const bool longer = expect_format_number(reader, longer_format) == longer_format;
    object.clock = decode_clock(reader);
    Actors actors(object.clock);
    const std::size_t count = reader.array();
    object.siblings.clear();
    object.siblings.reserve(count);
    for (std::size_t i = 0; i < count && !reader.failed(); ++i) {
        decode_sibling(object.siblings.emplace_back(), reader, object.clock, actors, longer);
        if (i > 0 && object.siblings[i].dot <= object.siblings[i - 1].dot)
            reader.fail("siblings are repeated or not sorted");
        if (reader.failed()) reader.within("sibling " + std::to_string(i));
    }
    if (!reader.failed() && longer && !wire::needs_longer_format(object))
        reader.fail("format 2 without need");
}

}  // namespace

Result<Object> decode_object(BytesView bytes) {
    Reader reader;
    Result<Object> object;
    if (!reader.read(bytes, [&] { decode_into(*object, reader); }) || !reader.shortest())
        object = std::unexpected(finish(reader, "object").error());
    return object;
}

}  // namespace dynamo::wire
