// The command `dyn-repair lost`: lists the lost partitions, or accepts their loss.
//
// All members are asked, because each knows other keys by name.
//
// Threads: one owner
// Errors:  a member that does not answer is reported, and the others are asked (exit 7)
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cli/common/tool/options.h"

namespace dynamo::cli {

class Lost {
  public:
    explicit Lost(CommonOptions& common) : common_(common) {}
    void build(App& app);

  private:
    struct Partition {
        std::int64_t since_ms = 0;
        std::set<std::string> keys;  ///< of which only the name is left
    };
    int run();
    void gather(Admin& admin, const RingView& ring);
    [[nodiscard]] std::string keys_text() const;
    [[nodiscard]] std::string listing(const RingView& ring) const;
    [[nodiscard]] int list(const RingView& ring) const;
    [[nodiscard]] int accept(Admin& admin);

    CommonOptions& common_;
    std::vector<Operand> operands_;
    std::set<unsigned> partitions_;
    bool only_keys_ = false;
    bool yes_ = false;

    std::map<unsigned, Partition> lost_;
    std::vector<NodeInfo> answered_;  ///< members that keep a table of losses
    unsigned failed_ = 0;             ///< members that did not answer
};

}  // namespace dynamo::cli
