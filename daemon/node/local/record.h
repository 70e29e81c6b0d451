// A record is one stored object, with data that only its own node uses.
//
//     format byte | u64 own birth | u64 own run | the object's canonical encoding | u64 checksum
//                                               ▲
//                      formats 3 and 4:  LEB128 size | the object's calls (wire::encode_calls)
//
// The checksum covers key and record, so a record that was stored under another key is noticed too.
//
// A record that replaces a damaged one is *partial* (it has another format byte). It holds what has
// arrived since; what it held before is being fetched from the other owners. Until that is complete
// it accepts writes and answers no reads, even after a restart.
//
// Threads: value type
// Errors:  corrupt: the checksum does not match, or the bytes are no record
#pragma once

#include <cstddef>
#include <utility>

#include "dynamo/error.h"
#include "libdynamo/base/bytes.h"
#include "libdynamo/version/siblings.h"

namespace dynamo {

/// `own_birth` is the actor with which this node last wrote this key, and `own_run` the run in
/// which it did; 0 if it never did. They never leave the node.
struct Record {
    Object object;
    std::uint64_t own_birth = 0;
    std::uint64_t own_run = 0;
    bool partial = false;  ///< a damaged record was here, and is not repaired yet
};

[[nodiscard]] Bytes encode_record(BytesView row, const Record& record);
/// The same for callers that already have the object's canonical encoding and its calls; only the
/// node's own data is taken from `record`. Without calls, older releases can read it.
[[nodiscard]] Bytes encode_record(BytesView row, const Record& record, BytesView object,
                                  BytesView calls = {});
[[nodiscard]] Result<Record> decode_record(BytesView row, BytesView bytes);
/// Returns whether the bytes of a valid record hold a partial one.
[[nodiscard]] bool is_partial(BytesView record_bytes);
/// Returns the object's canonical encoding inside a record's bytes, checked but not decoded.
[[nodiscard]] Result<BytesView> object_bytes(BytesView row, BytesView record_bytes);
/// The same for bytes that were just decoded or made: they are not checked again.
[[nodiscard]] BytesView known_object_bytes(BytesView record_bytes);
/// Returns the encoded calls inside the bytes of a valid record.
[[nodiscard]] BytesView calls_bytes(BytesView record_bytes);

/// Returns the bytes of the key, the object and the calls of a valid record: what a move sends.
[[nodiscard]] std::size_t content_bytes(BytesView row, BytesView record_bytes);

/// The canonical encoding of an object as storage returned it: inside the bytes of its record,
/// since to move a large one takes long.
struct StoredState {
    Bytes bytes;
    std::size_t begin = 0;
    std::size_t size = 0;
    std::size_t calls_size = 0;  ///< they end at `begin`
    /// Returns the state of an object that is not stored as it is.
    [[nodiscard]] static StoredState of(const Object& object);
    [[nodiscard]] BytesView view() const { return BytesView(bytes).substr(begin, size); }
    [[nodiscard]] BytesView calls() const {
        return BytesView(bytes).substr(begin - calls_size, calls_size);
    }
    /// Returns it without the rest of the record.
    [[nodiscard]] Bytes take() && {
        bytes.erase(begin + size).erase(0, begin);
        return std::move(bytes);
    }
};

}  // namespace dynamo
