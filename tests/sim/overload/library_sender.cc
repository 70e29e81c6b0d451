#include "tests/sim/overload/library_sender.h"

#include "dynamo/client.h"
#include "tests/sim/client/host.h"

namespace dynamo::sim {
namespace {

void submit_to_library(Client& client, LoadLog& log, LoadRequest& request) {
    if (request.is_get)
        return client.get_async(request.key, {}, [&log, &request](const Result<Got>& got) {
            if (!got) return log.fail(request, got.error());
            std::vector<Bytes> values;
            for (const Version* version : got->values()) values.push_back(version->value);
            log.end_get(request, request.begins, values);
        });
    log.begin_put(request);
    client.put_async(request.key, request.value(), {},
                     [&log, &request](const Result<Stored>& stored) {
                         if (!stored) return log.fail(request, stored.error());
                         log.end_put(request, request.begins, stored->context.octets);
                     });
}

}  // namespace

void send_with_library(const Cluster& cluster, LoadLog& log, LoadRequests& requests) {
    const Host& host = Host::current();
    ClientOptions options{.seeds = {}, .timeout = load_timeout};
    // Beyond a window, calls would wait for their turn as long as others succeed, like a batch.
    options.window = 0;
    for (unsigned node = 0; node < cluster.size(); ++node)
        options.seeds.push_back(cluster.process(node).options().self.client_address);
    Client client = *Client::open(options);
    for (LoadRequest& request : requests) {
        while (!host.is_stopping() && host.now() < request.begins)
            client.poll(request.begins - host.now());
        if (host.is_stopping()) return;
        submit_to_library(client, log, request);
    }
    while (!host.is_stopping() && client.in_flight() > 0) client.poll(load_timeout);
}

}  // namespace dynamo::sim
