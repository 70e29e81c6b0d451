// The paths of dyn-http that show the cluster.
#include <nlohmann/json.hpp>

#include "cli/common/cluster/data_nodes.h"
#include "cli/common/cluster/print.h"
#include "cli/common/cluster/prometheus.h"
#include "cli/common/io/output.h"
#include "cli/common/report/report.h"
#include "cli/http/routes.h"
#include "libdynamo/base/overload.h"
#include "libdynamo/os/cluster_clock.h"
#include "libdynamo/os/thread_pool.h"

namespace dynamo::cli::http {
namespace {

void with_admin(const Call& call, std::function<Response(Admin&)> page) {
    ThreadPool& pool = per_process([] { return ThreadPool(16); });
    const auto start_by = std::chrono::steady_clock::now() + call.timeout() / 2;
    const auto started = pool.run(
        [options = call.client.options(), page = std::move(page), reply = call.reply, start_by] {
            reply.send([&] {
                if (std::chrono::steady_clock::now() > start_by) {
                    return error_response(
                        overloaded("too many callers ask dyn-http for the state of the cluster"));
                }
                auto admin = Admin::open(options);
                return admin ? page(*admin) : error_response(admin.error());
            }());
        });
    if (!started) {
        call.reply.send(error_response(started.error()));
    }
}

std::string with_links(std::string page) {
    return page.insert(
        page.find("</header>"),
        R"(<p><a href="metrics">metrics</a> · <a href="openapi.json">openapi.json</a></p>)");
}

}  // namespace

void show_health(Call& call) {
    with_admin(call, [may_be_degraded = call.given.degraded](Admin& admin) {
        const auto health = admin.health();
        if (!health) {
            return error_response(health.error(), 503);
        }
        nlohmann::ordered_json object;
        put_reasons(object, *health);
        put_verdict(object, *health);
        const bool passes = health->healthy() || (may_be_degraded && health->serves_all_keys());
        return json_response(passes ? 200 : 503, object);
    });
}

void show_metrics(Call& call) {
    with_admin(call, [seeds = call.client.options().seeds](Admin& admin) {
        Sample sample{cluster_now_ms(), {}};
        if (const auto ring = admin.ring()) {
            sample.nodes = stats_of_nodes(admin, *ring, data_nodes(*ring));
        } else {
            for (const std::string& seed : seeds) {
                sample.nodes.push_back({seed, std::unexpected(ring.error()), {}});
            }
        }
        return Response{200,
                        {{"Content-Type", "text/plain; version=0.0.4; charset=utf-8"}},
                        prometheus_of(sample, [](const std::string&) { return true; })};
    });
}

void show_description(Call& call) {
    call.reply.send({200, {{"Content-Type", "application/json"}}, openapi_text()});
}

void show_report(Call& call) {
    with_admin(call, [](Admin& admin) {
        const auto report = ask_report(admin);
        Response response = report ? Response{200,
                                              {{"Content-Type", "text/html; charset=utf-8"}},
                                              with_links(report_html(*report))}
                                   : error_response(report.error());
        response.headers.emplace_back("Refresh", "5");
        response.headers.emplace_back(
            "Content-Security-Policy",
            "default-src 'none'; style-src 'unsafe-inline'; img-src data:; frame-ancestors 'none'");
        return response;
    });
}

}  // namespace dynamo::cli::http
