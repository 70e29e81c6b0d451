#include "cli/common/dumps/unread.h"

#include <fmt/format.h>

namespace dynamo::cli {

void Unread::partition(unsigned number, const Error& error, const Reporter& reporter) {
    if (!partitions_.empty() && partitions_.back() == number) {
        return;
    }
    partitions_.push_back(number);
    if (partitions_.size() == 1) {
        const std::string about = fmt::format("partition {}", number);
        static_cast<void>(
            reporter.error(error, error.message.starts_with(about + ":") ? "" : about));
    }
}

void Unread::key(const std::string& text, const Error& error, const Reporter& reporter) {
    constexpr std::uint64_t most_told = 10;
    if (++keys_ <= most_told) {
        static_cast<void>(reporter.error(error, text));
    }
}

std::string Unread::text() const {
    constexpr std::size_t most_ranges = 8;
    std::string text = keys_ == 0 ? "" : fmt::format("{} {}", keys_, keys_ == 1 ? "key" : "keys");
    if (!partitions_.empty()) {
        text += fmt::format("{}{} {} ({})", keys_ == 0 ? "" : " and ", partitions_.size(),
                            partitions_.size() == 1 ? "partition" : "partitions",
                            ranges_text(partitions_, most_ranges));
    }
    return text + (partitions_.empty() ? " could not be read" : " could not be read in full");
}

std::string ranges_text(const std::vector<unsigned>& ascending, std::size_t most) {
    std::string text;
    std::size_t ranges = 0;
    for (std::size_t first = 0; first < ascending.size(); ++ranges) {
        if (ranges == most) {
            return text + fmt::format(" and {} more", ascending.size() - first);
        }
        std::size_t last = first;
        while (last + 1 < ascending.size() && ascending[last + 1] == ascending[last] + 1) {
            ++last;
        }
        text += fmt::format("{}{}", ranges == 0 ? "" : ", ", ascending[first]);
        text += last == first ? "" : fmt::format("-{}", ascending[last]);
        first = last + 1;
    }
    return text;
}

}  // namespace dynamo::cli
