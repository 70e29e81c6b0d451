// The runs of a load that have arrived and are not stored yet.
//
// A load sends megabytes at once, and each run takes milliseconds. The loop stores a few in each
// iteration, so that the gets and puts of others go first. While those come, it also rests after
// each step: the system runs a thread that has slept before one that has not.
//
// Shape:   bounded in bytes and in runs; beyond that the loop stores them without a pause
// Threads: event loop only
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <utility>
#include <variant>

#include "daemon/node/runtime/outbox.h"
#include "libdynamo/base/time.h"
#include "libdynamo/wire/frames.h"

namespace dynamo {

class WaitingRuns {
  public:
    struct Run {
        ClientHandle client;
        wire::Request request;
        std::size_t bytes = 0;
    };

    static constexpr std::size_t max_runs = 4096;
    static constexpr std::size_t max_bytes = 16U << 20;

    /// `request` must be a MergeRunRequest.
    void add(ClientHandle client, wire::Request request) {
        const auto& run = std::get<wire::MergeRunRequest>(request.body);
        std::size_t bytes = run.news.size() * sizeof(std::uint32_t);
        for (const Bytes& key : run.keys) bytes += sizeof(Bytes) + key.size();
        for (const Bytes& state : run.states) bytes += sizeof(Bytes) + state.size();
        bytes_ += bytes;
        loader_ = client;
        runs_.push_back({client, std::move(request), bytes});
    }
    [[nodiscard]] Run take_oldest() {
        Run oldest = std::move(runs_.front());
        runs_.pop_front();
        bytes_ -= oldest.bytes;
        return oldest;
    }

    /// This client has sent a get or a put.
    void note_request(ClientHandle client, Instant now) {
        if (client != loader_) others_until_ = now + others_memory;
    }
    void note_step(Instant began, Instant ended) {
        rests_until_ = ended;
        if (ended < others_until_)
            rests_until_ += std::min((ended - began) * rest_factor, longest_rest);
    }

    /// Returns when the next run is to be stored.
    [[nodiscard]] Instant due_at() const {
        if (runs_.empty()) return Instant::max();
        return is_overfull() ? Instant{} : rests_until_;
    }
    [[nodiscard]] bool empty() const { return runs_.empty(); }
    [[nodiscard]] bool is_overfull() const { return runs_.size() > max_runs || bytes_ > max_bytes; }

  private:
    static constexpr Duration others_memory = std::chrono::milliseconds(100);
    static constexpr int rest_factor = 4;
    static constexpr Duration longest_rest = std::chrono::milliseconds(10);

    std::deque<Run> runs_;
    ClientHandle loader_ = 0;  ///< of the last run
    Instant others_until_;
    Instant rests_until_;
    std::size_t bytes_ = 0;
};

}  // namespace dynamo
