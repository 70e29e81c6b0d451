// dyn-http: serves the keys and the state of a cluster over HTTP.
#include <fmt/format.h>

#include "cli/common/tool/options.h"
#include "cli/common/tool/spec.h"
#include "cli/http/routes.h"
#include "cli/http/sender.h"

namespace dynamo::cli {
namespace {

class HttpTool {
  public:
    Spec spec();

  private:
    void build(App& app);
    int run();

    CommonOptions common_{"dyn-http"};
    std::string place_ = "127.0.0.1:7080";
    std::vector<std::string> hosts_;
    bool allows_remote_ = false;
    bool is_read_only_ = false;
    http::Limits limits_;
};

Spec HttpTool::spec() {
    return {
        .name = "dyn-http",
        .brief = "serve keys, health and metrics over HTTP",
        .about =
            "GET, PUT and DELETE /keys/KEY read and write keys. /keys and /watch list and watch "
            "them, /counters/KEY counts, /touch/KEY sets a TTL, /batch takes many keys, and "
            "/health, /metrics and / show the cluster. All callers "
            "get the rights of this process. It prints its URL, and runs until Ctrl-C or SIGTERM.",
        .build = [this](App& app) { build(app); },
        .common = {"--listen", "--read-only", "--log-requests", "--allow-remote"},
        .examples = {{"dyn-http --listen 127.0.0.1:7080",
                      "Serve this host; try curl 127.0.0.1:7080/health."},
                     {"dyn-http --listen ./dynamo.sock --read-only",
                      "Serve only those who may write to the socket file, and refuse writes."}},
        .exits = {{exits::done, "it was told to stop"},
                  {exits::usage, "usage error, or it cannot listen there"},
                  {exits::refused, "the address needs --allow-remote"}}};
}

void HttpTool::build(App& app) {
    app.option(
        {.letter = "",
         .name = "--listen",
         .help = "an address, or the path of a Unix socket with a slash; default: 127.0.0.1:7080",
         .value = "HOST:PORT|SOCKET"},
        place_);
    app.flag({.letter = "", .name = "--read-only", .help = "refuse all writes"}, is_read_only_);
    app.flag(
        {.letter = "",
         .name = "--allow-remote",
         .help =
             "allow an address that other hosts can reach; there is no authentication and no TLS"},
        allows_remote_);
    app.option({.letter = "",
                .name = "--allow-host",
                .help = "accept this name in the Host header, beside localhost and numeric "
                        "addresses; may be repeated",
                .value = "NAME",
                .repeated = true},
               [this](const std::string& name) -> Result<void> {
                   hosts_.push_back(name);
                   return {};
               });
    app.option({.letter = "",
                .name = "--max-body",
                .help = "refuse larger requests; default: 1MiB",
                .value = "SIZE"},
               [this](const std::string& text) -> Result<void> {
                   const auto size = size_in(text);
                   if (!size || *size == 0 || *size > 64U << 20) {
                       return fail(Code::bad_request, "write a size from 1 to 64MiB");
                   }
                   limits_.body_bytes = *size;
                   return {};
               });
    app.count({.letter = "",
               .name = "--max-connections",
               .help = "refuse further connections; default: 512",
               .value = "N"},
              limits_.connections);
    app.option({.letter = "",
                .name = "--caller-timeout",
                .help = "close a connection that takes longer to send a request or to read an "
                        "answer; default: 30s",
                .value = "TIME"},
               limits_.caller_time);
    app.flag(
        {.letter = "",
         .name = "--log-requests",
         .help = "write a line for each request to standard error; it shows keys, but no values"},
        limits_.logs_requests);
    common_.declare(app, {.writes = true});
    app.modes().define("a Unix socket", [this] { return place_.contains('/'); });
    app.modes().only_with({"--listen"}, Elsewhere::warned, {"--allow-remote"});
    app.modes().not_with({"a Unix socket"}, Elsewhere::warned, {"--allow-remote", "--allow-host"});
    app.modes().not_with({"--read-only"}, Elsewhere::warned, resend_options());
    app.action([this] { return run(); });
}

int HttpTool::run() {
    const Reporter reporter = common_.reporter();
    serve::Server server("dyn-http", limits_.connections);
    ClientOptions options = common_.client_options();
    options.window = 0;  // one caller's requests to a paused node must not hold up the others
    auto client = SharedClient::open(options);
    if (!client) {
        return reporter.error(client.error());
    }
    const auto listener = serve::listen_at(place_, "http", allows_remote_);
    if (!listener) {
        return reporter.error(listener.error());
    }
    write_out(listener->url + "\n");
    const bool is_unix = !listener->file.empty();
    const auto served = http::serve_requests(
        server, *listener, limits_, [&](http::Request request, const http::Reply& reply) {
            const auto allowed = http::check_sender(request, hosts_, is_unix);
            allowed ? http::route(*client, is_read_only_, std::move(request), reply)
                    : reply.send(http::error_response(allowed.error(), 403));
        });
    return served ? exits::done : reporter.error(served.error());
}

}  // namespace
}  // namespace dynamo::cli

int main(int count, char** words) {
    dynamo::cli::HttpTool tool;
    return dynamo::cli::run_tool(tool.spec(), count, words);
}
