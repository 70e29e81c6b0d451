#include "libdynamo/version/calls.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "libdynamo/base/numbers.h"

namespace dynamo {
namespace {

constexpr unsigned call_number_bits = 8 * CallId::number_bytes;
constexpr std::uint64_t call_number_mask = (std::uint64_t{1} << call_number_bits) - 1;
constexpr unsigned call_time_shift = 64 - 8 * CallId::time_bytes;

/// Each write stores and sends the whole list, so a long one is kept only for the default timeout.
constexpr std::size_t max_recent_calls = 256;
constexpr std::size_t few_recent_calls = 8;
constexpr WallMs max_age_of_many_calls_ms = 2000;

}  // namespace

CallId CallId::of(std::uint64_t call, WallMs began_ms) {
    if (call == 0) return {};
    return {std::clamp<WallMs>(began_ms, 1, max_ms), (call << 1) & call_number_mask};
}

Dot CallId::resend_mark() const {
    return {{resend_node, number | 1}, static_cast<std::uint64_t>(began_ms)};
}

void CallId::append_to(Bytes& out) const {
    const auto time = static_cast<std::uint64_t>(began_ms);
    const std::uint64_t head = detail::ordered(time << call_time_shift, std::endian::big);
    const std::uint64_t tail = detail::ordered(time << call_number_bits | number, std::endian::big);
    std::array<char, bytes> packed{};
    std::memcpy(packed.data(), &head, sizeof head);
    std::memcpy(packed.data() + bytes - sizeof tail, &tail, sizeof tail);
    out.append(packed.data(), packed.size());
}

CallId CallId::at(BytesView bytes, std::size_t offset) {
    const std::uint64_t head = big_endian_at(bytes, offset);
    const std::uint64_t tail = big_endian_at(bytes, offset + CallId::bytes - sizeof head);
    return {static_cast<WallMs>(head >> call_time_shift), tail & call_number_mask};
}

std::optional<RecentCalls> RecentCalls::from(WallMs forgotten_ms, BytesView packed) {
    if (packed.size() % CallId::bytes != 0 || packed.size() > max_recent_calls * CallId::bytes)
        return std::nullopt;
    CallId before{0, call_number_mask};
    for (std::size_t offset = 0; offset < packed.size(); offset += CallId::bytes) {
        const CallId call = CallId::at(packed, offset);
        if (call <= before) return std::nullopt;
        before = call;
    }
    RecentCalls calls;
    calls.forgotten_ms_ = forgotten_ms;
    if (packed.empty()) return calls;
    // Mostly a write adds one.
    calls.packed_.resize_and_overwrite(packed.size() + CallId::bytes, [&](char* room, std::size_t) {
        return packed.copy(room, packed.size());
    });
    return calls;
}

std::size_t RecentCalls::rank_of(const CallId& call) const {
    std::size_t low = 0;
    std::size_t high = size();
    while (low < high) {
        const std::size_t middle = (low + high) / 2;
        if ((*this)[middle] < call)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

bool RecentCalls::has(const CallId& call) const {
    const std::size_t rank = rank_of(call);
    return rank < size() && (*this)[rank] == call;
}

WallMs RecentCalls::last_ms() const {
    return packed_.empty() ? forgotten_ms_ : std::max(forgotten_ms_, (*this)[size() - 1].began_ms);
}

void RecentCalls::add(const CallId& call) {
    if (call.is_none()) return;
    if (packed_.empty() || (*this)[size() - 1] < call) {
        call.append_to(packed_);
    } else if (const std::size_t rank = rank_of(call); (*this)[rank] != call) {
        Bytes one;
        call.append_to(one);
        packed_.insert(rank * CallId::bytes, one);
    }
    keep_last(max_recent_calls);
}

void RecentCalls::join(const RecentCalls& other, WallMs forgotten_ms) {
    forgotten_ms_ = forgotten_ms;
    if (other.packed_.starts_with(packed_)) {
        packed_.append(other.packed().substr(packed_.size()));
    } else if (!other.packed_.empty()) {
        Bytes both;
        both.reserve(packed_.size() + other.packed_.size());
        BytesView ours = packed_;
        BytesView theirs = other.packed_;
        while (!ours.empty() && !theirs.empty()) {
            const auto order = CallId::at(ours, 0) <=> CallId::at(theirs, 0);
            both += (std::is_lt(order) ? ours : theirs).substr(0, CallId::bytes);
            if (std::is_lteq(order)) ours.remove_prefix(CallId::bytes);
            if (std::is_gteq(order)) theirs.remove_prefix(CallId::bytes);
        }
        both.append(ours).append(theirs);
        packed_ = std::move(both);
    }
    keep_last(max_recent_calls);
}

void RecentCalls::forget_until(WallMs began_ms) {
    forgotten_ms_ = std::max(forgotten_ms_, std::min(began_ms, CallId::max_ms));
    if (!packed_.empty())
        packed_.erase(0, rank_of({began_ms, call_number_mask + 1}) * CallId::bytes);
}

void RecentCalls::keep_last(std::size_t count) {
    if (size() <= count) return;
    const std::size_t dropped = size() - count;
    forgotten_ms_ = std::max(forgotten_ms_, (*this)[dropped - 1].began_ms);
    packed_.erase(0, dropped * CallId::bytes);
}

void RecentCalls::trim(WallMs now) {
    forget_until(now - max_call_age_ms);
    if (size() <= few_recent_calls) return;
    const std::size_t young = size() - rank_of({now - max_age_of_many_calls_ms, 0});
    keep_last(std::max(young, few_recent_calls));
}

}  // namespace dynamo
