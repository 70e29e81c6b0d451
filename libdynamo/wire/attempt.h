// What a client says about one attempt of a put, delete or addition (man/dynamo-wire.7).
//
// A write without a context replaces what its coordinator reads. So the coordinator must not read
// after the caller has stopped waiting, and may have written again. The attempts of one call do not
// overlap: the next is sent when the last has been answered, or when its deadline has passed.
//
// Threads: value type
#pragma once

#include <cstdint>
#include <string_view>

#include "libdynamo/wire/codec.h"

namespace dynamo::wire {

struct Attempt {
    /// In the steady time of the receiver: from then on it makes no new version. 0: none.
    std::uint64_t deadline_us = 0;
    /// Random, and the same in all attempts of a call. 0: the write is never resent.
    std::uint64_t call = 0;
    /// When the call began, in cluster time. The same in all attempts.
    std::int64_t began_ms = 0;
    /// Not 0: an earlier attempt may have been applied, and the first was sent so long ago.
    std::uint64_t age_ms = 0;
    /// An earlier resend may have been applied too.
    bool follows_resend = false;

    [[nodiscard]] bool is_resend() const { return age_ms != 0; }
    static constexpr auto fields(auto&& use) {
        return use(field("deadline_us", &Attempt::deadline_us), field("call", &Attempt::call),
                   field("began_ms", &Attempt::began_ms), field("age_ms", &Attempt::age_ms),
                   field("follows_resend", &Attempt::follows_resend));
    }
};

/// In HelloReply::features: all members know attempts, so writes can be resent.
inline constexpr std::string_view resend_feature = "resend";
/// The same for ordinary keys: their versions name calls. Without it only those of strongly
/// consistent keys are resent.
inline constexpr std::string_view calls_feature = "calls";
/// In ErrorReply::applied, only for a resend: neither it nor an earlier attempt has an effect.
inline constexpr std::string_view applied_never = "never";

}  // namespace dynamo::wire
