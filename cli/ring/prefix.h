// dyn-ring prefix: shows and changes the rules for all keys that begin with a prefix.
//
// A rule is staged like other changes; --commit also commits it, alone. To make a prefix consistent
// takes two rings and a search in between, which this command always commits by itself:
//
//     search ──► commit "closed" ──► search ──► commit "open"
//                 writes are refused    └─► a key was found: commit the rule from before
//
// Run again after an interruption, it goes on from where the ring is.
//
// Threads: one owner
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/tool/options.h"
#include "dynamo/admin.h"

namespace dynamo::cli {

class RingPrefix {
  public:
    explicit RingPrefix(const CommonOptions& common) : common_(common) {}
    void build(App& app);

  private:
    int run();
    [[nodiscard]] int list(const RingView& ring) const;
    int stage(Admin& admin, const RingView& ring);
    int set_at_once(Admin& admin, const RingView& ring);
    int make_ordinary(Admin& admin, const RingView& ring);
    int make_consistent(Admin& admin, const RingView& ring);

    /// Returns the rule with the settings of the command line; none with --remove.
    [[nodiscard]] std::optional<PrefixRule> with_options(PrefixRule rule) const;
    [[nodiscard]] Result<void> close_empty(Admin& admin) const;
    [[nodiscard]] PrefixRule rule_of(PrefixRule::Consistency consistency) const;
    /// Commits that change if the rule is still `before`, and waits until all nodes know it.
    [[nodiscard]] Result<void> commit(Admin& admin, const std::optional<PrefixRule>& before,
                                      PrefixRule::Consistency consistency) const;
    [[nodiscard]] std::string quoted() const;
    [[nodiscard]] int say(const std::string& remark, const std::vector<std::string>& effects = {},
                          bool is_committed = true) const;

    const CommonOptions& common_;
    std::vector<Operand> operands_;
    std::string prefix_;
    std::optional<std::uint64_t> ttl_ms_;
    bool last_write_wins_ = false;
    bool consistent_ = false;
    bool remove_ = false;
    bool commits_ = false;
    std::string note_;
};

}  // namespace dynamo::cli
