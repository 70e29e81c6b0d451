// Keeps many requests in flight in bounded memory. Answers are taken in the order of the requests,
// and requests for one key are sent one after another.
//
//     auto finish = requests.begin(line.size());
//     requests.in_turn(key, finish, [&](auto finish) { client.put_async(..., finish); });
//     while (auto answer = requests.take()) { ... }
//
// The size of an answer is unknown before it arrives, so the largest recent one limits the number
// of further requests.
//
// Shape:   bytes() of an Answer returns how much memory it holds
// Threads: one owner
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>

namespace dynamo::cli {

template <typename Answer>
class Requests {
  public:
    using Finish = std::function<void(Answer)>;

    explicit Requests(std::size_t most_running) : most_running_(most_running) {}

    /// Whether another request can start.
    [[nodiscard]] bool has_room() const {
        // Answers that wait for an earlier one, and requests that wait for their turn, use memory
        // too.
        const std::size_t most_held = 4 * most_running_;
        const std::size_t expected = running_ * largest_;
        return running_ < most_running_ && slots_.size() < most_held && bytes_ < most_bytes &&
               (running_ == 0 || expected < most_bytes);
    }
    /// Number of requests without an answer.
    [[nodiscard]] std::size_t running() const { return running_; }

    /// Opens a slot for a request that holds this many bytes. The returned function takes its
    /// answer, once.
    [[nodiscard]] Finish begin(std::size_t bytes) {
        const std::uint64_t number = first_ + slots_.size();
        slots_.push_back({bytes, std::nullopt});
        bytes_ += bytes;
        ++running_;
        return [this, number](Answer answer) {
            Slot& slot = slots_[number - first_];
            const std::size_t size = answer.bytes();
            bytes_ += size - slot.bytes;
            largest_ = std::max(size, largest_ - largest_ / 64);
            slot = {size, std::move(answer)};
            --running_;
        };
    }

    /// Calls `send` when all earlier requests for the key are answered, which can be at once.
    void in_turn(const std::string& key, const Finish& finish, std::function<void(Finish)> send) {
        auto go = [this, key, finish, send = std::move(send)] {
            send([this, key, finish](Answer answer) {
                finish(std::move(answer));
                go_on_with(key);
            });
        };
        const auto [queue, is_first] = waiting_.try_emplace(key);
        if (is_first) {
            go();
        } else {
            --running_;
            queue->second.push_back(std::move(go));
        }
    }

    /// Returns the oldest answer that was not taken yet, if it has arrived.
    [[nodiscard]] std::optional<Answer> take() {
        if (slots_.empty() || !slots_.front().answer) {
            return std::nullopt;
        }
        std::optional<Answer> answer = std::move(slots_.front().answer);
        bytes_ -= slots_.front().bytes;
        slots_.pop_front();
        ++first_;
        return answer;
    }

  private:
    static constexpr std::size_t most_bytes = 64u << 20;

    struct Slot {
        std::size_t bytes = 0;
        std::optional<Answer> answer;
    };

    void go_on_with(const std::string& key) {
        const auto queue = waiting_.find(key);
        if (queue->second.empty()) {
            waiting_.erase(queue);
            return;
        }
        const auto go = std::move(queue->second.front());
        queue->second.pop_front();
        ++running_;
        go();
    }

    std::size_t most_running_;
    std::deque<Slot> slots_;   ///< requests whose answers were not taken yet
    std::uint64_t first_ = 0;  ///< number of slots_.front()
    std::size_t running_ = 0;
    std::size_t bytes_ = 0;    ///< bytes held in slots
    std::size_t largest_ = 0;  ///< largest recent answer
    /// Waiting requests, by the key of the request in flight.
    std::unordered_map<std::string, std::deque<std::function<void()>>> waiting_;
};

}  // namespace dynamo::cli
