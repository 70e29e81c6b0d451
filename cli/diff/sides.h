// Compares dumps, clusters and what one node holds with each other, key by key.
//
// Both sides are sorted by position, so they are read in parallel. A key is read only if the
// digests of its states differ.
//
// Threads: one owner
// Errors:  Result<T>; corrupt for a damaged dump, which is always read to its end
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/dumps/chain_input.h"
#include "cli/common/kv/key_scope.h"
#include "cli/common/tool/options.h"
#include "dynamo/admin.h"
#include "dynamo/diff.h"
#include "libdynamo/bulk/key_pager.h"

namespace dynamo::cli {

/// The keys that are compared.
struct SideScope {
    const RingView& ring;          ///< numbers the partitions, and has the rules
    std::optional<NodeInfo> node;  ///< only the partitions that it owns
    KeyScope keys;
    bool values_only = false;  ///< clocks and deletes do not count
    bool skips_locks = false;
    std::optional<bool> is_first_later = {};  ///< if both sides are states of one cluster
    /// If no side is a cluster, which would tell its time: values count until then.
    std::optional<std::int64_t> as_of_ms = {};

    /// Leaves out what the dump does not contain, and says so.
    [[nodiscard]] Result<void> narrow(const ChainInput& dump, const Reporter& reporter);
    [[nodiscard]] bool covers(unsigned number) const;
};

class Side {
  public:
    Side() = default;
    Side(const Side&) = delete;
    Side& operator=(const Side&) = delete;
    virtual ~Side() = default;

    /// Returns the next key and the digest of its state; none at the end.
    [[nodiscard]] virtual Result<std::optional<KeyInfo>> next() = 0;
    /// `key`: the last one of next(), or one that was left out before it.
    [[nodiscard]] virtual Result<HeldCopy> held(const std::string& key) = 0;
};

class DumpSide final : public Side {
  public:
    DumpSide(ChainInput& input, const SideScope& scope) : input_(input), scope_(scope) {}
    [[nodiscard]] Result<std::optional<KeyInfo>> next() override;
    [[nodiscard]] Result<HeldCopy> held(const std::string& key) override;

  private:
    ChainInput& input_;
    const SideScope& scope_;
    std::string key_;
    HeldCopy copy_;
};

/// The cluster, read from R nodes, or the node of the scope.
class ClusterSide final : public Side {
  public:
    ClusterSide(Client& client, CommonOptions::Operator& with, const SideScope& scope)
        : client_(client), with_(with), scope_(scope) {}
    [[nodiscard]] Result<std::optional<KeyInfo>> next() override;
    [[nodiscard]] Result<HeldCopy> held(const std::string& key) override;
    [[nodiscard]] const KeyPager& pager() const { return pager_; }

  private:
    Client& client_;
    CommonOptions::Operator& with_;
    const SideScope& scope_;
    KeyPager pager_{{}, {.shows_hidden = true}};
    bool is_listing_ = false;
    unsigned partition_ = 0;     ///< the next one to list
    std::vector<KeyInfo> keys_;  ///< of the last page, the next one last
};

using ToldDifference = std::function<Result<void>(const KeyDifference&)>;
/// Returns the number of keys that were compared, of both sides.
[[nodiscard]] Result<std::uint64_t> compare_sides(Side& first, Side& second, const SideScope& scope,
                                                  const ToldDifference& told);

}  // namespace dynamo::cli
