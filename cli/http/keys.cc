// The paths of dyn-http that read and write keys.
#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "cli/common/kv/key_io.h"
#include "cli/http/routes.h"
#include "libdynamo/os/cluster_clock.h"
#include "libdynamo/recipes/key_kinds.h"
#include "libdynamo/ring/rules.h"
#include "libdynamo/text/rule_commands.h"

namespace dynamo::cli::http {
namespace {

constexpr const char* context_header = "Dynamo-Context";

Response absent_response() {
    return json_response(404, {{"code", "absent"},
                               {"exit", exits::no},
                               {"retryable", false},
                               {"applied", "no"},
                               {"message", "no such key"}});
}

Response response_to(const std::string& key, const std::string& resolve, const Got& got,
                     const PrefixRule* rule) {
    Values values = got.values();
    if (values.size() > 1 && resolve == "newest") {
        values.assign(1, &newest(values));
    }
    Response response;
    if (values.empty()) {
        response = absent_response();
    } else if (values.size() == 1) {
        const Version& version = *values.front();
        response = {200,
                    {{"Content-Type", "application/octet-stream"},
                     {"Dynamo-Timestamp", std::to_string(version.wall_ms)}},
                    version.value};
    } else {
        const std::string advice =
            fmt::format("{} siblings; merge them, or read with ?resolve=newest{}", values.size(),
                        siblings_advice(key, rule));
        response = resolve == "fail" ? error_response({Code::conflict, advice})
                                     : json_response(300, key_fields(key, got)["values"]);
        response.headers.emplace_back("Dynamo-Advice", advice);
    }
    response.headers.emplace_back(context_header, to_text(got.context));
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
                       .ttl = given.ttl,
                       .timeout = given.timeout};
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
    return {.mode = put.mode,
            .context = put.context,
            .w = put.w,
            .observe_r = put.observe_r,
            .timeout = put.timeout};
}

async::Task<Response> read_key(const Call& call, async::Io& io) {
    const GetOptions options{.r = call.given.r, .timeout = call.given.timeout};
    const auto got = co_await io.get(call.key, options);
    if (!got) {
        co_return error_response(got.error());
    }
    // The advice on siblings names the prefix that decides.
    Result<async::Ring> ring = nullptr;
    if (got->values().size() > 1 && call.given.resolve != "newest") {
        ring = co_await io.ring(false);
    }
    const PrefixRule* const rule = ring && *ring ? rule_for((*ring)->rules, call.key) : nullptr;
    Response response = response_to(call.key, call.given.resolve, *got, rule);
    // No validator can match an If-Range, which then asks for the whole value.
    const bool is_whole = call.request.method == "HEAD" || call.request.header("If-Range");
    const auto range = is_whole ? std::nullopt : call.request.header("Range");
    if (range && response.status == 200) {
        co_return part_of(response, *range);
    }
    co_return response;
}

/// Whether the key is consistent may take a request to find out.
async::Task<Response> write_if(const PutOptions& put, const Call& call, async::Io& io) {
    const auto allowed = co_await recipes::require_consistent(io, call.key);
    if (!allowed) {
        co_return error_response(allowed.error());
    }
    const auto writing = call.request.method == "DELETE" ? io.del(call.key, for_delete(put))
                                                         : io.put(call.key, call.request.body, put);
    const auto stored = co_await writing;
    co_return response_to(stored, true);
}

}  // namespace

nlohmann::ordered_json key_fields(const std::string& key, const Got& got) {
    auto object = got_fields(key, got);
    const Values values = got.values();
    for (std::size_t at = 0; at < values.size(); ++at) {
        auto& one = values.size() == 1 ? object : object["values"][at];
        one["wall_ms"] = values[at]->wall_ms;
        if (const std::int64_t ends_ms = values[at]->ends_ms; ends_ms != 0) {
            one["ttl"] =
                static_cast<double>(std::max<std::int64_t>(ends_ms - cluster_now_ms(), 1)) / 1000;
        }
    }
    return object;
}

void get_key(Call& call) { answer_in_steps(call, read_key); }

void write_key(Call& call) {
    const auto options = options_of(call);
    if (!options) {
        return call.reply.send(error_response(options.error()));
    }
    const bool deletes = call.request.method == "DELETE";
    if (options->if_absent || call.request.header("If-Match")) {
        answer_in_steps(call, std::bind_front(write_if, *options));
        return;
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
                          {.w = call.given.w, .ttl = call.given.ttl, .timeout = call.given.timeout},
                          [reply = call.reply](const Result<Added>& added) {
                              reply.send(added ? json_response(200, {{"total", added->total}})
                                               : error_response(added.error()));
                          });
}

void touch_key(Call& call) {
    const Parameters& given = call.given;
    if (!call.request.body.empty() || given.persist == (given.ttl.count() > 0)) {
        return call.reply.send(error_response(
            {Code::bad_request, "write /touch/KEY?ttl=30m or /touch/KEY?persist, without a body"}));
    }
    call.client.touch_async(std::move(call.key), given.ttl, {given.w, given.timeout},
                            [reply = call.reply](const Result<bool>& found) {
                                if (!found) {
                                    return reply.send(error_response(found.error()));
                                }
                                reply.send(*found ? Response{204} : absent_response());
                            });
}

}  // namespace dynamo::cli::http
