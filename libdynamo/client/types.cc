#include "dynamo/types.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <type_traits>
#include <utility>

#include "libdynamo/base/bytes.h"

namespace dynamo {

std::string to_text(const ContextToken& token) { return to_base64(token.octets); }

Result<ContextToken> context_from_text(std::string_view text) {
    constexpr std::string_view white_space = " \t\r\n";
    const auto first = text.find_first_not_of(white_space);
    if (first == std::string_view::npos) return ContextToken{};
    const auto last = text.find_last_not_of(white_space);
    ContextToken token;
    if (!from_base64(text.substr(first, last - first + 1), token.octets))
        return fail(Code::bad_context,
                    "the context is not base64; pass exactly what a get or put printed");
    return token;
}

// Values of `other` stay with `other`: a copy has none to pass on.
Legacy::Legacy(const Legacy& /*other*/) noexcept {}

// Moved versions stay at their place in memory, and pointers to them now belong to their new Got.
Legacy::Legacy(Legacy&& other) noexcept : heir_(std::exchange(other.heir_, nullptr)) {}

// NOLINTNEXTLINE(bugprone-unhandled-self-assignment): nothing is assigned
Legacy& Legacy::operator=(const Legacy& /*other*/) noexcept { return *this; }

Legacy& Legacy::operator=(Legacy&& other) noexcept {
    if (this != &other) delete std::exchange(heir_, std::exchange(other.heir_, nullptr));
    return *this;
}

/// The last member of a Got is destroyed first, so the versions still exist.
Legacy::~Legacy() {
    static_assert(std::is_standard_layout_v<Got>);
    const std::unique_ptr<Heir> heir(heir_);
    if (!heir || heir->use_count() == 1) return;
    auto* got = reinterpret_cast<Got*>(reinterpret_cast<std::byte*>(this) - offsetof(Got, legacy));
    // Moving a vector leaves its elements in place, so pointers to them stay valid.
    **heir = std::move(got->versions);
}

Legacy::Heir Legacy::heir() const {
    // Two threads may read one answer: the first one creates the heir.
    const std::atomic_ref<Heir*> shared(heir_);
    Heir* known = shared.load();
    if (!known) {
        auto made = std::make_unique<Heir>(std::make_shared<std::vector<Version>>());
        if (shared.compare_exchange_strong(known, made.get())) known = made.release();
    }
    return *known;
}

Values Got::values() const {
    Values live;
    for (const Version& version : versions) {
        const auto is_same = [&version](const Version* other) {
            return other->value == version.value;
        };
        if (version.tombstone) continue;
        // Readers get a value until the last of its equal siblings expires.
        const auto same = std::ranges::find_if(live, is_same);
        if (same == live.end())
            live.push_back(&version);
        else if ((*same)->ends_ms != 0 &&
                 (version.ends_ms == 0 || version.ends_ms > (*same)->ends_ms))
            *same = &version;
    }
    if (!live.empty()) live.kept_ = legacy.heir();
    return live;
}

}  // namespace dynamo
