// The error of a request that has ended without an answer: who failed, and what the caller can do.
#include <algorithm>
#include <utility>

#include "libdynamo/base/overload.h"
#include "libdynamo/client/session/session.h"

namespace dynamo {
namespace {

/// Returns advice for a request whose outcome is unknown.
std::string unknown_outcome(const wire::ClientRequest& request) {
    return wire::traits_of(request).changes == wire::Traits::Changes::ring
               ? "the change may have been made: see dyn-ring status before asking again"
               : "the write may have been applied: read the key before writing it again";
}

}  // namespace

std::string Session::text_of(Duration duration) {
    return std::to_string(std::chrono::ceil<std::chrono::milliseconds>(duration).count()) + " ms";
}

void Session::note(Request& request, EndpointIndex index, std::string what) {
    std::erase_if(request.failures, [index](const Failure& old) { return old.endpoint == index; });
    request.failures.push_back({index, std::move(what)});
}

void Session::note_answer(Request& request, Error error) {
    // A daemon outside the cluster knows nothing of why the members have failed.
    const auto is_of_outsider = [](const Error& one) {
        return one.code == Code::not_joined || one.code == Code::wrong_cluster ||
               one.code == Code::unreachable;
    };
    // A later attempt was only late, and the overload is why.
    if (request.answer && is_overloaded(*request.answer) && error.code == Code::busy &&
        !is_overloaded(error))
        return;
    if (!request.answer || is_of_outsider(*request.answer) || !is_of_outsider(error))
        request.answer = std::move(error);
}

Error Session::unanswered(const Request& request, bool deadline) const {
    const bool maybe = wire::traits_of(request.body).changes != wire::Traits::Changes::nothing &&
                       request.state.may_be_applied();
    if (const Error* const error = request.state.unknown_effect_error()) return *error;
    if (request.answer && !maybe) return *request.answer;

    std::string who;
    std::string node;
    std::string advice;  // of the last failure that has some: they are mostly the same
    for (const auto& failure : request.failures) {
        node = endpoints_[failure.endpoint].address;
        const auto end = failure.what.find("; ");
        who += (who.empty() ? "" : "; ") + node + " " + failure.what.substr(0, end);
        if (end != std::string::npos) advice = failure.what.substr(end);
    }
    if (request.state.is_in<CallState::Held>())
        who = "no seed has returned the name of its cluster";
    if (deadline && !who.empty()) who += " within " + text_of(request.timeout);
    // What it says after that is only about its own attempt.
    if (request.answer)
        who += (who.empty() ? "" : "; ") +
               request.answer->message.substr(0, request.answer->message.find("; "));
    if (maybe)
        return {Code::timed_out, who + "; " + unknown_outcome(request.body), node, Applied::maybe};
    if (deadline && request.state.has_open_attempts())
        return {Code::timed_out, who + "; try again, or give it more time", node};
    const bool is_locked_out =
        !request.failures.empty() && std::ranges::all_of(request.failures, [this](const auto& one) {
            return endpoints_[one.endpoint].locked;
        });
    return {is_locked_out ? Code::not_permitted : Code::unreachable,
            who + (advice.empty() ? "; is dynamod running there?" : advice), node};
}

}  // namespace dynamo
