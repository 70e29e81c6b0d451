// The commands of dyn-repair for background maintenance: status, throttle, hints.
//
// Threads: one owner
// Errors:  a node that does not answer is reported, and the others are asked (exit 7)
#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "cli/common/tool/options.h"

namespace dynamo::cli {

/// Returns the nodes of the ring, or those that were named.
[[nodiscard]] Result<std::vector<NodeInfo>> nodes_chosen(const RingView& ring,
                                                         const std::vector<std::string>& names);
/// Declares --node.
void declare_node(App& app, std::vector<std::string>& names, const std::string& help);
/// Returns the name of the node with this id, or the first digits of the id.
[[nodiscard]] std::string name_of(const RingView& ring, const std::string& id);

class Upkeep {
  public:
    explicit Upkeep(const CommonOptions& common) : common_(common) {}
    void build(App& app);

  private:
    struct NodeReport {
        NodeInfo node;
        UpkeepStatus status;
        bool is_scrub_late = false;
    };
    /// The same rows as a table and as JSON.
    struct Listing {
        Table table;
        nlohmann::ordered_json json;
    };
    int show_status();
    [[nodiscard]] Listing pairs_of_all(const RingView& ring,
                                       const std::vector<NodeReport>& reports) const;
    [[nodiscard]] int print_status(const RingView& ring, const std::vector<NodeReport>& reports,
                                   bool all_answered,
                                   std::optional<std::int64_t> compared_ms) const;
    int hints();
    int list_hints();
    int flush_hints();
    /// Asks the chosen nodes to deliver their hints. Returns how many they hold; none if one does
    /// not answer.
    [[nodiscard]] std::optional<std::uint64_t> flush(Admin& admin,
                                                     const std::vector<NodeInfo>& nodes) const;
    /// Asks every chosen node. Returns false if one did not answer, which is reported.
    [[nodiscard]] Result<bool> gather(Admin& admin, const RingView& ring, bool pairs,
                                      std::vector<NodeReport>& reports) const;

    const CommonOptions& common_;
    std::vector<std::string> nodes_;
    bool partitions_ = false;
    std::vector<Operand> what_;
    std::chrono::milliseconds patience_{60000};
};

}  // namespace dynamo::cli
