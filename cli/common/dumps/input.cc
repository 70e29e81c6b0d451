#include "cli/common/dumps/input.h"

#include <utility>

#include "cli/common/io/interrupt.h"

namespace dynamo::cli {

Result<DumpInput> DumpInput::open(const std::string& name) {
    auto source = Source::named(name);
    if (!source) {
        return std::unexpected(source.error());
    }
    return DumpInput(std::move(*source));
}

Result<bool> DumpInput::fill(std::chrono::milliseconds wait) {
    if (ended_) {
        return false;
    }
    // The source may already have read the beginning, to distinguish a dump from a saved tree.
    if (source_.here().empty()) {
        const auto filled = source_.fill(wait);
        if (!filled || (!*filled && !source_.ended())) {
            return filled;
        }
    }
    here_.erase(0, taken_);
    taken_ = 0;
    ended_ = source_.ended();
    const auto unpacked = unpacker_.unpack(source_.here(), ended_, here_);
    source_.take(source_.here().size());
    return unpacked ? Result<bool>(true) : std::unexpected(unpacked.error());
}

Result<std::optional<DumpRecord>> DumpInput::next(std::chrono::milliseconds wait) {
    for (;;) {
        std::size_t taken = 0;
        auto part = reader_.next(std::string_view(here_).substr(taken_), ended_, taken);
        if (!part) {
            return std::unexpected(part.error());
        }
        if (auto* record = std::get_if<DumpRecord>(&*part)) {
            taken_ += taken;
            return std::move(*record);
        }
        if (auto* head = std::get_if<DumpHead>(&*part)) {
            head_ = std::move(*head);
            origin_ = dump_origin(std::string_view(here_).substr(taken_));
            selection_ = dump_selection(std::string_view(here_).substr(taken_));
        } else if (auto* tail = std::get_if<DumpTail>(&*part)) {
            tail_ = std::move(*tail);
            end_ = dump_end(std::string_view(here_).substr(taken_));
        } else {
            const auto filled = fill(wait);
            if (!filled) {
                return std::unexpected(filled.error());
            }
            if (!*filled) {
                return std::nullopt;
            }
        }
        taken_ += taken;
    }
}

Result<std::optional<DumpRecord>> DumpInput::next_one() {
    while (!at_end() && !interrupted()) {
        auto record = next(std::chrono::milliseconds(200));
        if (!record || *record) {
            return record;
        }
    }
    return std::nullopt;
}

}  // namespace dynamo::cli
