// dyn-repair salvage: writes a dump of what is left in the files of a stopped node.
//
// Threads: one owner
// Errors:  what cannot be read is reported, and the rest is written (exit 7)
#pragma once

#include <string>
#include <vector>

#include "cli/common/dumps/unread.h"
#include "cli/common/io/output_file.h"
#include "cli/common/io/progress.h"
#include "cli/common/tool/options.h"
#include "dynamo/dump.h"

namespace dynamo::cli {

class SalvageCommand {
  public:
    explicit SalvageCommand(const CommonOptions& common) : common_(common) {}
    void build(App& app);

  private:
    int run();
    [[nodiscard]] Result<void> write_dump(OutputFile& file);
    [[nodiscard]] int summarize() const;

    const CommonOptions& common_;
    std::vector<Operand> directory_;
    std::string output_;
    DumpWriter writer_;
    Progress progress_{"records"};
    Unread unread_;
};

}  // namespace dynamo::cli
