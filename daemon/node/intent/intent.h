// The write intent is one form for a put, a delete and a merge, and lists the fields that each mode
// rejects.
//
//     field       mode 0, observe        mode 1, context        mode 2, blind
//     context     refused                what it supersedes     refused
//     observe_r   copies to read         refused                refused     (but with if_absent)
//     overwrite   no `conflict`          there is none          refused
//     if_absent   reads first, in every mode; `exists` if there is a value
//
// Threads: value type
// Errors:  bad_request names the field. If a field were ignored, versions would be kept or
//          superseded against the client's will.
#pragma once

#include "dynamo/error.h"
#include "libdynamo/base/hash.h"
#include "libdynamo/wire/attempt.h"
#include "libdynamo/wire/client_messages.h"

namespace dynamo {

struct WriteIntent {
    enum class Kind : std::uint8_t { put, remove, merge, add, touch };
    Kind kind = Kind::put;
    Bytes key;
    Position position;        ///< of the key
    Bytes value;              ///< of a merge: the encoded object; of an addition: the number
    std::uint64_t fence = 0;  ///< of a merge: as in wire::MergeRequest
    PutMode mode = PutMode::observe;
    Bytes context;
    std::uint32_t w = 0;
    std::uint32_t observe_r = 0;
    bool overwrite = false;
    bool if_absent = false;
    bool trace = false;
    std::uint64_t ttl_ms = 0;   ///< of a put; 0: the value does not end
    WallMs ends_ms = 0;         ///< if not 0, it counts instead of `ttl_ms`
    bool keeps_expiry = false;  ///< that of the values which it replaces counts, if there are any
    bool is_repeated = false;   ///< an earlier attempt has made the version; `value` is a state
    bool is_strict = false;     ///< as in wire::AddRequest

    WriteIntent(wire::PutRequest&& request, const Position& its_position);
    WriteIntent(wire::TimedPutRequest&& request, const Position& its_position);
    WriteIntent(wire::AddRequest&& request, const Position& its_position);
    WriteIntent(wire::SetCounterRequest&& request, const Position& its_position);
    WriteIntent(wire::TouchRequest&& request, const Position& its_position);
    WriteIntent(wire::DelRequest&& request, const Position& its_position);
    WriteIntent(wire::MergeRequest&& request, const Position& its_position);

    /// Returns the name of the operation, as in a request.
    [[nodiscard]] std::string_view op() const;
    /// Returns whether it does something else if the key is absent.
    [[nodiscard]] bool depends_on_absence() const {
        return if_absent || keeps_expiry || kind == Kind::touch ||
               (kind == Kind::remove && mode == PutMode::observe);
    }
    /// Returns whether it makes a version with a new dot.
    [[nodiscard]] bool mints() const {
        return kind != Kind::merge && kind != Kind::touch && !is_repeated;
    }
    /// Returns whether it is an addition that starts from 0.
    [[nodiscard]] bool sets_counter() const { return kind == Kind::add && overwrite; }
    /// Returns the TTL that makes all attempts of a call expire together.
    [[nodiscard]] std::uint64_t ttl_left(const wire::Attempt& attempt) const {
        return ttl_ms > attempt.age_ms ? ttl_ms - attempt.age_ms : 1;
    }
    /// Returns whether other copies are read before the write.
    [[nodiscard]] bool looks_first() const {
        return mode == PutMode::observe || if_absent || keeps_expiry;
    }
};

[[nodiscard]] Result<void> check_fields(const wire::PutRequest& request);
[[nodiscard]] Result<void> check_fields(const wire::TimedPutRequest& request);
[[nodiscard]] Result<void> check_fields(const wire::AddRequest& request);
[[nodiscard]] Result<void> check_fields(const wire::TouchRequest& request);
[[nodiscard]] Result<void> check_fields(const wire::DelRequest& request);
[[nodiscard]] inline Result<void> check_fields(const wire::MergeRequest&) { return {}; }

}  // namespace dynamo
