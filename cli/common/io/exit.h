// Prints errors, and chooses the exit code.
//
// An error is one line: what failed, on which node, what to do next. With --format json or ndjson
// it is one object.
//
// Threads: a plain value
#pragma once

#include <string>

#include "dynamo/error.h"

namespace dynamo::cli {

namespace exits {
constexpr int done = 0;
constexpr int no = 1;
constexpr int usage = 2;
constexpr int conflict = 3;
constexpr int maybe_applied = 4;
constexpr int not_applied = 5;
constexpr int refused = 6;
constexpr int partial = 7;
constexpr int server = 8;
constexpr int not_runnable = 126;  ///< of a command, as in a shell
constexpr int not_found = 127;
}  // namespace exits

/// Returns the exit code of the error's code, unless that would deny a write that may have
/// happened.
[[nodiscard]] int exit_status_of(const Error& error);

/// Returns what to do next about an error; empty if its message says everything.
[[nodiscard]] std::string advice_for(const Error& error);

/// Writes messages to stderr.
class Reporter {
  public:
    Reporter(std::string program, bool json) : program_(std::move(program)), json_(json) {}

    /// Prints an error and returns the exit code. `advice` replaces the default advice; `about` is
    /// the key or file concerned.
    int error(const Error& error, const std::string& about = {},
              const std::string& advice = {}) const;
    /// Like error(), for a step that has failed after a successful write.
    int error_after_write(Error error, const std::string& about, const std::string& advice) const;
    /// Prints a usage error and returns the exit code.
    int usage(const Error& error, const std::string& advice = {}) const;
    /// Prints a message for people; nothing with --quiet, and nothing with JSON, where only data
    /// and errors are written.
    void remark(const std::string& text) const;
    /// Prints that a result is incomplete or that data is at risk, also with --quiet; with JSON as
    /// an object.
    void warn(const std::string& text) const;
    /// Prints any other warning; nothing with --quiet, because cron mails whatever a job prints.
    void advise(const std::string& text) const;
    /// Like remark(), and returns exit code 1, "no".
    int no(const std::string& text) const;
    /// Prints what is incomplete, also with --quiet, and returns exit code 7.
    int partial(const std::string& text) const;

    [[nodiscard]] const std::string& program() const { return program_; }
    [[nodiscard]] bool json() const { return json_; }
    /// Returns "dyn.get/1" for dyn-get.
    [[nodiscard]] std::string schema() const;

  private:
    [[nodiscard]] std::string warning_line(const std::string& text) const;

    std::string program_;
    bool json_;
};

}  // namespace dynamo::cli
