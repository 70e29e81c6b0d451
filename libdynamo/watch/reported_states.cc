#include "libdynamo/watch/reported_states.h"

#include <algorithm>
#include <utility>

#include "libdynamo/base/hash.h"
#include "libdynamo/base/numbers.h"

namespace dynamo {
namespace {

constexpr std::size_t most_young = 100'000;
/// In a burst of changes their order differs from node to node by about as many.
constexpr std::size_t most_latest = 16;

std::uint64_t joined(std::uint64_t key, std::uint64_t state) {
    Bytes octets;
    append_big_endian(octets, state);
    return checksum(octets, key);
}

}  // namespace

std::uint64_t state_hash(const std::vector<wire::VersionReply>& versions) {
    Bytes dots;
    for (const wire::VersionReply& version : versions) {
        if (version.tombstone) continue;
        dots += version.node + version.birth + ':';
        append_big_endian(dots, version.counter);
        // A sum of additions keeps its dot, and so does a touch.
        append_big_endian(dots,
                          checksum(version.value) + static_cast<std::uint64_t>(version.ends_ms));
    }
    return dots.empty() ? 0 : checksum(dots);
}

std::optional<std::uint64_t> ReportedStates::last_of(std::uint64_t key) const {
    for (const States* states : {&young_, &old_})
        if (const auto found = states->find(key); found != states->end()) return found->second.hash;
    return std::nullopt;
}

bool ReportedStates::knows(BytesView key) const { return last_of(checksum(key)).has_value(); }

std::vector<Bytes> ReportedStates::unconfirmed() const {
    std::vector<Bytes> keys;
    for (const States* states : {&young_, &old_})
        for (const auto& [id, state] : *states)
            if (state.pass != pass_ && !state.key.empty() &&
                (states == &young_ || !young_.contains(id)))
                keys.push_back(state.key);
    std::ranges::sort(keys);
    return keys;
}

bool ReportedStates::is_news(BytesView key, std::uint64_t state) {
    const std::uint64_t id = checksum(key);
    const std::uint64_t now = joined(id, state);
    const auto before = last_of(id);
    const bool known = before ? *before == now : std::ranges::count(latest_, now) > 0;
    if (young_.size() >= most_young) old_ = std::exchange(young_, {});
    young_[id] = {now, pass_, state == 0 ? Bytes() : Bytes(key)};
    if (known) return false;
    // "No value" is a state that comes back, so it must not outlive the next one.
    const std::uint64_t absent = joined(id, 0);
    std::erase_if(latest_, [&](std::uint64_t one) { return one == absent || one == before; });
    latest_.push_back(now);
    if (latest_.size() > most_latest) latest_.pop_front();
    return true;
}

}  // namespace dynamo
