#include "cli/http/routes.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "cli/common/kv/key_list.h"
#include "cli/common/kv/ttl.h"
#include "libdynamo/text/words.h"

namespace dynamo::cli::http {
namespace {

struct Route {
    std::string_view method;
    std::string_view path;  ///< a key follows a slash at the end of a name
    std::string_view parameters;
    void (*answer)(Call&);

    [[nodiscard]] bool has_key() const { return path.size() > 1 && path.ends_with('/'); }
    [[nodiscard]] bool matches(std::string_view given) const {
        return has_key() ? given.starts_with(path) : given == path;
    }
    [[nodiscard]] bool writes() const {
        return method != "GET" && method != "HEAD" && method != "OPTIONS";
    }
};

constexpr std::array routes = {
    Route{"GET", "/keys/", "r,resolve,timeout", get_key},
    Route{"HEAD", "/keys/", "r,resolve,timeout", get_key},
    Route{"PUT", "/keys/", "r,w,ttl,blind,overwrite,timeout", write_key},
    Route{"DELETE", "/keys/", "r,w,timeout", write_key},
    Route{"POST", "/counters/", "by,w,ttl,timeout", add_to_counter},
    Route{"POST", "/touch/", "ttl,persist,w,timeout", touch_key},
    Route{"POST", "/batch", "r,w,overwrite,timeout", run_batch},
    Route{"GET", "/keys", "prefix,values,timeout", list_keys},
    Route{"GET", "/watch", "prefix,since,current,timeout", watch_keys},
    Route{"GET", "/health", "degraded", show_health},
    Route{"HEAD", "/health", "degraded", show_health},
    Route{"OPTIONS", "/health", "degraded", show_health},  // HAProxy's default method
    Route{"GET", "/metrics", "", show_metrics},
    Route{"HEAD", "/metrics", "", show_metrics},
    Route{"GET", "/openapi.json", "", show_description},
    Route{"HEAD", "/openapi.json", "", show_description},
    Route{"GET", "/", "", show_report},
    Route{"HEAD", "/", "", show_report},
};

template <typename T, typename Parsed>
Result<void> assign(T& target, const Result<Parsed>& parsed) {
    if (!parsed) {
        return std::unexpected(parsed.error());
    }
    target = static_cast<T>(*parsed);
    return {};
}

Result<void> take_parameter(const std::string& name, const std::string& text, Parameters& given) {
    if (name == "r" || name == "w") {
        const auto count = number_from_text(text, UINT16_MAX);
        return count == 0U ? fail(Code::bad_request, "write 1 or more")
                           : assign(name == "r" ? given.r : given.w, count);
    }
    if (name == "ttl") {
        return assign(given.ttl, ttl_from_text(text));
    }
    if (name == "timeout") {
        return assign(given.timeout, duration_from_text(text));
    }
    if (name == "resolve") {
        given.resolve = text;
        return text == "newest" || text == "fail" ? Result<void>()
                                                  : fail(Code::bad_request, "write newest or fail");
    }
    if (name == "by") {
        return assign(given.by, whole_number(text));
    }
    if (name == "prefix" || name == "since") {
        (name == "prefix" ? given.prefix : given.since) = text;
        return {};
    }
    if (!text.empty() && text != "true" && text != "false" && text != "1" && text != "0") {
        return fail(Code::bad_request, "write true or false");
    }
    bool& flag = name == "blind"       ? given.blind
                 : name == "overwrite" ? given.overwrite
                 : name == "persist"   ? given.persist
                 : name == "values"    ? given.values
                 : name == "current"   ? given.current
                                       : given.degraded;
    flag = text != "false" && text != "0";
    return {};
}

Result<Parameters> parameters_of(const Route& found, const Request& request) {
    Parameters given;
    for (const auto& [name, text] : request.parameters) {
        const auto known = split_at_commas(found.parameters);
        if (std::ranges::find(known, name) == known.end()) {
            return fail(
                Code::bad_request,
                fmt::format("unknown parameter '{}'; {}; write a ? in a key as %3F",
                            printable(shortened(name)),
                            known.empty() ? "there are none"
                                          : fmt::format("there are {}", fmt::join(known, ", "))));
        }
        if (const auto taken = take_parameter(name, text, given); !taken) {
            return fail(Code::bad_request, name + ": " + taken.error().message);
        }
    }
    return given;
}

Response no_route(const Request& request) {
    std::vector<std::string_view> methods;
    for (const Route& one : routes) {
        if (one.matches(request.path)) {
            methods.push_back(one.method);
        }
    }
    // Not 404, which a caller would take for an absent key.
    if (methods.empty()) {
        return error_response(
            {Code::bad_request,
             "unknown path; there are /keys/KEY, /keys, /counters/KEY, /touch/KEY, /batch, /watch, "
             "/health, /metrics, /openapi.json and /"});
    }
    const std::string allowed = fmt::format("{}", fmt::join(methods, ", "));
    Response response = error_response({Code::bad_request, "this path takes " + allowed}, 405);
    response.headers.emplace_back("Allow", allowed);
    return response;
}

Result<void> check_headers(const Route& found, const Request& request) {
    if (found.answer != write_key &&
        (request.header("If-Match") || request.header("If-None-Match"))) {
        return fail(
            Code::bad_request,
            "If-Match and If-None-Match are for PUT and DELETE of strongly consistent keys");
    }
    if (found.method == "POST" && request.header("Dynamo-Context")) {
        return fail(Code::bad_request, "Dynamo-Context is for PUT and DELETE");
    }
    return {};
}

async::Task<> send_result(const Call& call, const Steps& steps, async::Io& io) {
    Response response = co_await steps(call, io);
    call.reply.send(std::move(response));
    co_return {};
}

void answer_when_admitted(const Route& found, Call call) {
    const Demand demand{call.request.body.size(), call.timeout()};
    const Reply reply = call.reply;
    reply.admit(demand, [&found, call = std::move(call)](
                            const Result<std::chrono::milliseconds>& time_left) mutable {
        if (!time_left) {
            return call.reply.send(error_response(time_left.error()));
        }
        // Only a request's own timeout runs while the client holds it back.
        call.given.timeout = *time_left;
        found.answer(call);
    });
}

}  // namespace

async::Cancel answer_in_steps(const Call& call, Steps steps) {
    const auto spawned =
        async::spawn(call.client, std::bind_front(send_result, call, std::move(steps)));
    if (!spawned) {
        call.reply.send(error_response(spawned.error()));
    }
    return spawned.value_or(nullptr);
}

Response read_only_response() {
    return error_response({Code::not_permitted, "dyn-http runs with --read-only"}, 403);
}

void route(SharedClient& client, bool is_read_only, Request request, const Reply& reply) {
    const auto* const found = std::ranges::find_if(routes, [&request](const Route& one) {
        return one.method == request.method && one.matches(request.path);
    });
    if (found == routes.end()) {
        return reply.send(no_route(request));
    }
    if (is_read_only && found->writes() && found->answer != run_batch) {
        return reply.send(read_only_response());
    }
    auto given = parameters_of(*found, request);
    if (!given) {
        return reply.send(error_response(given.error()));
    }
    if (const auto fits = check_headers(*found, request); !fits) {
        return reply.send(error_response(fits.error()));
    }
    std::string key = request.path.substr(found->path.size());
    Call call{client, std::move(request), std::move(key), std::move(*given), reply, is_read_only};
    found->has_key() ? answer_when_admitted(*found, std::move(call)) : found->answer(call);
}

}  // namespace dynamo::cli::http
