#include "daemon/node/local/shown.h"

#include <algorithm>

#include "libdynamo/version/counter.h"
#include "libdynamo/version/siblings.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {

const Object& shown(const NodeRuntime& runtime, const Object& object, Object& room) {
    // NOLINTNEXTLINE(bugprone-return-const-ref-from-parameter): saves a copy for each read
    if (!wire::needs_longer_format(object)) return object;
    room = object;
    end_versions(room, runtime.time());
    add_up(room);
    return room;
}

std::size_t values_shown(const NodeRuntime& runtime, BytesView key, const Object& stored) {
    Object room;
    const Object& object = shown(runtime, stored, room);
    if (object.siblings.size() > 1 && !runtime.last_write_wins(key))
        return live_values(object).size();
    const Sibling* last = newest(object);
    return last && !last->tombstone ? 1 : 0;
}

std::optional<WallMs> last_expiry(const NodeRuntime& runtime, BytesView key, const Object& stored,
                                  const Clock& among) {
    Object room;
    const Object& object = shown(runtime, stored, room);
    const Sibling* const only = runtime.last_write_wins(key) ? newest(object) : nullptr;
    std::optional<WallMs> last;
    for (const Sibling& version : object.siblings) {
        const bool counts = only != nullptr ? only == &version : among.covers(version.dot);
        if (!counts || version.tombstone) continue;
        if (version.ends_ms == 0) return 0;
        last = std::max(last.value_or(0), version.ends_ms);
    }
    return last;
}

Object purged(const NodeRuntime& runtime, BytesView key, Object object, WallMs ended_by) {
    const bool always_last = runtime.settings.last_write_wins;
    Object ended = object;
    end_versions(ended, ended_by);
    const Sibling* const last = newest(ended);
    const bool hides = last && last->tombstone && !live_values(ended).empty();
    if (always_last || !hides || !runtime.last_write_wins(key)) return reduced(ended, always_last);
    // An owner that does not know the rule yet keeps the older versions. They must not come back
    // from there, so the delete stays until it has superseded them everywhere.
    object.siblings = {*newest(object)};
    return object;
}

std::vector<wire::VersionReply> versions_of(const Object& object) {
    std::vector<wire::VersionReply> versions;
    versions.reserve(object.siblings.size());
    for (const Sibling& sibling : object.siblings)
        if (!is_offset(sibling))
            versions.push_back({sibling.value, sibling.tombstone, sibling.wall_ms,
                                Bytes(sibling.dot.actor.node.bytes()),
                                std::to_string(sibling.dot.actor.birth), sibling.dot.counter,
                                sibling.ends_ms});
    return versions;
}

}  // namespace dynamo
