#include "cli/bench/options.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cli/common/tool/options.h"
#include "libdynamo/text/units.h"

namespace dynamo::cli {
namespace {

/// Returns a setter for an integer between two bounds.
template <typename Number>
std::function<Result<void>(const std::string&)> whole(Number& target, std::uint64_t least,
                                                      std::uint64_t most) {
    return [&target, least, most](const std::string& text) -> Result<void> {
        const auto number = number_from_text(text, most);
        if (!number || *number < least) {
            return fail(Code::bad_request,
                        fmt::format("write a number from {} to {}", least, most));
        }
        target = static_cast<Number>(*number);
        return {};
    };
}

/// Parses "100", "4KiB" or "1MiB".
Result<std::size_t> size_from_text(const std::string& text) {
    constexpr std::uint64_t most = 8U << 20;
    const std::uint64_t size = size_in(text).value_or(0);
    if (size == 0 || size > most) {
        return fail(
            Code::bad_request,
            fmt::format("'{}' is not a size from 1 to 8MiB; write 100, 4KiB or 1MiB", text));
    }
    return size;
}

Result<SizeRange> sizes_from_text(const std::string& text) {
    const auto dots = text.find("..");
    const auto least = size_from_text(text.substr(0, dots));
    const auto most = dots == std::string::npos ? least : size_from_text(text.substr(dots + 2));
    if (!least || !most) {
        return std::unexpected(!least ? least.error() : most.error());
    }
    if (*least > *most) {
        return fail(Code::bad_request, "the smaller size comes first, as in 100..4KiB");
    }
    return SizeRange{*least, *most};
}

}  // namespace

void BenchOptions::declare_mix(App& run) {
    run.option({.letter = "",
                .name = "--reads",
                .help = "percentage of gets among all operations; default: 50",
                .value = "PERCENT"},
               whole(settings.reads_percent, 0, 100));
    run.option({.letter = "",
                .name = "--distribution",
                .help = "distribution of the keys, by default the first",
                .value = "NAME",
                .choices = {"uniform", "zipf"}},
               [this](const std::string& name) -> Result<void> {
                   settings.zipf = name == "zipf";
                   return {};
               });
    run.option(
        {.letter = "",
         .name = "--theta",
         .help =
             "skew of zipf: key number k is chosen in proportion to 1/(k+1)^THETA; default: 0.99",
         .value = "THETA"},
        [this](const std::string& text) -> Result<void> {
            const auto number = decimal_from_text(text);
            if (!number || *number <= 0 || *number > 10) {
                return fail(Code::bad_request, "write a number above 0, up to 10");
            }
            settings.theta = *number;
            return {};
        });
    run.option(
        {.letter = "",
         .name = "--put-mode",
         .help =
             "how puts treat existing values: observe (the default) replaces what the coordinator "
             "sees, blind adds a sibling, context gets the key first and replaces exactly that",
         .value = "MODE",
         .choices = {"observe", "blind", "context"}},
        [this](const std::string& name) -> Result<void> {
            settings.put_mode = name == "blind"     ? PutMode::blind
                                : name == "context" ? PutMode::context
                                                    : PutMode::observe;
            return {};
        });
    run.option({.letter = "",
                .name = "--rate",
                .help = "operations to start per second, whatever the cluster does (open loop); "
                        "default: as many as --in-flight allows (closed loop)",
                .value = "OPS"},
               [this](const std::string& text) -> Result<void> {
                   const auto number = decimal_from_text(text);
                   if (!number || *number <= 0 || *number > 1e7) {
                       return fail(Code::bad_request,
                                   "write operations per second, above 0, up to 10000000");
                   }
                   settings.rate = *number;
                   return {};
               });
}

void BenchOptions::declare_length(App& run) {
    const auto duration = [](auto& target) {
        return [&target](const std::string& text) -> Result<void> {
            const auto time = duration_from_text(text);
            if (!time) {
                return std::unexpected(time.error());
            }
            target = *time;
            return {};
        };
    };
    run.option({.letter = "",
                .name = "--for",
                .help = "how long to measure; default: 10s, unless --count is given",
                .value = "TIME"},
               duration(length));
    run.option({.letter = "",
                .name = "--count",
                .help = "operations to start, including the warm-up",
                .value = "N"},
               [this](const std::string& text) -> Result<void> {
                   std::uint64_t operations = 0;
                   if (const auto read = whole(operations, 1, 1'000'000'000'000)(text); !read) {
                       return read;
                   }
                   count = operations;
                   return {};
               });
    run.option({.letter = "",
                .name = "--warmup",
                .help = "how long to run before the measurement starts; default: none",
                .value = "TIME"},
               duration(warm_up));
    run.flag({.letter = "", .name = "--load", .help = "put every key once before"}, load_first);
}

void BenchOptions::declare_outcome(App& run) {
    run.option({.letter = "",
                .name = "--slo",
                .help = "exit 1 if this target is missed: 'p99.9<300ms', 'put.max<1s', "
                        "'errors<0.1%', 'ops>1000'; may be repeated",
                .value = "TARGET",
                .repeated = true},
               [this](const std::string& text) -> Result<void> {
                   auto slo = Slo::from_text(text);
                   if (!slo) {
                       return std::unexpected(slo.error());
                   }
                   targets.push_back(std::move(*slo));
                   return {};
               });
    run.flag({.letter = "",
              .name = "--verify",
              .help = "read every key back afterwards, and exit 8 if an acknowledged write is "
                      "neither there nor replaced"},
             settings.verify);
    run.option({.letter = "",
                .name = "--hgrm",
                .help = "write the latency percentiles of all operations to this file, in the "
                        "format of HdrHistogram",
                .value = "FILE"},
               hgrm);
}

void BenchOptions::declare_canary(App& canary) {
    canary.option({.letter = "",
                   .name = "--rate",
                   .help = "puts per second, each followed by a get of its key; default: 5",
                   .value = "OPS"},
                  [this](const std::string& text) -> Result<void> {
                      const auto number = decimal_from_text(text);
                      if (!number || *number <= 0 || *number > 10'000) {
                          return fail(Code::bad_request,
                                      "write puts per second, above 0, up to 10000");
                      }
                      settings.rate = *number;
                      return {};
                  });
    canary.option({.letter = "",
                   .name = "--every",
                   .help = "interval between printed lines; default: 10s",
                   .value = "TIME"},
                  interval);
}

void BenchOptions::declare_keys(App& app) {
    app.option({.letter = "",
                .name = "--keys",
                .help = "number of keys; default: 100000, for canary 100",
                .value = "N",
                .shared = true},
               [this](const std::string& text) -> Result<void> {
                   keys_given = true;
                   return whole(settings.keys, 1, 1'000'000'000)(text);
               });
    app.option({.letter = "",
                .name = "--prefix",
                .help = "prefix of all keys; existing keys with it are overwritten. Default: "
                        "bench:, for canary canary:",
                .value = "TEXT",
                .shared = true},
               prefix);
    app.option({.letter = "",
                .name = "--value-size",
                .help = "bytes per value, or a range such as 100..4KiB; default: 100",
                .value = "SIZE",
                .shared = true},
               [this](const std::string& text) -> Result<void> {
                   const auto sizes = sizes_from_text(text);
                   if (!sizes) {
                       return std::unexpected(sizes.error());
                   }
                   settings.sizes = *sizes;
                   return {};
               });
    app.option(
        {.letter = "",
         .name = "--seed-number",
         .help = "seed of the random numbers: the same seed gives the same operations; default: 1",
         .value = "N",
         .shared = true},
        whole(settings.random_seed, 0, 1'000'000'000));
}

void BenchOptions::declare_requests(App& app) {
    app.count({.letter = "-r",
               .name = "",
               .help = "replicas that must answer a get; default: the cluster's R",
               .value = "N",
               .shared = true},
              settings.r);
    app.count({.letter = "-w",
               .name = "",
               .help = "replicas that must store a put durably; default: the cluster's W",
               .value = "N",
               .shared = true},
              settings.w);
    app.option(
        {.letter = "",
         .name = "--observe-r",
         .help = "replicas that an observing put reads first; default: 1; 0 is the cluster's R",
         .value = "N",
         .shared = true},
        settings.observe_r);
    app.option(
        {.letter = "",
         .name = "--routing",
         .help =
             "send requests to a node of the key's preference list (the default), or to any node",
         .value = "NAME",
         .choices = {"coordinator", "any"},
         .shared = true},
        [this](const std::string& name) -> Result<void> {
            routing = name == "any" ? Routing::any : Routing::coordinator;
            return {};
        });
    app.option({.letter = "",
                .name = "--clients",
                .help = "number of clients, each with its own thread and connections; default: 1",
                .value = "N",
                .shared = true},
               whole(settings.clients, 1, 256));
    app.option({.letter = "",
                .name = "--in-flight",
                .help = "operations in flight at the same time, of all clients together; default: "
                        "64, with --rate up to 4096",
                .value = "N",
                .shared = true},
               [this](const std::string& text) -> Result<void> {
                   unsigned number = 0;
                   if (const auto read = whole(number, 1, 65536)(text); !read) {
                       return read;
                   }
                   in_flight = number;
                   return {};
               });
    app.option(
        {.letter = "",
         .name = "--settle",
         .help =
             "how long --verify and canary look for a write before it counts as lost; default: 30s",
         .value = "TIME",
         .shared = true},
        patience);
}

Settings BenchOptions::settled(const ClientOptions& client, bool canary) const {
    Settings all = settings;
    all.client = client;
    all.client.routing = routing;
    all.client.window = 0;  // the cluster gets the load that was asked for, of any value size
    all.prefix = prefix.value_or(canary ? "canary:" : "bench:");
    if (canary) {
        all.keys = keys_given ? all.keys : 100;
        all.rate = all.rate.value_or(5);
        all.verify = true;
    }
    all.in_flight = in_flight.value_or(all.rate ? 4096 : std::max(64U, all.clients));
    // A canary key has only one operation in flight, so that each get must return the put before
    // it.
    const auto most =
        canary ? static_cast<unsigned>(std::min<std::uint64_t>(all.keys, 65536)) : 65536U;
    all.in_flight = std::min(all.in_flight, most);
    all.clients = std::min(all.clients, all.in_flight);
    return all;
}

}  // namespace dynamo::cli
