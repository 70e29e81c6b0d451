// dyn-redis: serves the keys of one prefix to clients of Redis.
#include <fmt/format.h>

#include "cli/common/tool/options.h"
#include "cli/common/tool/spec.h"
#include "cli/redis/connection.h"
#include "libdynamo/os/read_file.h"
#include "libdynamo/text/text_decoder.h"

namespace dynamo::cli {
namespace {

Result<std::string> password_in(const std::string& path) {
    constexpr std::size_t max_file_bytes = 4096;
    const auto bytes = read_file(path, max_file_bytes);
    if (!bytes) return bytes;
    std::string text;
    if (const auto decoded = TextDecoder().decode(*bytes, true, text); !decoded)
        return std::unexpected(decoded.error());
    if (text.starts_with(byte_order_mark)) text.erase(0, byte_order_mark.size());
    text.erase(text.find_last_not_of(" \t\r\n") + 1);
    if (text.empty() || text.find_first_of("\r\n") != std::string::npos)
        return fail(Code::bad_request, printable(path) + " must have one line, the password");
    return text;
}

class RedisTool {
  public:
    Spec spec();

  private:
    void build(App& app);
    void add_limits(App& app);
    [[nodiscard]] Result<void> run();

    CommonOptions common_{"dyn-redis"};
    std::string place_ = "127.0.0.1:6379";
    std::optional<std::string> password_file_;
    bool allows_remote_ = false;
    redis::Settings settings_;
};

Spec RedisTool::spec() {
    return {
        .name = "dyn-redis",
        .brief = "serve the keys of a prefix to clients of Redis",
        .about =
            "Redis' key k is the key PREFIXk. It serves strings with their TTL, and under a "
            "consistent prefix also counters, "
            "transactions and Lua scripts on one key. All callers get the rights of this process. "
            "It prints its URL, and runs until Ctrl-C or SIGTERM.",
        .build = [this](App& app) { build(app); },
        .common = {"--prefix", "--listen", "--password-file", "--read-only", "--allow-flush",
                   "--allow-remote"},
        .examples = {{"dyn-redis --prefix app:",
                      "Serve this host, after dyn-ring prefix app: --consistent; try redis-cli "
                      "incr visits."},
                     {"dyn-redis --prefix session: --listen ./redis.sock --password-file secret",
                      "Serve only those who may write to the socket file, and know the password."}},
        .exits = {
            {exits::done, "it was told to stop"},
            {exits::usage, "usage error, or it cannot listen there"},
            {exit_code_of(Code::unreachable), "no node was reachable at its start"},
            {exits::refused, "the prefix needs a rule, or the address needs --allow-remote"}}};
}

void RedisTool::add_limits(App& app) {
    app.option({.letter = "",
                .name = "--max-request",
                .help = "refuse larger commands and transactions; default: 8MiB",
                .value = "SIZE"},
               [this](const std::string& text) -> Result<void> {
                   const auto size = size_in(text);
                   if (!size || *size == 0 || *size > redis::max_reply_bytes)
                       return fail(Code::bad_request, "write a size from 1 to 64MiB");
                   settings_.request_bytes = *size;
                   return {};
               });
    app.count({.letter = "",
               .name = "--max-connections",
               .help = "refuse further connections; default: 1024",
               .value = "N"},
              settings_.connections);
    app.option({.letter = "",
                .name = "--caller-timeout",
                .help = "close a connection that takes longer to send its password or the rest of "
                        "a command, or to read a reply; default: 30s",
                .value = "TIME"},
               settings_.caller_time);
}

void RedisTool::build(App& app) {
    app.option(
        {.letter = "",
         .name = "--prefix",
         .help = "the beginning of all keys; required. It must be consistent or last-write-wins",
         .value = "PREFIX"},
        settings_.prefix);
    app.option(
        {.letter = "",
         .name = "--listen",
         .help = "an address, or the path of a Unix socket with a slash; default: 127.0.0.1:6379",
         .value = "HOST:PORT|SOCKET"},
        place_);
    app.option(
        {.letter = "",
         .name = "--password-file",
         .help = "callers must send the line of this file, without trailing spaces, with AUTH",
         .value = "FILE"},
        password_file_);
    app.flag({.letter = "",
              .name = "--allow-remote",
              .help = "allow an address that other hosts can reach; there is no TLS"},
             allows_remote_);
    app.flag({.letter = "", .name = "--read-only", .help = "refuse all writes"},
             settings_.is_read_only);
    app.flag({.letter = "",
              .name = "--allow-flush",
              .help = "let FLUSHDB delete all keys of the selected database"},
             settings_.allows_flush);
    app.flag({.letter = "",
              .name = "--atomic-only",
              .help = "refuse MSET and MULTI on several keys, which are not atomic"},
             settings_.is_atomic_only);
    app.flag({.letter = "", .name = "--no-scripts", .help = "refuse EVAL, EVALSHA and SCRIPT"},
             settings_.refuses_scripts);
    app.flag({.letter = "",
              .name = "--overlap",
              .help = "run the commands of one connection on different keys side by side; only for "
                      "callers that await a reply before they send what depends on it"},
             settings_.overlaps);
    add_limits(app);
    common_.declare(app, {.writes = true});
    app.modes().define("a Unix socket", [this] { return place_.contains('/'); });
    app.modes().only_with({"--listen"}, Elsewhere::warned, {"--allow-remote"});
    app.modes().not_with({"a Unix socket"}, Elsewhere::warned, {"--allow-remote"});
    app.modes().not_with({"--read-only"}, Elsewhere::warned, resend_options());
    app.modes().not_with({"--read-only"}, Elsewhere::warned, {"--allow-flush"});
    app.action([this] {
        if (settings_.prefix.empty())
            return common_.reporter().usage(
                {Code::bad_request, "name the prefix of its keys, as in --prefix app:"});
        const auto served = run();
        return served ? exits::done : common_.reporter().error(served.error());
    });
}

Result<void> RedisTool::run() {
    if (password_file_) {
        auto password = password_in(*password_file_);
        if (!password) return std::unexpected(password.error());
        settings_.password = std::move(*password);
    }
    ClientOptions options = common_.client_options();
    options.window = 0;  // one caller's requests to a paused node must not hold up the others
    auto client = Client::open(options);
    if (!client) return std::unexpected(client.error());
    const auto is_consistent = redis::Gateway::is_consistent(*client, settings_.prefix);
    if (!is_consistent) return std::unexpected(is_consistent.error());
    const auto blocking = SharedClient::open(common_.client_options());
    const auto descriptor = client->fd();
    if (!blocking || !descriptor)
        return std::unexpected(blocking ? descriptor.error() : blocking.error());
    serve::Server server("dyn-redis", settings_.connections);
    const auto listener = serve::listen_at(place_, "redis", allows_remote_);
    if (!listener) return std::unexpected(listener.error());
    server.watch(*descriptor, [&client] { client->process(); });
    redis::Gateway gateway(settings_, *is_consistent, server, *client, *blocking);
    write_out(listener->url + "\n");
    return server.run(*listener, [&gateway](serve::Accepted accepted) {
        return std::make_unique<redis::Connection>(std::move(accepted), gateway);
    });
}

}  // namespace
}  // namespace dynamo::cli

int main(int count, char** words) {
    dynamo::cli::RedisTool tool;
    return dynamo::cli::run_tool(tool.spec(), count, words);
}
