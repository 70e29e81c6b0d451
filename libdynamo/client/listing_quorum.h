// Whom a page of a listing asks, and whether enough have answered.
//
// Of each live list of each partition it needs N-W+1 owners: one of them has what W owners stored.
// With KeyQuery::r, that many owners make a partial page.
//
// Threads: a plain value
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "dynamo/options.h"
#include "libdynamo/ring/route.h"

namespace dynamo {

class ListingQuorum {
  public:
    /// Without a partition it is of all. With KeyQuery::node it needs that node alone.
    ListingQuorum(const Routes& routes, const KeyQuery& query,
                  std::optional<std::uint16_t> partition = {});

    [[nodiscard]] const std::vector<std::string>& addresses() const { return addresses_; }
    /// Returns how many answers to wait for. `silent` nodes count only if a partial page needs
    /// them.
    [[nodiscard]] std::size_t enough(const std::set<std::string>& silent) const;

    /// The node has answered for these partitions, which are sorted.
    void count(const std::string& address, std::vector<std::uint16_t> partitions);
    [[nodiscard]] unsigned answers(std::uint16_t partition) const { return answers_[partition]; }
    [[nodiscard]] bool is_partial() const;
    /// Fails if the answers do not even make a partial page. `last`: why a node gave none.
    [[nodiscard]] Result<void> check(const Error& last) const;

  private:
    /// The owners of one live list.
    struct Listers {
        std::uint16_t partition = 0;
        std::vector<std::string> addresses;
        std::size_t needed = 0;
    };
    void add_partition(const Routes& routes, std::uint16_t partition);
    [[nodiscard]] std::size_t answered(const Listers& listers) const;

    std::size_t r_;
    std::vector<Listers> lists_;
    std::vector<std::string> addresses_;
    std::size_t min_owners_ = SIZE_MAX;  ///< of a partition, in all its lists
    std::map<std::string, std::vector<std::uint16_t>> listed_;  ///< partitions by address
    std::vector<unsigned> answers_;                             ///< by partition
};

}  // namespace dynamo
