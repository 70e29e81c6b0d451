// The C interface of libdynamo, for C11 and for C++ before C++23. See libdynamo-c(3).
//
// Every call that can fail returns a future at once. Wait for it, read it, and free it.
//
// Shape:   keys and values are a pointer and a size, and are copied before the call returns
// Threads: thread-safe; nothing may be used after it was freed or closed
// Errors:  in the future. NULL is a future that has failed for lack of memory
#pragma once

// NOLINTBEGIN(modernize-*,readability-identifier-naming): this is C
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct dynamo_client dynamo_client;
typedef struct dynamo_future dynamo_future;
/// A scan or a watch.
typedef struct dynamo_cursor dynamo_cursor;
/// Brings futures that are ready to an event loop.
typedef struct dynamo_queue dynamo_queue;

/// Bytes of a future, valid until it is freed. A NUL follows them.
typedef struct dynamo_bytes {
    const char* data;
    size_t size;
} dynamo_bytes;

/// dynamo-wire(7) explains them. Later releases may add more.
typedef enum dynamo_error {
    DYNAMO_OK = 0,
    DYNAMO_BAD_REQUEST = 1,
    DYNAMO_TOO_LARGE = 2,
    DYNAMO_BAD_CONTEXT = 3,
    DYNAMO_UNKNOWN_OP = 4,
    DYNAMO_CONFLICT = 10,
    DYNAMO_EXISTS = 11,
    DYNAMO_STALE_PLAN = 12,
    DYNAMO_QUORUM_NOT_MET = 20,
    DYNAMO_TIMED_OUT = 21,
    DYNAMO_CANCELLED = 22,
    DYNAMO_UNREACHABLE = 30,
    DYNAMO_NOT_JOINED = 31,
    DYNAMO_TOO_FEW_NODES = 32,
    DYNAMO_BUSY = 33,
    DYNAMO_WRONG_CLUSTER = 40,
    DYNAMO_HOLDS_DATA = 41,
    DYNAMO_OBJECT_FULL = 42,
    DYNAMO_REFUSED = 43,
    DYNAMO_STORAGE = 50,
    DYNAMO_STORAGE_FULL = 51,
    DYNAMO_CORRUPT = 52,
    DYNAMO_INTERNAL = 53,
    DYNAMO_LOST = 54,
    DYNAMO_NOT_PERMITTED = 60,
} dynamo_error;

/// Whether a failed write may have taken effect.
typedef enum dynamo_effect {
    DYNAMO_APPLIED_NO = 0,
    DYNAMO_APPLIED_MAYBE = 1,
    DYNAMO_APPLIED_YES = 2,
} dynamo_effect;

typedef enum dynamo_flag {
    DYNAMO_BLIND = 1,              ///< put: an existing value becomes a sibling
    DYNAMO_OVERWRITE = 2,          ///< put: replace siblings too
    DYNAMO_IF_ABSENT = 4,          ///< put: fail with DYNAMO_EXISTS if there is a value; see below
    DYNAMO_SET = 8,                ///< add: the number replaces all that the key has
    DYNAMO_PERSIST = 16,           ///< update, touch: remove the TTL
    DYNAMO_NO_WAIT = 32,           ///< lock: fail with DYNAMO_CONFLICT if it is held
    DYNAMO_KEYS_ONLY = 64,         ///< scan: read no values
    DYNAMO_CURRENT = 128,          ///< watch: begin with the state of every key
    DYNAMO_NO_RESEND = 256,        ///< open: never resend a write whose outcome is unknown
    DYNAMO_LAST_WRITE_WINS = 512,  ///< require
    DYNAMO_CONSISTENT = 1024,      ///< require
    /// get, put, del, add, touch: the call may block for 50 ms. Quicker if the caller waits anyway.
    DYNAMO_MAY_BLOCK = 2048,
    DYNAMO_KEEP_TTL = 4096,   ///< put: keep the expiry of the values that it replaces
    DYNAMO_EXPIRE_AT = 8192,  ///< `ttl_ms` is the expiry: cluster time, in milliseconds since 1970
} dynamo_flag;

/// All zero, or NULL in its place: the defaults. A call ignores what it has no use for, but
/// fails with DYNAMO_BAD_REQUEST for a flag that this release does not know.
typedef struct dynamo_options {
    uint32_t flags;
    uint16_t r;
    uint16_t w;
    uint64_t timeout_ms;  ///< of the call; for a lock, of the wait for it
    uint64_t ttl_ms;
    const char* context;  ///< a write replaces what it covers; a watch continues at this token
    size_t context_size;
    uint64_t reserved[4];  ///< zero
} dynamo_options;

/// Computes the new value from the present ones: none, one, or several siblings. `result` must
/// outlive the return; it is copied at once. Any number but 0 ends the update with
/// DYNAMO_CANCELLED.
typedef int dynamo_update_function(void* user, const dynamo_bytes* values, size_t count,
                                   dynamo_bytes* result);

/// Takes the settings of the tools, or those of a named profile. `seeds` ("host:port,host:port")
/// replaces their seeds; both may be NULL. The future is ready at once: the network is not used
/// yet.
dynamo_future* dynamo_open(const char* seeds, const char* profile, const dynamo_options* options,
                           dynamo_client** client);
/// Futures and cursors of the client go on working.
void dynamo_close(dynamo_client* client);

/// Fails with DYNAMO_REFUSED, and the command that sets the rule, unless all keys with the prefix
/// are as the flag says.
dynamo_future* dynamo_require(dynamo_client* client, const char* prefix, size_t prefix_size,
                              const dynamo_options* options);

/// Gives values and a context.
dynamo_future* dynamo_get(dynamo_client* client, const char* key, size_t key_size,
                          const dynamo_options* options);
/// Gives a context. DYNAMO_IF_ABSENT has one winner only on a strongly consistent key.
dynamo_future* dynamo_put(dynamo_client* client, const char* key, size_t key_size,
                          const char* value, size_t value_size, const dynamo_options* options);
/// Gives a context, and the number 1 if the key had a value.
dynamo_future* dynamo_del(dynamo_client* client, const char* key, size_t key_size,
                          const dynamo_options* options);
/// Sets the TTL of the options; gives the number 1 if the key has a value. It never undoes a
/// concurrent write or delete.
dynamo_future* dynamo_touch(dynamo_client* client, const char* key, size_t key_size,
                            const dynamo_options* options);
/// These start the requests for `count` keys side by side, and set a future for each.
void dynamo_get_many(dynamo_client* client, const dynamo_bytes* keys, size_t count,
                     const dynamo_options* options, dynamo_future** futures);
void dynamo_put_many(dynamo_client* client, const dynamo_bytes* keys, const dynamo_bytes* values,
                     size_t count, const dynamo_options* options, dynamo_future** futures);
void dynamo_del_many(dynamo_client* client, const dynamo_bytes* keys, size_t count,
                     const dynamo_options* options, dynamo_future** futures);
/// Adds to a counter; gives its total as the number.
dynamo_future* dynamo_add(dynamo_client* client, const char* key, size_t key_size, int64_t by,
                          const dynamo_options* options);
/// A put if the key has not changed since the context was read, or, without one, if it is absent.
/// Fails with DYNAMO_REFUSED for a key that is not strongly consistent.
dynamo_future* dynamo_compare_and_set(dynamo_client* client, const char* key, size_t key_size,
                                      const char* value, size_t value_size,
                                      const dynamo_options* options);
/// Gives the new value. The function may run several times, and never after dynamo_free() has
/// returned. It runs in the thread that waits for the future without a time limit; if none does, in
/// one of at most 32 threads of the library.
dynamo_future* dynamo_update(dynamo_client* client, const char* key, size_t key_size,
                             dynamo_update_function* function, void* user,
                             const dynamo_options* options);
/// The same for event loops, without a function. While dynamo_wants_value() is true of the future,
/// it has the present values, and dynamo_update_with() returns the next future. To free it before
/// that ends the update.
dynamo_future* dynamo_update_begin(dynamo_client* client, const char* key, size_t key_size,
                                   const dynamo_options* options);
int dynamo_wants_value(dynamo_future* step);
dynamo_future* dynamo_update_with(dynamo_future* step, const char* value, size_t value_size);

/// Gives the fencing token as the number. The future holds and renews the lock until it is unlocked
/// or freed.
dynamo_future* dynamo_lock(dynamo_client* client, const char* name, size_t name_size,
                           const dynamo_options* options);
int dynamo_is_held(dynamo_future* lock);
/// Fails with DYNAMO_CONFLICT if the lock was not held all the time.
dynamo_future* dynamo_unlock(dynamo_future* lock);

/// Both set a cursor, which has to be closed also if the future fails. Once the future of a watch
/// is ready, it sees all later changes.
dynamo_future* dynamo_scan(dynamo_client* client, const char* prefix, size_t prefix_size,
                           const dynamo_options* options, dynamo_cursor** cursor);
dynamo_future* dynamo_watch(dynamo_client* client, const char* prefix, size_t prefix_size,
                            const dynamo_options* options, dynamo_cursor** cursor);
/// Gives a key, its values and a context, and a token for a watch. A scan ends with an empty key.
dynamo_future* dynamo_next(dynamo_cursor* cursor);
void dynamo_cursor_close(dynamo_cursor* cursor);

/// Returns whether the future is ready within this time; below 0: waits until it is.
int dynamo_wait(dynamo_future* future, int64_t timeout_ms);
/// Makes it fail soon with DYNAMO_CANCELLED, unless it has its answer.
void dynamo_cancel(dynamo_future* future);
/// Cancels it, and gives up its lock or its update also if it is ready. It does not wait for that.
void dynamo_abandon(dynamo_future* future);
/// A get, put, del, touch, add or compare-and-set goes on; all other calls are cancelled. It waits
/// for the release of a lock that is not abandoned.
void dynamo_free(dynamo_future* future);

// These wait until the future is ready.
dynamo_error dynamo_code(dynamo_future* future);
dynamo_effect dynamo_applied(dynamo_future* future);
/// One line for people; empty after a success.
const char* dynamo_message(dynamo_future* future);
/// The number of values: 0 absent, 1 usual, more: siblings.
size_t dynamo_count(dynamo_future* future);
/// Empty for an index from dynamo_count() on.
dynamo_bytes dynamo_value(dynamo_future* future, size_t index);
/// When that value was written, in milliseconds since 1970, and the time that it has left, or 0.
int64_t dynamo_timestamp_ms(dynamo_future* future, size_t index);
int64_t dynamo_ttl_ms(dynamo_future* future, size_t index);
dynamo_bytes dynamo_context(dynamo_future* future);
dynamo_bytes dynamo_key(dynamo_future* future);
dynamo_bytes dynamo_token(dynamo_future* future);
int64_t dynamo_number(dynamo_future* future);

/// Returns "quorum_not_met" for DYNAMO_QUORUM_NOT_MET.
const char* dynamo_code_name(dynamo_error code);
/// Returns whether the same request can succeed later.
int dynamo_is_retryable(dynamo_error code);
/// Returns the release of the library, such as "0.12.0".
const char* dynamo_version(void);

/// Returns NULL if there is no memory or no descriptor. After a fork the child needs a new one.
dynamo_queue* dynamo_queue_open(void);
/// Readable when a future has entered the queue, until dynamo_queue_take() has returned NULL.
int dynamo_queue_fd(const dynamo_queue* queue);
/// The future, which is not NULL, enters the queue once it is ready.
void dynamo_notify(dynamo_future* future, dynamo_queue* queue);
/// Returns the next future that is ready and was not freed, or NULL.
dynamo_future* dynamo_queue_take(dynamo_queue* queue);
void dynamo_queue_close(dynamo_queue* queue);

#ifdef __cplusplus
}
#endif
// NOLINTEND(modernize-*,readability-identifier-naming)
