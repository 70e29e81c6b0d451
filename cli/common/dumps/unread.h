// Reports what a dump could not read, briefly even if it is much.
//
// The first partition and the first few keys are printed at once, each with its reason. The rest is
// counted, and the summary has the partitions as ranges.
//
// Threads: one owner
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/common/io/exit.h"

namespace dynamo::cli {

class Unread {
  public:
    void partition(unsigned number, const Error& error, const Reporter& reporter);
    void key(const std::string& text, const Error& error, const Reporter& reporter);

    [[nodiscard]] bool none() const { return keys_ == 0 && partitions_.empty(); }
    [[nodiscard]] std::uint64_t keys() const { return keys_; }
    [[nodiscard]] std::uint64_t partitions() const { return partitions_.size(); }
    /// Returns "3 keys and 12 partitions (0-3, 17-24) could not be read".
    [[nodiscard]] std::string text() const;

  private:
    std::uint64_t keys_ = 0;
    std::vector<unsigned> partitions_;  ///< ascending
};

/// Returns "0-3, 7, 9-12"; after `most` ranges only the number of the others.
[[nodiscard]] std::string ranges_text(const std::vector<unsigned>& ascending, std::size_t most);

}  // namespace dynamo::cli
