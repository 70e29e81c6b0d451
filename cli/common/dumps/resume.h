// Saves the progress of a load in a file, so that another run can continue.
//
// The file has the number of records that are in the cluster, counted from the first one, and the
// root hash over them, which identifies the dump. It is replaced as a whole, so a killed run leaves
// the previous state. Some records are then merged again, which changes nothing.
//
// Threads: one owner
// Errors:  bad_request
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "dynamo/error.h"

namespace dynamo::cli {

class ResumeNote {
  public:
    /// Reads the progress of an earlier run. Without a `path` nothing is saved.
    [[nodiscard]] static Result<ResumeNote> open(std::string path);

    /// Refuses the progress of a run that had another `job`: cluster and kind of load.
    [[nodiscard]] Result<void> bind(const std::string& job);

    /// Number of records that need not be loaded, if they have this root hash.
    [[nodiscard]] std::uint64_t done() const { return done_; }
    [[nodiscard]] const std::string& root() const { return root_; }

    /// Saves the progress, at most once per second, or at once with `now`.
    [[nodiscard]] Result<void> note(std::uint64_t done, const std::string& root, bool now);
    /// Removes the file when the load is complete.
    [[nodiscard]] Result<void> forget() const;

  private:
    explicit ResumeNote(std::string path) : path_(std::move(path)) {}

    std::string path_;
    std::uint64_t done_ = 0;
    std::string root_;
    std::string job_;  ///< older releases wrote none
    std::chrono::steady_clock::time_point written_ = std::chrono::steady_clock::now();
};

}  // namespace dynamo::cli
