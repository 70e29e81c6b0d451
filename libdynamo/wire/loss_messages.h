// Messages about partitions that may have lost acknowledged writes (daemon/node/runtime/losses.h).
// Part of client_messages.h and peer_messages.h, whose rules apply here too.
//
// Threads: value type
#pragma once

#include <string_view>
#include <vector>

#include "libdynamo/wire/codec.h"
#include "libdynamo/wire/traits.h"

namespace dynamo::wire {

/// The history of one partition. All fields are wall times that only rise; 0: never.
struct Loss {
    std::uint16_t partition = 0;
    std::int64_t lost_ms = 0;      ///< too few owners had a whole copy
    std::int64_t accepted_ms = 0;  ///< an operator has accepted the losses up to this `lost_ms`
    std::int64_t copy_ms = 0;      ///< an owner lost records
    std::int64_t hints_ms = 0;     ///< a fallback lost hints
    std::int64_t healed_ms =
        0;  ///< all owners have made up for a `copy_ms` or `hints_ms` up to this
    bool operator==(const Loss&) const = default;

    static constexpr auto fields(auto&& use) {
        return use(field("partition", &Loss::partition), field("lost_ms", &Loss::lost_ms),
                   field("accepted_ms", &Loss::accepted_ms), field("copy_ms", &Loss::copy_ms),
                   field("hints_ms", &Loss::hints_ms), field("healed_ms", &Loss::healed_ms));
    }
};

/// An owner has lost records and has copied them from the others, who may have lacked a write.
struct RestoredCopy {
    std::uint16_t partition = 0;
    Bytes owner;               ///< its id
    std::int64_t copy_ms = 0;  ///< what it made the partition's `copy_ms`

    static constexpr auto fields(auto&& use) {
        return use(field("partition", &RestoredCopy::partition), bin("owner", &RestoredCopy::owner),
                   field("copy_ms", &RestoredCopy::copy_ms));
    }
};

/// All that the sender knows, for another member to merge.
struct LossTable {
    std::vector<Loss> losses;
    std::vector<RestoredCopy> restored{};  ///< since their partitions were healed

    static constexpr auto fields(auto&& use) {
        return use(field("losses", &LossTable::losses), field("restored", &LossTable::restored));
    }
};

/// Partitions with the same history.
struct LossGroup {
    Loss loss;
    Bytes others;  ///< a set of partitions (libdynamo/ring/partition_set.h), or empty

    static constexpr auto fields(auto&& use) {
        return use(field("loss", &LossGroup::loss), bin("others", &LossGroup::others));
    }
};

/// A LossTable in fewer bytes: one lost disk can have held hints for every partition.
struct LossGroups {
    std::vector<LossGroup> groups;
    std::vector<RestoredCopy> restored{};

    static constexpr auto fields(auto&& use) {
        return use(field("groups", &LossGroups::groups), field("restored", &LossGroups::restored));
    }
};

struct LostPartition {
    std::uint16_t partition = 0;
    std::int64_t since_ms = 0;  ///< when the loss was found
    bool operator==(const LostPartition&) const = default;

    static constexpr auto fields(auto&& use) {
        return use(field("partition", &LostPartition::partition),
                   field("since_ms", &LostPartition::since_ms));
    }
};

/// Returns the lost partitions that this one node knows of, and a page of the keys in them that it
/// knows only by name.
struct LostRequest {
    Bytes first;  ///< `next` of the previous page; empty: the first page

    static constexpr std::string_view op = "lost";
    static constexpr auto fields(auto&& use) { return use(bin("first", &LostRequest::first)); }
};

struct LostReply {
    std::vector<LostPartition> partitions;
    std::vector<Bytes> keys;
    Bytes next;  ///< start of the next page; empty: this is the last

    static constexpr Traits traits{.shows_records = true};
    static constexpr auto fields(auto&& use) {
        return use(field("partitions", &LostReply::partitions), bin("keys", &LostReply::keys),
                   bin("next", &LostReply::next));
    }
};

/// Accepts these losses, and none that was found later.
struct AcceptLossRequest {
    std::vector<LostPartition> partitions;

    static constexpr Traits traits{.by_admins = true};
    static constexpr std::string_view op = "accept_loss";
    static constexpr auto fields(auto&& use) {
        return use(field("partitions", &AcceptLossRequest::partitions));
    }
};

struct AcceptLossReply {
    std::vector<LostPartition> partitions;  ///< that are still lost

    static constexpr Traits traits{.shows_records = true};
    static constexpr auto fields(auto&& use) {
        return use(field("partitions", &AcceptLossReply::partitions));
    }
};

}  // namespace dynamo::wire
