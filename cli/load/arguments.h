// The command line of dyn-load.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/load/record_loader.h"
#include "cli/load/selection.h"
#include "cli/load/settings.h"

namespace dynamo::cli {

struct LoadArguments {
    std::vector<Operand> operands;
    unsigned w = 0;
    bool dry_run = false;
    bool verify = false;
    unsigned max_rate = 0;
    std::string resume;
    std::string from_directory;
    bool deletes = false;
    std::optional<std::int64_t> at_ms;
    std::optional<std::chrono::milliseconds> max_age;
    Selection::Texts selected;
    Restore restore = Restore::none;
    RuleChoice rules = RuleChoice::if_empty;

    void declare(App& app);
    [[nodiscard]] Result<void> check() const;
    [[nodiscard]] bool names_folder() const;
    /// Returns the dumps to read; of a folder, those of the chosen state.
    [[nodiscard]] Result<std::vector<std::string>> files(const Reporter& reporter) const;

  private:
    void declare_selection(App& app);
    [[nodiscard]] std::vector<std::string> sources() const;
};

}  // namespace dynamo::cli
