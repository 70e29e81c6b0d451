// Runs a cluster of real daemons on this machine, and makes them fail.
//
// Node k listens on 127.0.0.1: for clients on base + 10 (k - 1), for peers on the port after it. n1
// creates the cluster; the other nodes wait until they are joined. Every step is saved before the
// next one, so that everything that was started can be stopped.
//
// Threads: one owner
// Errors:  if a daemon ends early, the error has the last lines of its log
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "cli/cluster/process.h"
#include "cli/cluster/state.h"
#include "cli/common/io/exit.h"
#include "dynamo/admin.h"

namespace dynamo::cli {

class LocalCluster {
  public:
    /// Without `patience`, waits as long as a daemon makes progress, and half a minute for
    /// everything else.
    LocalCluster(ClusterDirectory directory, ClusterState state, Reporter reporter,
                 std::optional<std::chrono::milliseconds> patience)
        : directory_(std::move(directory)),
          state_(std::move(state)),
          reporter_(std::move(reporter)),
          patience_(patience) {}

    [[nodiscard]] const ClusterState& state() const { return state_; }
    [[nodiscard]] const ClusterDirectory& directory() const { return directory_; }

    /// Starts `nodes` daemons and joins them. If that fails, stops all of them.
    [[nodiscard]] Result<void> form(unsigned nodes);
    /// Starts all daemons that are not running, and waits until the cluster is complete.
    [[nodiscard]] Result<void> start_again();
    /// Starts one more daemon without joining it. Returns its client address.
    [[nodiscard]] Result<std::string> add();

    // Operations on one node.
    [[nodiscard]] Result<LocalNode*> find(const std::string& name);
    [[nodiscard]] ProcessState state_of(const LocalNode& node) const;
    /// Returns whether it is a member. dyn-ring may have joined or removed it, so a running node is
    /// asked.
    [[nodiscard]] bool has_joined(const LocalNode& node) const;
    void kill(LocalNode& node);
    [[nodiscard]] Result<void> pause(const LocalNode& node);
    void resume(const LocalNode& node);
    /// Stops the daemon cleanly if it runs, starts it, and waits until it answers.
    [[nodiscard]] Result<void> restart(LocalNode& node);
    /// Removes the stored data of a stopped node; with `all` its identity and ring too.
    [[nodiscard]] Result<void> wipe(LocalNode& node, bool all);

    /// Stops all daemons, by force if one makes no progress or `patience` is over. Returns how many
    /// were running.
    [[nodiscard]] unsigned stop();
    /// Kills all daemons, then removes all files of the cluster.
    [[nodiscard]] Result<void> clean();

  private:
    [[nodiscard]] Result<void> check_ports(const std::vector<LocalNode>& nodes) const;
    [[nodiscard]] LocalNode next_node() const;
    [[nodiscard]] Result<void> start(LocalNode& node);
    [[nodiscard]] Result<void> wait_until_up(const LocalNode& node);
    [[nodiscard]] Result<void> join_and_commit();
    [[nodiscard]] Result<void> wait_until_healthy();
    [[nodiscard]] bool is_healthy(Admin& admin) const;
    [[nodiscard]] Error ended_early(const LocalNode& node, int exit) const;
    [[nodiscard]] std::vector<std::string> command_of(const LocalNode& node) const;
    /// Stops a daemon cleanly, and by force after `grace`, or without `grace` when it makes no
    /// progress.
    void end(LocalNode& node, std::optional<std::chrono::milliseconds> grace);
    [[nodiscard]] std::chrono::milliseconds patience() const;

    ClusterDirectory directory_;
    ClusterState state_;
    Reporter reporter_;
    std::optional<std::chrono::milliseconds> patience_;
};

}  // namespace dynamo::cli
