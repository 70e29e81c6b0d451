#include "cli/ring/probe.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "dynamo/health.h"

namespace dynamo::cli {
namespace {

/// Returns why clients should not be sent to the node; empty if it is ready.
std::string why_not_ready(Admin& admin, const std::string& address, const Hello& hello) {
    if (hello.state == "removed") return "it was removed from its cluster";
    // A node that refuses clients refuses the ring too, and says why.
    const auto ring = admin.ring_at(address);
    if (!ring) return ring.error().message;
    const auto status = admin.status_at(address);
    if (!status) return status.error().message;
    if (has_heard_no_member(*status, *ring))
        return "it has heard no other member since its start, so it takes no writes";
    return status->drained ? "it is drained; see dyn-ring undrain" : "";
}

}  // namespace

void RingProbe::build(App& app) {
    App& probe = app.verb(
        "probe",
        "exit 0 if one node is ready for clients, whatever the others do; 1 if it is only alive");
    probe.operands(
        {.name = "HOST:PORT", .help = "its address for clients; default: the only seed", .most = 1},
        address_);
    probe.flag(
        {.letter = "", .name = "--alive", .help = "exit 0 if it answers, also if it is not ready"},
        alive_);
    probe.modes().define("HOST:PORT", [this] { return !address_.empty(); });
    probe.modes().not_with({"HOST:PORT"}, Elsewhere::warned, {"--seed"});
    probe.after_run([](int) {});  // no other node is asked
    probe.action([this] { return run(); });
}

int RingProbe::run() const {
    const Reporter reporter = common_.reporter();
    ClientOptions options = common_.client_options();
    if (!address_.empty()) options.seeds = {address_.front().text};
    if (options.seeds.size() > 1)
        return reporter.usage({Code::bad_request, "there are several seeds"},
                              "name the node: dyn-ring probe HOST:PORT");
    options.routing = Routing::any;
    const std::string address = options.seeds.front();
    auto admin = Admin::open(options);
    if (!admin) return reporter.error(admin.error());
    const auto hello = admin->hello_at(address);
    if (!hello) {
        // "Is dynamod running there?" is advice already.
        const bool has_advice = hello.error().message.ends_with('?');
        return reporter.error(hello.error(), {}, has_advice ? "" : "see the log of that daemon");
    }
    const std::string reason = why_not_ready(*admin, address, *hello);
    const std::string name = printable(hello->node.name);
    const nlohmann::ordered_json object = {{"schema", reporter.schema()},
                                           {"node", hello->node.name},
                                           {"alive", true},
                                           {"ready", reason.empty()},
                                           {"reason", reason}};
    const int printed =
        print(common_.json() ? dumped(object) + "\n"
              : common_.format() == Format::tsv
                  ? fmt::format("{}\t{}\t{}\n", name, reason.empty() ? "ready" : "alive",
                                printable(reason))
              : reason.empty()
                  ? name + " is ready\n"
                  : fmt::format("{} is alive, but not ready: {}\n", name, printable(reason)));
    return printed == exits::done && !alive_ && !reason.empty() ? exits::no : printed;
}

}  // namespace dynamo::cli
