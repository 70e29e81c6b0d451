// Does this node's copy of a partition count? Its state, and what each state may do.
//
//                  a member confirms          enough other owners        the ring makes this node
//                  the fence number           were copied                an owner of its only list
//     unsure ───────────────────────────────────────────────► whole ◄──────────────────► settled
//     unsure_rebuilding ─────────────► rebuilding ◄─────────►   │ ▲
//                                          ▲      damage        ▼ │ most members are not ahead
//                                          └─────────────── out_of_date
//                                          its data is dropped
//
// The state follows from facts that have one owner each: FenceKeeper has the fence number, Rebuilds
// and the engine know what is incomplete, Membership has the ring. A partition's records and its
// registers are lost and copied separately, so each has a state; LocalStore::may() picks the right
// one. Whether a node is asked at all is a matter of the ring: Routes::serves(). A fallback answers
// from its hints by the same table.
//
// Threads: value type
#pragma once

#include <array>
#include <cstdint>
#include <utility>

namespace dynamo {

enum class CopyState : std::uint8_t {
    /// A member's fence number is two or more ahead, or the own one cannot be read. The node may
    /// have been restored from a backup, and hold values whose tombstones are gone.
    out_of_date,
    /// Both of the next two.
    unsure_rebuilding,
    /// The node has started, and no member has sent its fence number yet. A write could be dropped
    /// with outdated data. Reads go on, so that the last node of a cluster can serve them: answers
    /// carry the fence number, and other nodes ignore those that are too old.
    unsure,
    /// Rows were lost or never arrived. "Absent" from here proves nothing.
    rebuilding,
    /// It has all that this node has acknowledged, and counts as one of a quorum.
    whole,
    /// It is whole, this node is an owner, and the partition does not move.
    settled,
};

enum class CopyUse : std::uint8_t {
    store,      ///< accept a write or a hint
    answer,     ///< count towards R at a coordinator
    vote,       ///< promise and accept for a register
    list,       ///< show its keys and its tree to a client
    be_source,  ///< count as whole for a node that copies or compares it
    /// Act without a coordinator's quorum: count for a client that asks owners itself, remove
    /// tombstones, declare a loss healed.
    act_alone,
};

[[nodiscard]] constexpr bool allows(CopyState state, CopyUse use) {
    constexpr bool yes = true;
    constexpr bool no = false;
    // clang-format off
    constexpr std::array<std::array<bool, 6>, 6> table{{
        // store answer vote list be_source act_alone
        {  no,   no,    no,  no,  no,       no },  // out_of_date
        {  no,   no,    no,  no,  no,       no },  // unsure_rebuilding
        {  no,   yes,   no,  yes, yes,      no },  // unsure
        {  yes,  no,    no,  no,  no,       no },  // rebuilding
        {  yes,  yes,   yes, yes, yes,      no },  // whole
        {  yes,  yes,   yes, yes, yes,      yes},  // settled
    }};
    // clang-format on
    return table[std::to_underlying(state)][std::to_underlying(use)];
}

/// Returns the state of a copy that lacks rows, and would have `state` with them.
[[nodiscard]] constexpr CopyState incomplete(CopyState state) {
    if (state == CopyState::unsure) return CopyState::unsure_rebuilding;
    return allows(state, CopyUse::store) ? CopyState::rebuilding : state;
}

}  // namespace dynamo
