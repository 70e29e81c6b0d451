// Declares the options of dyn-bench, and turns them into settings.
//
// Threads: one owner
// Errors:  bad_request with the text for the user
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "cli/bench/settings.h"
#include "cli/bench/slo.h"
#include "cli/common/args/app.h"

namespace dynamo::cli {

struct BenchOptions {
    void declare_mix(App& run);
    void declare_length(App& run);
    void declare_outcome(App& run);
    void declare_canary(App& canary);
    void declare_keys(App& app);
    void declare_requests(App& app);

    /// Returns the settings with all defaults filled in.
    [[nodiscard]] Settings settled(const ClientOptions& client, bool canary) const;

    Settings settings;
    bool keys_given = false;
    std::optional<std::string> prefix;
    Routing routing = Routing::coordinator;
    std::optional<unsigned> in_flight;
    std::optional<std::chrono::milliseconds> length;
    std::optional<std::uint64_t> count;
    std::chrono::milliseconds warm_up{0};
    std::chrono::milliseconds patience{30000};
    std::chrono::milliseconds interval{10000};
    bool load_first = false;
    std::optional<std::string> hgrm;
    std::vector<Slo> targets;
};

}  // namespace dynamo::cli
