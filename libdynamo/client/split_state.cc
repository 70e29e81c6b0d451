#include "libdynamo/client/split_state.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "libdynamo/version/counter.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {
namespace {

/// Moves the newest siblings out of `rest`. Where the last write wins, readers then never see an
/// older one in between. The parts of a counter stay together.
Object take_piece(Object& rest, std::size_t max_value_bytes) {
    std::ranges::sort(rest.siblings, std::greater{}, [](const Sibling& sibling) {
        return std::pair(sibling.wall_ms, sibling.dot);
    });
    Object piece;
    std::size_t bytes = 0;
    // A daemon refuses a state without a version, so one stays.
    const auto versions = std::ranges::count_if(rest.siblings, std::not_fn(is_part_of_sum));
    for (auto next = rest.siblings.begin(); std::ssize(piece.siblings) + 1 < versions;) {
        if (is_part_of_sum(*next)) {
            ++next;
            continue;
        }
        bytes += next->value.size();
        if (!piece.empty() && bytes > max_value_bytes) {
            break;
        }
        piece.clock.add(next->dot);
        rest.clock.remove(next->dot);
        piece.siblings.push_back(std::move(*next));
        next = rest.siblings.erase(next);
    }
    std::ranges::sort(piece.siblings, {}, &Sibling::dot);
    std::ranges::sort(rest.siblings, {}, &Sibling::dot);
    return piece;
}

}  // namespace

std::vector<Bytes> split_state(Bytes state, std::size_t max_value_bytes) {
    std::vector<Bytes> pieces;
    if (state.size() > max_value_bytes) {
        Object rest = wire::decode_object(state).value_or(Object{});
        while (rest.value_bytes() > max_value_bytes) {
            const Object piece = take_piece(rest, max_value_bytes);
            if (piece.empty()) {
                break;
            }
            pieces.push_back(wire::encode(piece));
        }
        if (!pieces.empty()) {
            state = wire::encode(rest);
        }
    }
    pieces.push_back(std::move(state));
    return pieces;
}

}  // namespace dynamo
