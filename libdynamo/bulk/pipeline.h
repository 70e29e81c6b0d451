// Keeps a client's window full, and returns the answers in the order of the requests, in bounded
// memory.
//
//     while (pipeline.has_capacity()) send(key, pipeline.begin(key.size()));
//     client.poll(wait);
//     while (auto answer = pipeline.take()) { ... }
//
// ClientOptions::window limits the requests in flight. An item may be several requests, one after
// the other, or none.
//
// Shape:   bytes() of an Answer returns how much memory it holds
// Threads: that of the client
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

#include "dynamo/client.h"
#include "libdynamo/bulk/inflights.h"

namespace dynamo {

template <typename Answer>
class Pipeline {
  public:
    using Finish = std::function<void(Answer)>;

    /// While an item waits for a timeout, a few windows of later ones can go on.
    explicit Pipeline(const Client& client)
        : Pipeline(client, std::size_t{4} * client.options().window) {}
    /// For items that share their requests.
    Pipeline(const Client& client, std::size_t max_items)
        : client_(&client), held_(max_items, max_held_bytes) {}

    /// Whether another item can begin. The size of an answer is unknown before it arrives, so each
    /// missing one counts as the largest recent one.
    [[nodiscard]] bool has_capacity() const {
        return !held_.is_full(0, running_ * largest_) && client_->has_capacity();
    }
    /// Returns the number of items that were sent and have no answer.
    [[nodiscard]] std::size_t running() const { return running_; }
    /// Whether all answers were taken.
    [[nodiscard]] bool empty() const { return slots_.empty(); }

    /// Opens a slot for an item that holds this many bytes. The returned function takes its
    /// answer, once.
    [[nodiscard]] Finish begin(std::size_t bytes) {
        const std::uint64_t number = first_ + slots_.size();
        slots_.push_back({bytes, std::nullopt});
        held_.add(bytes);
        ++running_;
        return [this, number](Answer answer) {
            Slot& slot = slots_[number - first_];
            const std::size_t size = answer.bytes();
            held_.remove(slot.bytes);
            held_.add(size);
            largest_ = std::max(size, largest_ - largest_ / 64);
            slot = {size, std::move(answer)};
            --running_;
        };
    }

    /// Calls `send` when all earlier items for the key are answered, which can be at once.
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
        held_.remove(slots_.front().bytes);
        slots_.pop_front();
        ++first_;
        return answer;
    }

  private:
    static constexpr std::size_t max_held_bytes = 64U << 20;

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

    const Client* client_;
    Inflights held_;           ///< the slots
    std::deque<Slot> slots_;   ///< items whose answers were not taken yet
    std::uint64_t first_ = 0;  ///< number of slots_.front()
    std::size_t running_ = 0;
    std::size_t largest_ = 0;  ///< largest recent answer
    /// Waiting items, by the key of the one in flight.
    std::unordered_map<std::string, std::deque<std::function<void()>>> waiting_;
};

}  // namespace dynamo
