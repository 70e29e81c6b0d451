// Keeps many requests in flight and takes their answers in the order of the requests, in bounded
// memory.
//
// The size of an answer is unknown before it arrives, so the largest recent one limits the number
// of further requests.
//
// Threads: one owner
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "dynamo/client.h"

namespace dynamo::cli {

template <typename Answer>
class Window {
  public:
    struct Slot {
        std::uint64_t number = 0;
        std::string key;
        KeyState given;  ///< kept until the answer arrives
        std::optional<Result<Answer>> answer;
    };

    /// Whether another request can be sent.
    [[nodiscard]] bool has_room() const {
        const std::size_t each = std::max(largest_, std::size_t{1});
        const auto most = std::clamp<std::size_t>(most_bytes / each, 1, most_slots);
        return slots_.size() < most && bytes_ < most_bytes;
    }
    [[nodiscard]] bool empty() const { return slots_.empty(); }

    /// Opens a slot. The returned function takes its answer.
    [[nodiscard]] std::function<void(Result<Answer>)> open(Slot slot) {
        const std::uint64_t place = first_ + slots_.size();
        note(slot.given.octets.size());
        slots_.push_back(std::move(slot));
        return [this, place](Result<Answer> answer) {
            if constexpr (requires { answer->octets; }) {
                note(answer ? answer->octets.size() : 0);
            }
            slots_[place - first_].answer = std::move(answer);
        };
    }
    /// Returns the oldest slot if it is answered.
    [[nodiscard]] std::optional<Slot> take() {
        if (slots_.empty() || !slots_.front().answer) {
            return std::nullopt;
        }
        Slot slot = std::move(slots_.front());
        slots_.pop_front();
        ++first_;
        bytes_ -= slot.given.octets.size();
        if constexpr (requires { (*slot.answer)->octets; }) {
            bytes_ -= *slot.answer ? (*slot.answer)->octets.size() : 0;
        }
        return slot;
    }

  private:
    static constexpr std::size_t most_slots = 128;
    static constexpr std::size_t most_bytes = 64u << 20;

    void note(std::size_t octets) {
        bytes_ += octets;
        largest_ = std::max(octets, largest_ - largest_ / 64);
    }

    std::deque<Slot> slots_;
    std::uint64_t first_ = 0;  ///< number of slots_.front()
    std::size_t bytes_ = 0;    ///< bytes held in slots
    std::size_t largest_ = 0;  ///< largest recent answer
};

}  // namespace dynamo::cli
