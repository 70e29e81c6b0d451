// Decides when reads begin, so that a client that asks for many large values at once, or does not
// fetch its replies, waits itself, and not the others.
//
// Every owner works for milliseconds on a read of a large value, and owners answer in the order in
// which they were asked. So only a few such reads are in progress together, and the clients that
// want more take turns. A value's size is known when its read has begun: so a client without a
// large read in progress begins at once, unless so many clients do that that memory would run out.
//
//     begins ──► holds a large value ──► replied
//       ▲
//       └── waits, if its client holds large values already and all together hold too much,
//           or while its client is slow: it has not fetched the replies that it was sent
//
// A slow client waits with small reads too: nobody would take the replies. Replies leave when all
// that the loop has begun is done, so between two sendings only little is read for clients that
// hold large values.
//
// Shape:   bytes of states; small ones are not counted
// Threads: event loop only
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <utility>

#include "daemon/node/runtime/outbox.h"

namespace dynamo {

class ReadTurns {
  public:
    static constexpr std::size_t large = 64u << 10;
    /// Bytes that all clients together may hold.
    static constexpr std::size_t most_bytes = 4u << 20;
    /// Bytes after which no further large value is read before the replies are sent.
    static constexpr std::size_t most_before_sending = 1u << 20;
    /// The same with the first reads of clients. A read that one node answers alone ends at once,
    /// so each of those is a first one.
    static constexpr std::size_t most_at_first = 32u << 20;
    /// Reads that may wait before the clients with the most are refused. They count among the
    /// node's requests in progress, so without a limit one client could take all places.
    static constexpr std::size_t most_waiting = 16384;

    /// The `shards` of a node divide `most_at_first` and `most_waiting`.
    explicit ReadTurns(unsigned shards) : shards_(shards) {}

    /// Returns whether the client has its share of the reads that wait. Shares shrink with each
    /// client, so that even thousands of them add only about twice `most_waiting`.
    [[nodiscard]] bool is_full_for(ClientHandle client) const {
        const std::size_t most = most_waiting / shards_;
        if (waiting_reads_ < most) return false;
        const auto own = waiting_.find(client);
        return own != waiting_.end() && own->second.size() >= most / 4 / waiting_.size();
    }
    /// Returns whether the client fetches its replies, and none of its reads waits.
    [[nodiscard]] bool is_next(ClientHandle client) const {
        return !waiting_.contains(client) && !slow_.contains(client);
    }
    /// Returns whether the read may begin at once. Otherwise take_next() names it when it may.
    [[nodiscard]] bool enter(ClientHandle client, std::uint64_t read) {
        const bool is_next = this->is_next(client);
        const bool is_first = !held_by_.contains(client);
        if (is_next && is_first && std::max(held_, begun_) < most_at_first / shards_) return true;
        if (is_next && held_ < most_bytes && !has_read_much()) return true;
        waiting_[client].push_back(read);
        ++waiting_reads_;
        return false;
    }
    /// A read has found a state of this size. Returns the bytes to release() when it has replied.
    [[nodiscard]] std::size_t hold(ClientHandle client, std::size_t bytes) {
        if (bytes < large) return 0;
        held_ += bytes;
        held_by_[client] += bytes;
        begun_ += bytes;
        return bytes;
    }
    void release(ClientHandle client, std::size_t bytes) {
        if (bytes == 0) return;
        held_ -= bytes;
        const auto share = held_by_.find(client);
        share->second -= bytes;
        if (share->second == 0) held_by_.erase(share);
    }

    void slow(ClientHandle client, bool is_slow) {
        if (is_slow)
            slow_.insert(client);
        else
            slow_.erase(client);
    }

    /// Returns whether a read may begin that has waited.
    [[nodiscard]] bool has_next() const {
        return held_ < most_bytes &&
               std::ranges::any_of(
                   waiting_,
                   [this](const auto& of_client) { return !slow_.contains(of_client.first); });
    }
    /// Returns whether other clients should get their replies before more is read.
    [[nodiscard]] bool has_read_much() const { return begun_ >= most_before_sending; }
    void on_sent() { begun_ = 0; }
    /// Returns a read that may begin now, of another client each time; 0 if there is none.
    [[nodiscard]] std::uint64_t take_next() {
        if (!has_next() || has_read_much()) return 0;
        auto next = waiting_.upper_bound(last_);
        for (;; ++next) {
            if (next == waiting_.end()) next = waiting_.begin();
            if (!slow_.contains(next->first)) break;
        }
        last_ = next->first;
        const std::uint64_t read = next->second.front();
        next->second.pop_front();
        --waiting_reads_;
        if (next->second.empty()) waiting_.erase(next);
        return read;
    }
    /// The client has disconnected. Returns its reads that have not begun.
    [[nodiscard]] std::deque<std::uint64_t> leave(ClientHandle client) {
        slow_.erase(client);
        auto left = waiting_.extract(client);
        if (left.empty()) return {};
        waiting_reads_ -= left.mapped().size();
        return std::move(left.mapped());
    }

  private:
    unsigned shards_;
    std::map<ClientHandle, std::deque<std::uint64_t>> waiting_;
    std::size_t waiting_reads_ = 0;
    std::set<ClientHandle> slow_;
    std::map<ClientHandle, std::size_t> held_by_;
    std::size_t held_ = 0;
    std::size_t begun_ = 0;  ///< bytes, since replies were sent
    ClientHandle last_ = 0;  ///< whose turn it was
};

}  // namespace dynamo
