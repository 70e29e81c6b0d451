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

void DumpInput::take_head(DumpHead head, std::string_view bytes) {
    tokens_ahead_ms_ = dump_tokens_ahead_ms(bytes);
    if (std::string root = dump_since_content_root(bytes); head.since && !root.empty()) {
        head.since->root = std::move(root);
    }
    if (head.since && head.since->is_full) {
        content_.emplace();
    }
    head_ = std::move(head);
    origin_ = dump_origin(bytes);
    selection_ = dump_selection(bytes);
}

Result<void> DumpInput::take_tail(DumpTail tail, std::string_view bytes) {
    content_root_ = content_ ? dump_content_root(bytes) : "";
    if (content_ && !content_root_.empty() && content_root_ != content_->text()) {
        return fail(Code::corrupt, "the dump's trailer does not match its records");
    }
    tail_ = std::move(tail);
    end_ = dump_end(bytes);
    return {};
}

Result<std::optional<DumpRecord>> DumpInput::next(std::chrono::milliseconds wait) {
    for (;;) {
        std::size_t taken = 0;
        auto part = reader_.next(std::string_view(here_).substr(taken_), ended_, taken);
        if (!part) {
            return std::unexpected(part.error());
        }
        const std::string_view bytes = std::string_view(here_).substr(taken_, taken);
        if (auto* record = std::get_if<DumpRecord>(&*part)) {
            if (content_) {
                content_->add(bytes);
            }
            taken_ += taken;
            return std::move(*record);
        }
        if (auto* head = std::get_if<DumpHead>(&*part)) {
            take_head(std::move(*head), bytes);
        } else if (auto* tail = std::get_if<DumpTail>(&*part)) {
            if (const auto sound = take_tail(std::move(*tail), bytes); !sound) {
                return std::unexpected(sound.error());
            }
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
