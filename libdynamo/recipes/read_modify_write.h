// Reads a key, and writes what is made of it. Updates, merges and dyn-redis all go this way.
//
//     read ──► modify ──► put or delete ──► on_written
//      ▲         │             ▲                │
//      └─────────┴─────────────┴────────────────┴──► end
//
// The write has the context of the read, so on a strongly consistent key it is a compare-and-set.
// It has the expiry that was read, in cluster time, so this host's clock cannot move it.
//
// Threads: that of the Io
// Errors:  those that the Modifier returns; it sees all errors of requests
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "libdynamo/async/io.h"

namespace dynamo::recipes {

/// What a read-modify-write does next.
struct Next {
    enum class Kind : std::uint8_t { end, read, put, remove };
    Kind kind = Kind::end;
    const std::string* value = nullptr;                 ///< of a put; the Modifier owns it
    std::optional<std::chrono::milliseconds> ttl = {};  ///< none: keeps the expiry
    bool overwrites = false;  ///< also replaces what was written since the read
    unsigned w = 0;
    std::chrono::milliseconds timeout{0};
};

class Modifier {
  public:
    Modifier() = default;
    Modifier(const Modifier&) = delete;
    Modifier& operator=(const Modifier&) = delete;
    virtual ~Modifier() = default;

    virtual async::Task<Result<Got>> read() = 0;
    /// It may take the bytes of the values. After an error it cannot write.
    virtual async::Task<Result<Next>> modify(Result<Got>& got) = 0;
    virtual async::Task<Result<Next>> on_written(const Got& got, const Result<Stored>& stored) = 0;
};

/// The arguments must live until it ends.
async::Task<Result<void>> read_modify_write(async::Io& io, const std::string& key,
                                            Modifier& modifier);

}  // namespace dynamo::recipes
