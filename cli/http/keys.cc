// The paths of dyn-http that read and write keys.
#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "cli/common/kv/key_io.h"
#include "cli/http/routes.h"
#include "dynamo/watch.h"

namespace dynamo::cli::http {
namespace {

constexpr const char* context_header = "Dynamo-Context";

Response response_to(const std::string& key, const Result<Got>& got) {
    if (!got) {
        return error_response(got.error());
    }
    const Values values = got->values();
    Response response;
    if (values.empty()) {
        response = json_response(404, {{"code", "absent"},
                                       {"exit", exits::no},
                                       {"retryable", false},
                                       {"applied", "no"},
                                       {"message", "no such key"}});
    } else if (values.size() == 1) {
        response = {200, {{"Content-Type", "application/octet-stream"}}, values.front()->value};
    } else {
        response = json_response(300, got_fields(key, *got)["values"]);
    }
    response.headers.emplace_back(context_header, to_text(got->context));
    if (const auto left = time_left(values); left.count() > 0) {
        response.headers.emplace_back(
            "Dynamo-TTL", fmt::format("{:.3f}", std::chrono::duration<double>(left).count()));
    }
    return response;
}

Response response_to(const Result<Stored>& stored, bool is_conditional) {
    if (stored) {
        return {204, {{context_header, to_text(stored->context)}}};
    }
    const Code code = stored.error().code;
    return error_response(
        stored.error(),
        is_conditional && (code == Code::conflict || code == Code::exists) ? 412 : 0);
}

Result<PutOptions> options_of(const Call& call) {
    const Parameters& given = call.given;
    auto context = call.request.header(context_header);
    const auto match = call.request.header("If-Match");
    const auto none_match = call.request.header("If-None-Match");
    const std::array ways = {context.has_value(), match.has_value(), none_match.has_value(),
                             given.blind, given.overwrite};
    if (std::ranges::count(ways, true) > 1) {
        return fail(
            Code::bad_request,
            "give only one of Dynamo-Context, If-Match, If-None-Match, blind and overwrite");
    }
    if (none_match && (*none_match != "*" || call.request.method != "PUT")) {
        return fail(Code::bad_request, "If-None-Match takes only *, in a PUT");
    }
    if (match) {
        context = match;
        std::erase(*context, '"');
    }
    PutOptions options{.mode = given.blind ? PutMode::blind : PutMode::observe,
                       .w = given.w,
                       .observe_r = given.r,
                       .overwrite = given.overwrite,
                       .if_absent = none_match.has_value(),
                       .ttl = given.ttl};
    if (context) {
        auto token = context_from_text(*context);
        if (!token || token->empty()) {
            return fail(Code::bad_context,
                        "this is no context; pass the Dynamo-Context of a response");
        }
        options.mode = PutMode::context;
        options.context = std::move(*token);
    }
    return options;
}

DelOptions for_delete(const PutOptions& put) {
    return {.mode = put.mode, .context = put.context, .w = put.w, .observe_r = put.observe_r};
}

std::string token_line(const Watch& watch) { return dumped({{"token", watch.token()}}) + "\n"; }

Response follow(Watch& watch, Stream& stream) {
    constexpr std::chrono::seconds heartbeat{10};
    for (auto due = std::chrono::steady_clock::now(); stream.is_wanted();) {
        if (std::chrono::steady_clock::now() >= due) {
            stream.write(token_line(watch));
            due = std::chrono::steady_clock::now() + heartbeat;
        }
        const auto change = watch.next(std::chrono::milliseconds(200));
        if (!change) {
            return error_response(change.error());
        }
        if (*change) {
            auto object = got_fields((*change)->key, (*change)->got);
            object["current"] = (*change)->current;
            object["token"] = watch.token();
            stream.write(dumped(object) + "\n");
        }
    }
    return error_response({Code::busy, "dyn-http is stopping"});
}

}  // namespace

void get_key(Call& call) {
    call.client.get_async(call.key, {.r = call.given.r},
                          [key = call.key, reply = call.reply](const Result<Got>& got) {
                              reply.send(response_to(key, got));
                          });
}

void write_key(Call& call) {
    const auto options = options_of(call);
    if (!options) {
        return call.reply.send(error_response(options.error()));
    }
    const bool deletes = call.request.method == "DELETE";
    if (options->if_absent || call.request.header("If-Match")) {
        // Whether the key is consistent may take a request to find out.
        return call.reply.from_thread([call, deletes, put = *options](Stream&) {
            if (const auto allowed = call.client.require_consistent(call.key); !allowed) {
                return error_response(allowed.error());
            }
            return response_to(deletes ? call.client.del(call.key, for_delete(put))
                                       : call.client.put(call.key, call.request.body, put),
                               true);
        });
    }
    const auto done = [reply = call.reply](const Result<Stored>& stored) {
        reply.send(response_to(stored, false));
    };
    deletes
        ? call.client.del_async(std::move(call.key), for_delete(*options), done)
        : call.client.put_async(std::move(call.key), std::move(call.request.body), *options, done);
}

void add_to_counter(Call& call) {
    if (!call.request.body.empty()) {
        return call.reply.send(error_response(
            {Code::bad_request, "a counter takes no body; write /counters/KEY?by=N"}));
    }
    call.client.add_async(std::move(call.key), call.given.by,
                          {.w = call.given.w, .ttl = call.given.ttl},
                          [reply = call.reply](const Result<Added>& added) {
                              reply.send(added ? json_response(200, {{"total", added->total}})
                                               : error_response(added.error()));
                          });
}

void list_keys(Call& call) {
    call.reply.from_thread([&client = call.client, given = call.given](Stream& stream) {
        constexpr std::size_t piece_bytes = 64U << 10;
        std::string lines;
        Scan scan = client.scan(given.prefix, {.values = given.values});
        for (const Result<Scanned>& found : scan) {
            if (!found) {
                return error_response(found.error());
            }
            nlohmann::ordered_json object;
            if (given.values) {
                object = got_fields(found->key, found->got);
            } else {
                put_bytes(object, "key", found->key);
            }
            lines += dumped(object) + "\n";
            if ((lines.size() >= piece_bytes || !scan.is_ready()) &&
                !stream.write(std::exchange(lines, {}))) {
                return error_response({Code::busy, "dyn-http is stopping"});
            }
        }
        return Response{200, {{"Content-Type", "application/x-ndjson"}}};
    });
}

void watch_keys(Call& call) {
    call.reply.from_thread([options = call.client.options(), given = call.given](Stream& stream) {
        auto watch = Watch::open(
            options, {.prefix = given.prefix, .since = given.since, .current = given.current});
        return watch ? follow(*watch, stream) : error_response(watch.error());
    });
}

}  // namespace dynamo::cli::http
