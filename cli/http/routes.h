// What dyn-http answers to each path; openapi.json describes the same.
//
// Threads: one owner
#pragma once

#include "cli/http/server.h"
#include "libdynamo/async/io.h"

namespace dynamo::cli::http {

/// The parameters of all paths, checked.
struct Parameters {
    unsigned r = 0;
    unsigned w = 0;
    std::chrono::milliseconds ttl{0};
    std::chrono::milliseconds timeout{0};
    std::int64_t by = 1;
    std::string prefix;
    std::string since;
    std::string resolve;
    bool persist = false;
    bool blind = false;
    bool overwrite = false;
    bool values = false;
    bool current = false;
    bool degraded = false;
};

/// A request that a path and a method were found for.
struct Call {
    SharedClient client;
    Request request;
    std::string key;  ///< the rest of the path
    Parameters given;
    Reply reply;
    bool is_read_only = false;

    [[nodiscard]] std::chrono::milliseconds timeout() const {
        return given.timeout.count() > 0 ? given.timeout : client.options().timeout;
    }
};

void route(SharedClient& client, bool is_read_only, Request request, const Reply& reply);
[[nodiscard]] Response read_only_response();
/// Answers from the client's thread.
using Steps = std::function<async::Task<Response>(const Call&, async::Io&)>;
async::Cancel answer_in_steps(const Call& call, Steps steps);

// keys.cc
void get_key(Call& call);
void write_key(Call& call);
void add_to_counter(Call& call);
void touch_key(Call& call);
/// Returns what dyn-get prints, with the time and the TTL of each version.
[[nodiscard]] nlohmann::ordered_json key_fields(const std::string& key, const Got& got);

// batch.cc
void run_batch(Call& call);

// streams.cc
void list_keys(Call& call);
void watch_keys(Call& call);
/// Reply::write() for the client's thread.
async::Task<bool> send_lines(const Call& call, std::string lines);
[[nodiscard]] Response end_of_lines();
[[nodiscard]] Response stopping_response();

/// The build makes it of openapi.json.
[[nodiscard]] const char* openapi_text();

// pages.cc
void show_health(Call& call);
void show_metrics(Call& call);
void show_description(Call& call);
void show_report(Call& call);

}  // namespace dynamo::cli::http
