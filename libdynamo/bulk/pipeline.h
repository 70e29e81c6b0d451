// The loop of all bulk work: keeps a client's window full, and returns the answers in the order of
// the requests, in bounded memory.
//
//     pipeline.run([&] { send(key, pipeline.begin(key.size())); return Feed::more(); },
//                  [&] { while (auto answer = pipeline.take()) { ... } });
//
// ClientOptions::window limits the requests in flight. With waiting.h the client sends only as many
// as the cluster takes. An item may be several requests, one after the other, or none.
//
// Shape:   bytes() of an Answer returns how much memory it holds
// Threads: that of the client
#pragma once

#include <algorithm>
#include <chrono>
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

/// What the source of a pipeline has done when it was asked for an item.
struct Feed {
    bool is_at_end = false;
    /// It has no item now, and is asked again after this time at most.
    std::optional<std::chrono::microseconds> pause = {};

    /// It has begun or skipped an item.
    [[nodiscard]] static Feed more() { return {}; }
    [[nodiscard]] static Feed later(std::chrono::microseconds time) { return {false, time}; }
    [[nodiscard]] static Feed end() { return {true}; }
};

template <typename Answer>
class Pipeline {
  public:
    using Finish = std::function<void(Answer)>;
    /// Begins one item at most.
    using Source = std::function<Result<Feed>()>;
    /// Calls take() until it returns none.
    using Sink = std::function<Result<void>()>;

    /// While an item waits for a timeout, a few windows of later ones can go on.
    explicit Pipeline(Client& client)
        : Pipeline(client, std::size_t{4} * client.options().window) {}
    /// For items that share their requests. `flush` sends those that wait for further items.
    Pipeline(Client& client, std::size_t max_items, std::function<void()> flush = {})
        : client_(&client), flush_(std::move(flush)), held_(max_items, max_held_bytes) {}

    /// Runs all items of the source. After an error of the source it still finishes those that
    /// have begun; an error of the sink ends it at once.
    [[nodiscard]] Result<void> run(const Source& source, const Sink& sink) {
        Result<Feed> fed = fill(source);
        for (; fed && !fed->is_at_end; fed = fill(source))
            if (auto taken = advance(*fed->pause, sink); !taken) return taken;
        const Result<void> drained = drain(sink);
        return fed ? drained : std::unexpected(fed.error());
    }
    /// For a caller that finds the items by itself: call it before each, and drain() at the end.
    [[nodiscard]] Result<void> await_capacity(const Sink& sink) {
        Result<void> taken = has_capacity() ? Result<void>() : sink();
        while (taken && !has_capacity()) taken = advance(max_pause, sink);
        return taken;
    }
    [[nodiscard]] Result<void> drain(const Sink& sink) {
        Result<void> taken = sink();
        while (taken && !empty()) taken = advance(max_pause, sink);
        return taken;
    }

    /// Whether another item can begin. The size of an answer is unknown before it arrives, so each
    /// missing one counts as the largest recent one.
    [[nodiscard]] bool has_capacity() const {
        return !held_.is_full(0, running_ * largest_) && client_->has_capacity();
    }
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
    /// Progress and Ctrl-C are noticed so often.
    static constexpr std::chrono::microseconds max_pause = std::chrono::milliseconds(50);
    /// Only a poll sends, so the nodes would be idle while a large window is filled.
    static constexpr unsigned items_between_polls = 256;

    struct Slot {
        std::size_t bytes = 0;
        std::optional<Answer> answer;
    };

    /// Returns the end, or a pause.
    [[nodiscard]] Result<Feed> fill(const Source& source) {
        for (unsigned items = 0; has_capacity(); ++items) {
            if (items == items_between_polls) return Feed::later({});
            if (auto fed = source(); !fed || fed->is_at_end || fed->pause) return fed;
        }
        return Feed::later(max_pause);
    }

    [[nodiscard]] Result<void> advance(std::chrono::microseconds pause, const Sink& sink) {
        if (flush_ && pause.count() > 0) flush_();
        // An item may have ended without a request.
        if (!slots_.empty() && slots_.front().answer) pause = {};
        client_->poll(std::min(pause, max_pause));
        return sink();
    }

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

    Client* client_;
    std::function<void()> flush_;
    Inflights held_;           ///< the slots
    std::deque<Slot> slots_;   ///< items whose answers were not taken yet
    std::uint64_t first_ = 0;  ///< number of slots_.front()
    std::size_t running_ = 0;
    std::size_t largest_ = 0;  ///< largest recent answer
    /// Waiting items, by the key of the one in flight.
    std::unordered_map<std::string, std::deque<std::function<void()>>> waiting_;
};

}  // namespace dynamo
