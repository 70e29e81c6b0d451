// Has the nodes compare the copies of some keys, and repair them (dyn-repair run).
//
// Each node finds the differences between its own copies and those of other owners. This part
// collects what the nodes find, and asks until all of them are done. Where a node is too old for
// that, it compares and repairs the keys from here.
//
// A node learns what another one lacks from the records that this one asks for. An owner with a
// full disk asks for none, and neither may one that a move is filling. So a dry run with such an
// owner compares from here too.
//
// Threads: one owner
// Errors:  nodes that do not answer are part of the result; everything else ends the run
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>

#include "cli/common/io/progress.h"
#include "dynamo/admin.h"
#include "dynamo/client.h"

namespace dynamo::cli {

class KeyRun {
  public:
    /// Called once for each key that differs.
    using Told = std::function<void(const std::string& key)>;
    /// Called once for each key that could not be repaired.
    using Failed = std::function<void(const std::string& key, const Error& error)>;

    KeyRun(Client& client, Admin& admin, const RingView& ring, Told told, Failed failed)
        : client_(client),
          admin_(admin),
          ring_(ring),
          told_(std::move(told)),
          failed_(std::move(failed)) {}

    /// Compares what the job names; its id is chosen here. Returns the ids of owners that could not
    /// be compared with the others.
    [[nodiscard]] Result<std::set<std::string>> run(KeyJob job, Progress& progress);

    /// Returns why an owner could not be compared.
    [[nodiscard]] Error why_absent(const std::string& id) const;
    [[nodiscard]] std::uint64_t different() const { return seen_.size(); }
    /// Bytes of the records that were sent or received, or would be.
    [[nodiscard]] std::uint64_t octets() const { return bytes_; }

  private:
    struct Part {
        const NodeInfo* node = nullptr;
        KeyJobShare last;
        bool done = false;
    };
    [[nodiscard]] std::vector<Part> parts_of(const KeyJob& job) const;
    /// Returns the first node that knows no jobs about keys, or none. Parts of nodes that do not
    /// answer are done.
    [[nodiscard]] const NodeInfo* too_old(std::vector<Part>& parts, std::set<std::string>& absent);
    [[nodiscard]] Result<std::set<std::string>> run_from_here(const KeyJob& job,
                                                              std::set<std::string> absent);
    [[nodiscard]] Result<std::set<std::string>> run_on_nodes(const KeyJob& job,
                                                             std::vector<Part>& parts,
                                                             std::set<std::string> absent,
                                                             Progress& progress);
    /// Returns the ids of the owners, other than the absent ones, that refuse writes.
    [[nodiscard]] std::set<std::string> full_owners(const std::vector<Part>& parts,
                                                    const std::set<std::string>& absent);
    /// Returns the ids of the owners that are still receiving one of the job's partitions.
    [[nodiscard]] std::set<std::string> filling_owners(const KeyJob& job) const;
    void leave_out_if_full(const KeyJob& job, Part& part, std::set<std::string>& absent);
    void take(const std::string& key);
    [[nodiscard]] Result<void> ask(const KeyJob& job, Part& part, std::set<std::string>& absent);

    Client& client_;
    Admin& admin_;
    const RingView& ring_;
    Told told_;
    Failed failed_;
    std::set<std::string> full_;     ///< ids
    std::set<std::string> filling_;  ///< ids
    std::set<std::string> able_;     ///< ids of the nodes that know jobs about keys
    std::set<std::string> seen_;     ///< several pairs of owners differ in the same key
    std::uint64_t bytes_ = 0;
};

}  // namespace dynamo::cli
