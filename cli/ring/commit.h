// The commands of dyn-ring that apply staged changes and follow their progress: plan, commit,
// cancel, wait, transfers.
//
// Threads: one owner
#pragma once

#include <chrono>
#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>

#include "cli/common/tool/options.h"
#include "dynamo/plan.h"

namespace dynamo::cli {

class RingCommit {
  public:
    explicit RingCommit(const CommonOptions& common) : common_(common) {}
    void build(App& app);

  private:
    void build_plan(App& app);
    void build_commit(App& app);
    void declare_accept_loss(App& verb);
    int plan();
    int simulated();
    [[nodiscard]] int show_plan(const Plan& plan, const PlanEstimate& costs) const;
    int save(CommonOptions::Operator& with);
    int commit(Admin& admin);
    int cancel(Admin& admin);
    int wait();
    int transfers(Admin& admin);
    /// Prints what waits for nodes that are down.
    void warn(const PlanEstimate& costs) const;
    /// Commits what is staged. Returns nothing if only the progress of a move has outdated its
    /// plan.
    [[nodiscard]] std::optional<int> try_commit(Admin& admin);
    /// Waits for a commit, and prints it.
    [[nodiscard]] int report(Admin& admin, const std::string& id,
                             const Result<std::uint64_t>& number, const DownReceivers* down);
    /// Commits a plan. `down`: null for a plan that was committed already or does not exist.
    [[nodiscard]] int make(Admin& admin, const std::string& id,
                           const DownReceivers* down = nullptr);
    /// Reports a refused commit; for a loss that was not accepted, with the number of keys.
    [[nodiscard]] int refused(Admin& admin, const std::string& id, Error error) const;
    /// Waits until every node knows ring `number` or a later one, and all data has moved. Returns
    /// the ring version at that time.
    [[nodiscard]] Result<std::uint64_t> wait_for(Admin& admin, std::uint64_t number) const;
    [[nodiscard]] std::chrono::milliseconds patience() const;
    /// Reports that the change does not end.
    [[nodiscard]] int told(const Error& still_moves) const;
    /// Prints an object with these fields in JSON, and otherwise nothing.
    [[nodiscard]] int say(const nlohmann::ordered_json& fields) const;
    [[nodiscard]] int nothing_staged(Admin& admin) const;

    const CommonOptions& common_;
    std::optional<std::string> output_;
    std::optional<std::string> saved_;
    WhatIf what_if_;
    std::vector<Operand> operands_;
    std::uint64_t rate_ = 0;
    std::optional<std::string> plan_id_;
    std::uint64_t accept_loss_ = 0;
    bool wait_ = false;
    bool accept_outage_ = false;
};

}  // namespace dynamo::cli
