// The log writes one line per event to standard error.
//
// Under journald (JOURNAL_STREAM names our standard error) a line begins with its level as "<3>",
// otherwise with the time and the level's name. Control characters are shown as \xNN, so that no
// input can forge a line.
//
// Threads: thread-safe, except for write_rarely(); a line is one write
// Errors:  a line that cannot be written is lost
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "daemon/node/runtime/outbox.h"
#include "dynamo/error.h"

namespace dynamo {

/// "debug", "info", "warning" or "error".
[[nodiscard]] std::string_view name_of(Severity severity);
[[nodiscard]] Result<Severity> severity_from(std::string_view name);

class Log {
  public:
    enum class Form : std::uint8_t { timestamps, journald };

    /// Lines below `least` are dropped. `descriptor` stays the caller's.
    Log(Severity least, int descriptor, Form form);
    /// Writes to standard error, in the form that its reader expects.
    explicit Log(Severity least);

    void write(Severity severity, std::string_view text);
    /// Writes a line whatever the least level is, for scripts that wait for it ("ready").
    void announce(std::string_view text);
    /// Writes at most one line of each kind in ten seconds; the next one says how many were left
    /// out. For events that others can cause as often as they like. One thread only.
    void write_rarely(std::string_view kind, Severity severity, std::string_view text);

  private:
    void write_line(Severity severity, std::string_view text);

    struct Kind {
        std::chrono::steady_clock::time_point next{};
        std::uint64_t left_out = 0;
    };
    Severity least_;
    int descriptor_;
    Form form_;
    std::map<std::string, Kind, std::less<>> kinds_;
};

}  // namespace dynamo
