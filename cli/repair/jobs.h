// The commands of dyn-repair for jobs: comparisons that an operator has requested.
//
// Each member knows only its own part of a job, so the tool asks all of them.
//
// Threads: one owner
#pragma once

#include <chrono>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "cli/common/io/progress.h"
#include "cli/common/tool/options.h"
#include "cli/repair/restraint.h"

namespace dynamo::cli {

/// What the members report about one job.
struct JobView {
    struct Part {
        NodeInfo node;
        JobShare share;
    };
    std::string id;
    std::vector<Part> parts;  ///< parts of the members that know it, by name
    [[nodiscard]] JobState state() const;
    [[nodiscard]] std::uint64_t sum(std::uint64_t JobShare::* field) const;
};

/// Returns a random id for a new job.
[[nodiscard]] std::string new_job_id();

class Jobs {
  public:
    explicit Jobs(const CommonOptions& common) : common_(common) {}
    void build(App& app);
    /// Declares the option of `run` that concerns jobs.
    void declare_detach(App& app);

    [[nodiscard]] bool detached() const { return detach_; }

    /// Starts a job at all members, and follows it to its end unless it is detached.
    [[nodiscard]] int run(Admin& admin, const RingView& ring,
                          const std::vector<unsigned>& partitions, const std::string& scope,
                          const Restraint& restraint);

  private:
    /// What all members know.
    struct Known {
        std::vector<JobView> jobs;  ///< newest first
        std::vector<NodeInfo> silent;
        [[nodiscard]] const JobView* find(const std::string& id) const;
    };
    int list();
    int show();
    int wait();
    int steer(JobStep step, const std::string& done);
    /// Asks all members. `told`: report those that do not answer.
    [[nodiscard]] Known gather(Admin& admin, const RingView& ring, bool told) const;
    /// Finds the job that the operand names, and the members that were asked.
    struct Chosen {
        CommonOptions::Operator with;
        Known known;
        JobView job;
    };
    [[nodiscard]] Result<Chosen> chosen() const;
    /// Finds a job by its id, or by the beginning of it.
    [[nodiscard]] static Result<JobView> job_named(const std::string& text, const Known& known);
    /// Follows a job until it has ended, the time is over, or Ctrl-C. `again`: start the job at
    /// members that do not know it; then the wait also ends if nodes stay down.
    [[nodiscard]] int follow(Admin& admin, const RingView& ring, const std::string& id,
                             const NewJob* again);
    [[nodiscard]] int finish(const RingView& ring, const JobView& job, const Known& known);
    [[nodiscard]] nlohmann::ordered_json json_of(const RingView& ring, const JobView& job) const;
    void print(const Table& table, const nlohmann::ordered_json& json) const;

    const CommonOptions& common_;
    Progress progress_{"differences found"};
    std::vector<Operand> id_;
    std::chrono::milliseconds patience_{0};  ///< 0: no limit
    bool detach_ = false;
};

}  // namespace dynamo::cli
