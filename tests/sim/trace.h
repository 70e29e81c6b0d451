// The trace: everything that happens in a run, folded into one number, and printed when asked for.
//
// Threads: one
#pragma once

#include <cstdint>
#include <cstdio>
#include <string>

#include "libdynamo/base/random.h"
#include "libdynamo/base/time.h"

namespace dynamo::sim {

class Trace {
  public:
    enum class Mode : std::uint8_t {
        hash,   ///< only the number
        print,  ///< every line to standard output
    };
    class Listener {
      public:
        virtual ~Listener() = default;
        virtual void hear(const std::string& line) = 0;
    };
    explicit Trace(Mode mode) : mode_(mode) {}

    /// It gets every line from now on, in either mode. Null ends that.
    void listen(Listener* listener) { listener_ = listener; }

    /// Folds in one event: its kind and what tells it from others.
    void fold(std::uint64_t kind, std::uint64_t a, std::uint64_t b) {
        hash_ = Random(hash_ ^ Random(kind * 31 + a).bits() ^ (b * 0x9e3779b97f4a7c15ULL)).bits();
    }
    [[nodiscard]] std::uint64_t hash() const { return hash_; }

    /// Whether lines are wanted; making them costs more than the run.
    [[nodiscard]] bool wordy() const { return mode_ == Mode::print || listener_ != nullptr; }
    void say(Instant when, const std::string& line) {
        const auto us = when.time_since_epoch().count();
        if (mode_ == Mode::print)
            std::printf("%8lld.%06lld  %s\n", static_cast<long long>(us / 1000000),
                        static_cast<long long>(us % 1000000), line.c_str());
        if (listener_ != nullptr) listener_->hear(line);
    }

  private:
    Mode mode_;
    std::uint64_t hash_ = 0;
    Listener* listener_ = nullptr;
};

}  // namespace dynamo::sim
