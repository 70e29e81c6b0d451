#include "tests/sim/overload/load.h"

#include "tests/sim/answers.h"

namespace dynamo::sim {

void LoadLog::begin_put(const LoadRequest& request) {
    if (is_in_ledger(request.key))
        world_.ledger.expect({request.key, request.value(), false, true, {}});
}

void LoadLog::end_put(LoadRequest& request, Instant since, const Bytes& context) {
    succeed(request, since);
    if (is_in_ledger(request.key) &&
        acknowledge_put(world_, cluster_, request.key, request.value(), context) == 0)
        world_.verdict.fail(rule::told, request.key, "a put has succeeded, and written nothing");
}

void LoadLog::end_get(LoadRequest& request, Instant since, const std::vector<Bytes>& values) {
    succeed(request, since);
    if (values != std::vector{request.value()})
        world_.verdict.fail(rule::session, request.key, "a get does not show the only value");
}

void LoadLog::succeed(LoadRequest& request, Instant since) const {
    request.state = LoadRequest::State::succeeded;
    request.ended = world_.timeline.now();
    request.latency = request.ended - since;
}

void LoadLog::fail(LoadRequest& request, const Error& error) {
    // No get is ever applied, not even one that has timed out.
    const bool is_refused =
        request.is_get ? error.code == Code::busy : error.applied == Applied::no;
    request.state = is_refused ? LoadRequest::State::refused : LoadRequest::State::in_doubt;
    request.ended = world_.timeline.now();
    request.error = std::string(name_of(error.code)) + ": " + error.message;
    if (is_refused && !request.is_get && is_in_ledger(request.key))
        world_.ledger.rule_out(request.value());
}

}  // namespace dynamo::sim
