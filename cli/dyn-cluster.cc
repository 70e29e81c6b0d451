// dyn-cluster: runs a cluster of real daemons on this machine, for experiments and tests.
#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "cli/cluster/keys.h"
#include "cli/cluster/local_cluster.h"
#include "cli/common/tool/options.h"
#include "cli/common/tool/spec.h"
#include "libdynamo/text/rule_commands.h"

namespace dynamo::cli {
namespace {

using Access = ClusterDirectory::Access;

class ClusterTool {
  public:
    Spec spec();

  private:
    void build(App& app);
    void build_node_verbs(App& app);
    App& node_verb(App& app, const std::string& name, const std::string& brief,
                   std::function<int(LocalCluster&, LocalNode&)> act);
    int start();
    int env();
    int list();
    int add();
    [[nodiscard]] int say(const std::string& name, const std::string& value,
                          const std::string& text) const;
    int stop();
    int clean();
    int kill(LocalCluster& cluster, LocalNode& node);
    int pause(LocalCluster& cluster, LocalNode& node);
    int resume(LocalCluster& cluster, LocalNode& node);
    int restart(LocalCluster& cluster, LocalNode& node);
    int wipe(LocalCluster& cluster, LocalNode& node);

    [[nodiscard]] std::filesystem::path directory() const;
    [[nodiscard]] Result<LocalCluster> open(Access access) const;
    [[nodiscard]] Candidates local_nodes() const;
    [[nodiscard]] bool is_there(const std::string& file) const;
    /// Reports that there is no cluster; stop and clean then have nothing to do.
    [[nodiscard]] int nothing_there() const;
    [[nodiscard]] int not_running(const LocalNode& node) const;
    [[nodiscard]] int report(const Result<void>& done) const;

    CommonOptions common_{"dyn-cluster"};
    std::optional<std::string> directory_;
    std::vector<Operand> operands_;
    std::optional<unsigned> nodes_;
    unsigned zones_ = 0;
    std::optional<unsigned> base_port_;
    bool all_ = false;
    bool keys_ = false;
    std::optional<std::chrono::milliseconds> patience_;
};

Spec ClusterTool::spec() {
    return {
        .name = "dyn-cluster",
        .brief = "run a cluster of real daemons on this machine",
        .about =
            "For experiments and tests. The nodes are called n1, n2 and so on; all listen on "
            "127.0.0.1. Node k serves clients at the base port + 10 (k - 1), and peers at the port "
            "after that. Data and logs are in --dir, which identifies the cluster in every "
            "command.",
        .build = [this](App& app) { build(app); },
        .common = {"start", "env", "list", "kill", "restart", "add", "stop", "clean", "--dir"},
        .examples = {{"dyn-cluster start --nodes 3", "Start a cluster of three nodes."},
                     {"eval \"$(dyn-cluster env)\"", "Let the other tools find the cluster."},
                     {"dyn-cluster kill n3", "Kill a node."},
                     {"dyn-cluster restart n3", "Start it again."},
                     {"dyn-cluster clean", "Stop all nodes and remove their files."}},
        .exits = {{exits::done, "done"},
                  {exits::no, "the node is not running"},
                  {exits::usage,
                   "usage error, no such node or cluster, a port is taken, or a daemon refused its "
                   "options"},
                  {exits::maybe_applied, "the nodes did not form a cluster in time"},
                  {exits::not_applied, "the nodes could not be reached in time"},
                  {exits::refused,
                   "refused: the node is still running, or the directory holds a cluster of "
                   "another size"},
                  {exits::server, "a daemon ended; the last lines of its log are printed"}},
    };
}

void ClusterTool::build(App& app) {
    App& start = app.verb(
        "start", "start a new cluster, or a stopped one again, and wait until it is healthy");
    start.option({.letter = "",
                  .name = "--nodes",
                  .help = "number of nodes; default: 3, or those of the stopped cluster",
                  .value = "N"},
                 nodes_);
    start.option({.letter = "",
                  .name = "--base-port",
                  .help = "client port of n1; default: 7100",
                  .value = "PORT"},
                 base_port_);
    start.option(
        {.letter = "",
         .name = "--zones",
         .help = "put the nodes into so many zones in turn, z1, z2 and so on; default: none",
         .value = "N"},
        zones_);
    start.flag({.letter = "",
                .name = "--keys",
                .help = "make keys; daemons and tools then need one, see dynamo-security(7)"},
               keys_);
    start.operands({.name = "-- DAEMON OPTIONS",
                    .help = "options for every daemon, see dynamod(8)",
                    .least = 0,
                    .most = 1000},
                   operands_);
    start.action([this] { return this->start(); });
    app.verb("env", "print the shell command that lets the other tools find the cluster")
        .action([this] { return env(); });
    app.verb("list", "print the nodes and their states").action([this] { return list(); });
    build_node_verbs(app);
    app.verb("add", "start one more daemon without joining it, and print its address")
        .action([this] { return add(); });
    app.verb("stop", "stop all daemons; their data stays").action([this] { return stop(); });
    app.verb("clean", "stop all daemons and remove data and logs").action([this] {
        return clean();
    });
    app.option(
        {.letter = "",
         .name = "--dir",
         .help =
             "directory of the cluster; default: $DYN_CLUSTER_DIR, else one per user under $TMPDIR",
         .value = "DIR",
         .shared = true},
        directory_);
    app.option({.letter = "",
                .name = "--wait",
                .help = "how long to wait for daemons; default: as long as they make progress",
                .value = "TIME",
                .shared = true},
               [this](const std::string& text) -> Result<void> {
                   const auto patience = duration_from_text(text);
                   if (!patience) {
                       return std::unexpected(patience.error());
                   }
                   patience_ = *patience;
                   return {};
               });
    common_.declare(app, {.formats = {"human", "json", "tsv"}, .network = false});
    app.modes().only_with({"start", "add", "restart", "pause", "stop"}, Elsewhere::warned,
                          {"--wait"});
    app.modes().only_with({"env", "list", "add"}, Elsewhere::warned, {"--format tsv"});
}

void ClusterTool::build_node_verbs(App& app) {
    node_verb(app, "kill", "kill a daemon with SIGKILL",
              [this](LocalCluster& cluster, LocalNode& node) { return kill(cluster, node); });
    node_verb(app, "pause", "freeze a daemon with SIGSTOP",
              [this](LocalCluster& cluster, LocalNode& node) { return pause(cluster, node); });
    node_verb(app, "resume", "continue a paused daemon with SIGCONT",
              [this](LocalCluster& cluster, LocalNode& node) { return resume(cluster, node); });
    node_verb(app, "restart", "stop a daemon if it runs, start it, and wait until it answers",
              [this](LocalCluster& cluster, LocalNode& node) { return restart(cluster, node); });
    App& wipe = node_verb(
        app, "wipe", "remove the stored data of a node that is not running",
        [this](LocalCluster& cluster, LocalNode& node) { return this->wipe(cluster, node); });
    wipe.flag({.letter = "",
               .name = "--all",
               .help = "also remove its identity and ring: it comes back as a new node"},
              all_);
}

App& ClusterTool::node_verb(App& app, const std::string& name, const std::string& brief,
                            std::function<int(LocalCluster&, LocalNode&)> act) {
    App& verb = app.verb(name, brief);
    verb.operands({.name = "NAME",
                   .help = "the node: n1, n2 and so on",
                   .least = 1,
                   .most = 1,
                   .complete = [this] { return local_nodes(); }},
                  operands_);
    verb.action([this, act = std::move(act)] {
        auto cluster = open(Access::change);
        if (!cluster) {
            return common_.reporter().error(cluster.error());
        }
        const auto node = cluster->find(operands_.front().text);
        return node ? act(*cluster, **node) : common_.reporter().error(node.error());
    });
    return verb;
}

std::filesystem::path ClusterTool::directory() const {
    return directory_ ? std::filesystem::path(*directory_) : ClusterDirectory::default_path();
}

Result<LocalCluster> ClusterTool::open(Access access) const {
    auto directory = ClusterDirectory::open(this->directory(), access);
    if (!directory) {
        return std::unexpected(directory.error());
    }
    auto state = directory->load();
    if (!state) {
        return std::unexpected(state.error());
    }
    if (const auto used = use_local_keys(directory->path()); !used) {
        return std::unexpected(used.error());
    }
    return LocalCluster(std::move(*directory), std::move(*state), common_.reporter(), patience_);
}

Candidates ClusterTool::local_nodes() const {
    const auto cluster = open(Access::look);
    Candidates candidates;
    if (cluster) {
        for (const LocalNode& node : cluster->state().nodes) {
            candidates.push_back({node.name, std::string(name_of(cluster->state_of(node)))});
        }
    }
    return candidates;
}

int ClusterTool::not_running(const LocalNode& node) const {
    return common_.reporter().no(
        fmt::format("{0} is not running; dyn-cluster restart {0} starts it", node.name));
}

int ClusterTool::report(const Result<void>& done) const {
    return done ? exits::done : common_.reporter().error(done.error());
}

int ClusterTool::start() {
    const Reporter reporter = common_.reporter();
    constexpr unsigned most_nodes = 100;
    const unsigned nodes = nodes_.value_or(3);
    if (nodes == 0 || nodes > most_nodes) {
        return reporter.usage(Error{Code::bad_request, "--nodes is between 1 and 100"});
    }
    auto directory = ClusterDirectory::open(this->directory(), Access::make);
    if (!directory) {
        return reporter.error(directory.error());
    }
    if (directory->has_state()) {
        auto state = directory->load();
        if (!state) {
            return reporter.error(state.error());
        }
        if (const auto used = use_local_keys(directory->path()); !used) {
            return reporter.error(used.error());
        }
        LocalCluster cluster(std::move(*directory), std::move(*state), reporter, patience_);
        const std::size_t there = cluster.state().nodes.size();
        const std::string where = cluster.directory().path();
        const bool other_zones = zones_ != 0 && zones_ != cluster.state().zones;
        const bool other_port = base_port_ && *base_port_ != cluster.state().base_port;
        if (!operands_.empty() || other_zones || other_port ||
            (keys_ && local_profile(where).empty())) {
            return reporter.error(
                Error{Code::refused, fmt::format("{} holds a cluster already", where)}, {},
                fmt::format("start it without {}, or remove it with dyn-cluster clean",
                            !operands_.empty() ? "daemon options"
                            : other_zones      ? "--zones"
                            : other_port       ? "--base-port"
                                               : "--keys"));
        }
        if (nodes_ && there != nodes) {
            return reporter.error(
                Error{Code::refused, fmt::format("{} holds a cluster of {} nodes", where, there)},
                {},
                fmt::format("start that with --nodes {}, or remove it with dyn-cluster clean",
                            there));
        }
        const auto started = cluster.start_again();
        if (started) {
            reporter.remark(fmt::format("{} nodes are running again in {}", there, where));
        }
        return report(started);
    }
    ClusterState state;
    state.base_port = base_port_.value_or(state.base_port);
    state.zones = zones_;
    for (const Operand& option : operands_) {
        state.daemon_options.push_back(option.text);
    }
    if (keys_) {
        const auto options = make_local_keys(directory->path());
        if (!options) {
            return reporter.error(options.error());
        }
        state.daemon_options.insert(state.daemon_options.end(), options->begin(), options->end());
    }
    if (const auto used = use_local_keys(directory->path()); !used) {
        return reporter.error(used.error());
    }
    LocalCluster cluster(std::move(*directory), std::move(state), reporter, patience_);
    const auto formed = cluster.form(nodes);
    if (formed) {
        reporter.remark(
            fmt::format("{} {} a healthy cluster; next: eval \"$(dyn-cluster --dir {} env)\"",
                        nodes, nodes == 1 ? "node forms" : "nodes form",
                        shell_word(cluster.directory().path().string(), "DIR")));
    }
    return report(formed);
}

int ClusterTool::env() {
    const auto cluster = open(Access::look);
    if (!cluster) {
        return common_.reporter().error(cluster.error());
    }
    // Prefer running nodes, so that the first try succeeds; if none runs, list all.
    std::vector<std::string> running;
    std::vector<std::string> all;
    for (const LocalNode& node : cluster->state().nodes) {
        all.push_back(node.address());
        if (cluster->state_of(node) == ProcessState::running) {
            running.push_back(node.address());
        }
    }
    const std::string seeds = fmt::format("{}", fmt::join(running.empty() ? all : running, ","));
    const std::string profile = local_profile(cluster->directory().path());
    const std::string keys = profile.empty() ? "" : " DYN_PROFILE=" + shell_quoted(profile);
    return say("DYN_SEEDS", seeds, fmt::format("export DYN_SEEDS={}{}", seeds, keys));
}

int ClusterTool::list() {
    const auto cluster = open(Access::look);
    if (!cluster) {
        return common_.reporter().error(cluster.error());
    }
    Table table({{"NAME"}, {"STATE"}, {"ADDRESS"}, {"PEERS"}, {"PID", true}, {"JOINED"}});
    auto nodes = nlohmann::ordered_json::array();
    for (const LocalNode& node : cluster->state().nodes) {
        const std::string state(name_of(cluster->state_of(node)));
        const bool joined = cluster->has_joined(node);
        table.add({node.name, state, node.address(), node.peer_address(),
                   std::to_string(node.process), joined ? "yes" : "no"});
        nodes.push_back({{"name", node.name},
                         {"state", state},
                         {"address", node.address()},
                         {"peer_address", node.peer_address()},
                         {"pid", node.process},
                         {"joined", joined},
                         {"data", cluster->directory().data_of(node)},
                         {"log", cluster->directory().log_of(node)}});
    }
    std::string out = common_.format() == Format::tsv ? table.tsv() : table.text();
    if (common_.json()) {
        const nlohmann::ordered_json object = {{"schema", common_.reporter().schema()},
                                               {"dir", cluster->directory().path().string()},
                                               {"nodes", std::move(nodes)}};
        out = dumped(object) + "\n";
    }
    return print(out);
}

int ClusterTool::kill(LocalCluster& cluster, LocalNode& node) {
    if (cluster.state_of(node) == ProcessState::dead) {
        return not_running(node);
    }
    cluster.kill(node);
    return exits::done;
}

int ClusterTool::pause(LocalCluster& cluster, LocalNode& node) {
    return cluster.state_of(node) == ProcessState::dead ? not_running(node)
                                                        : report(cluster.pause(node));
}

int ClusterTool::resume(LocalCluster& cluster, LocalNode& node) {
    if (cluster.state_of(node) == ProcessState::dead) {
        return not_running(node);
    }
    cluster.resume(node);
    return exits::done;
}

int ClusterTool::restart(LocalCluster& cluster, LocalNode& node) {
    return report(cluster.restart(node));
}

int ClusterTool::wipe(LocalCluster& cluster, LocalNode& node) {
    return report(cluster.wipe(node, all_));
}

int ClusterTool::add() {
    auto cluster = open(Access::change);
    if (!cluster) {
        return common_.reporter().error(cluster.error());
    }
    const auto address = cluster->add();
    if (!address) {
        return common_.reporter().error(address.error());
    }
    return say("address", *address, *address);
}

/// Prints one value; `text` is the form for people and shells.
int ClusterTool::say(const std::string& name, const std::string& value,
                     const std::string& text) const {
    const nlohmann::ordered_json object = {{"schema", common_.reporter().schema()}, {name, value}};
    const std::string line = common_.json()                    ? dumped(object)
                             : common_.format() == Format::tsv ? value
                                                               : text;
    return print(line + "\n");
}

int ClusterTool::nothing_there() const {
    common_.reporter().remark(fmt::format("there is no cluster in {}", directory().string()));
    return exits::done;
}

int ClusterTool::stop() {
    if (!is_there("cluster.json")) {
        return nothing_there();
    }
    auto cluster = open(Access::change);
    if (!cluster) {
        return common_.reporter().error(cluster.error());
    }
    const unsigned running = cluster->stop();
    common_.reporter().remark(running == 0 ? "nothing was running"
                                           : fmt::format("{} nodes are stopped", running));
    return exits::done;
}

int ClusterTool::clean() {
    if (is_there("cluster.json")) {
        auto cluster = open(Access::change);
        return cluster ? report(cluster->clean()) : common_.reporter().error(cluster.error());
    }
    if (!is_there("lock")) {
        return nothing_there();
    }
    // Remove the logs that a failed start has left.
    auto directory = ClusterDirectory::open(this->directory(), Access::change);
    return directory ? report(directory->remove({})) : common_.reporter().error(directory.error());
}

bool ClusterTool::is_there(const std::string& file) const {
    std::error_code ignored;
    return std::filesystem::exists(directory() / file, ignored);
}

}  // namespace

int cluster_main(int count, char** words) {
    ClusterTool tool;
    return run_tool(tool.spec(), count, words);
}

}  // namespace dynamo::cli
