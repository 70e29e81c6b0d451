#include "daemon/node/runtime/fence.h"

#include <optional>
#include <utility>

#include "libdynamo/base/numbers.h"

namespace dynamo {
namespace {

Result<void> write_fence(Storage& storage, std::uint64_t number) {
    Bytes note;
    append_number(note, number);
    return storage.put(Table::notes(), fence_row, note);
}

}  // namespace

Result<void> Fence::read(Storage& storage) {
    is_known_ = false;
    const auto noted = storage.get(Table::notes(), fence_row);
    if (!noted) return std::unexpected(noted.error());
    if (noted->has_value() && (*noted)->size() != 8)
        return fail(Code::corrupt, "the stored fence number is damaged");
    const std::uint64_t stored = noted->has_value() ? number_at(**noted, 0) : 0;
    if (!is_rising_ || stored != highest()) number_ = stored;
    disturb();
    is_known_ = true;
    is_noted_ = noted->has_value();
    unsure_ = unsure_ || !is_noted_;
    return {};
}

Result<void> Fence::set(Storage& storage, std::uint64_t number) {
    if (auto put = write_fence(storage, number); !put) return put;
    is_rising_ = false;
    if (number > std::exchange(number_, number) + 1) disturb();
    is_noted_ = true;
    return {};
}

Result<void> Fence::write_rise(Storage& storage) const { return write_fence(storage, highest()); }

void Fence::end_rise() {
    number_ = highest();
    is_rising_ = false;
    is_noted_ = true;
}

}  // namespace dynamo
