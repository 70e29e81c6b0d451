// What dyn-http answers to each path; openapi.json describes the same.
//
// Threads: one owner
#pragma once

#include "cli/http/server.h"
#include "dynamo/shared_client.h"

namespace dynamo::cli::http {

/// The parameters of all paths, checked.
struct Parameters {
    unsigned r = 0;
    unsigned w = 0;
    std::chrono::milliseconds ttl{0};
    std::int64_t by = 1;
    std::string prefix;
    std::string since;
    bool blind = false;
    bool overwrite = false;
    bool values = false;
    bool current = false;
    bool degraded = false;
};

/// A request that a path and a method were found for.
struct Call {
    SharedClient& client;
    Request request;
    std::string key;  ///< the rest of the path
    Parameters given;
    Reply reply;
};

void route(SharedClient& client, bool is_read_only, Request request, Reply reply);

// keys.cc
void get_key(Call& call);
void write_key(Call& call);
void add_to_counter(Call& call);
void list_keys(Call& call);
void watch_keys(Call& call);

// pages.cc
void show_health(Call& call);
void show_metrics(Call& call);
void show_report(Call& call);

}  // namespace dynamo::cli::http
