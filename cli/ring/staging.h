// The verbs of dyn-ring that stage changes: join, leave, remove, replace, out, in, set,
// rebalance, replication, discard.
//
// Nothing happens before a commit (commit.h). A command that names several nodes stages the change
// of all of them, or none.
//
// Threads: one owner
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/tool/options.h"
#include "dynamo/admin.h"

namespace dynamo::cli {

class RingStaging {
  public:
    explicit RingStaging(const CommonOptions& common) : common_(common) {}
    void build(App& app);

  private:
    void declare_nodes(App& verb);
    void declare_note(App& verb);
    void declare_attributes(App& verb, const std::string& otherwise);
    void declare_lost(App& verb);
    void build_replication(App& app);
    [[nodiscard]] Admin::Leaving how_they_leave() const;
    /// Returns the exit status if the members cannot be given up like that.
    [[nodiscard]] std::optional<int> refused_loss(Admin& admin,
                                                  const std::vector<NodeInfo>& nodes) const;
    int join();
    int leave(CommonOptions::Operator& with);
    int remove(CommonOptions::Operator& with);
    int replace();
    int set();
    int take_out(CommonOptions::Operator& with);
    int take_in(CommonOptions::Operator& with);
    using StageOne = Result<unsigned> (Admin::*)(const NodeInfo& node, const std::string& note);
    int stage_each(CommonOptions::Operator& with, StageOne stage_one);
    int rebalance(Admin& admin);
    int replication(CommonOptions::Operator& with);
    int discard(Admin& admin);
    /// One change of one node. `about`: its name or address.
    struct Step {
        std::string about;
        std::function<Result<unsigned>()> stage;
    };
    [[nodiscard]] Step leaving(Admin& admin, const NodeInfo& node, Admin::Leaving how) const;
    /// Reports why the daemon cannot join; returns nothing if it waits to be joined.
    [[nodiscard]] std::optional<int> refused_join(Admin& admin, const std::string& address,
                                                  const Admin::JoinOptions& options) const;
    /// Stages all steps. If one fails, drops those before it.
    [[nodiscard]] int stage(CommonOptions::Operator& with, const std::vector<Step>& steps) const;
    /// Drops what was staged before a step failed, and returns what is staged now.
    [[nodiscard]] std::string taken_back(CommonOptions::Operator& with, unsigned staged) const;
    [[nodiscard]] int say_staged(unsigned staged) const;
    /// Programs are given the number, people the remark.
    [[nodiscard]] int say(const std::string& field, unsigned count,
                          const std::string& remark) const;

    const CommonOptions& common_;
    std::vector<Operand> operands_;
    std::string name_;
    std::optional<std::string> zone_;
    std::optional<unsigned> weight_;
    std::string client_address_;
    std::string peer_address_;
    std::string note_;
    bool lost_ = false;
    bool without_majority_ = false;
    Quorums quorums_;  ///< 0: not given
};

}  // namespace dynamo::cli
