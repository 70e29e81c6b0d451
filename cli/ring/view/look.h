// The read-only commands of dyn-ring: show, members, rtt, history, diff, report.
//
// Threads: one owner
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cli/common/tool/options.h"
#include "cli/ring/view/sizes.h"
#include "dynamo/admin.h"

namespace dynamo::cli {

class RingLook {
  public:
    explicit RingLook(const CommonOptions& common) : common_(common) {}
    void build(App& app);

  private:
    int show(Admin& admin);
    int show_parts(const RingView& ring, const PartitionSizes& sizes);
    int show_whole(const RingView& ring, const PartitionSizes& sizes);
    int members(Admin& admin);
    int round_trips(CommonOptions::Operator& with);
    int history(CommonOptions::Operator& with);
    int diff(Admin& admin);
    int report();
    [[nodiscard]] int print_as(const std::string& json, const std::string& tsv,
                               const std::string& text) const;

    const CommonOptions& common_;
    std::set<unsigned> partitions_;
    std::vector<std::string> nodes_;
    bool lists_sizes_ = false;
    std::optional<std::string> svg_;
    std::optional<std::string> html_;
    unsigned count_ = 5;
    std::vector<Operand> versions_;
};

}  // namespace dynamo::cli
