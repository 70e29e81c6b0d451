#include "daemon/shell/command_log.h"

#include <fmt/format.h>

#include <array>
#include <utility>
#include <variant>

#include "libdynamo/base/id.h"
#include "libdynamo/text/utf8.h"

namespace dynamo {
namespace {

constexpr std::size_t max_user_bytes = 64;

std::string rate_text(std::uint64_t rate) {
    return rate == 0 ? "auto" : fmt::format("{} bytes per second", rate);
}

/// Each returns the command in the words of the tools; empty if the request is none.
struct CommandText {
    std::string operator()(const wire::StageRequest& request) const {
        constexpr std::array<std::string_view, 13> kinds = {"?",
                                                            "join",
                                                            "leave",
                                                            "set",
                                                            "remove --lost",
                                                            "discard",
                                                            "cancel",
                                                            "a rule",
                                                            "the removal of a rule",
                                                            "replication",
                                                            "remove --lost --without-majority",
                                                            "out",
                                                            "in"};
        std::string text =
            fmt::format("stage {}", kinds[request.kind < kinds.size() ? request.kind : 0]);
        if (!request.node_id.empty())
            text += " " + (request.name.empty() ? NodeId::from(request.node_id).brief()
                                                : printable(request.name));
        return request.prefix.empty() ? text : text + " for " + printable(request.prefix);
    }
    std::string operator()(const wire::CommitRequest& request) const {
        return "commit " + printable(request.plan);
    }
    std::string operator()(const wire::CommitRuleRequest& request) const {
        return fmt::format("commit {} for {}", request.remove ? "the removal of a rule" : "a rule",
                           printable(request.prefix));
    }
    std::string operator()(const wire::CommitOutRequest& request) const {
        return fmt::format("commit out and in after ring {}", request.ring);
    }
    std::string operator()(const wire::CreateRequest& /*request*/) const { return "create"; }
    std::string operator()(const wire::ThrottleRequest& request) const {
        return "throttle " + rate_text(request.rate);
    }
    std::string operator()(const wire::LimitMovesRequest& request) const {
        return "throttle --moves " + rate_text(request.rate);
    }
    std::string operator()(const wire::FlushRequest& /*request*/) const { return "hints flush"; }
    std::string operator()(const wire::DrainRequest& request) const {
        if (request.step == wire::DrainStep::tell) return {};
        return request.step == wire::DrainStep::begin ? "drain" : "undrain";
    }
    std::string operator()(const wire::JobRequest& request) const {
        constexpr std::array<std::string_view, 4> actions = {"run", "pause", "resume", "cancel"};
        return fmt::format("repair {} {}", actions.at(std::to_underlying(request.action)),
                           printable(request.id));
    }
    std::string operator()(const wire::KeyJobRequest& request) const {
        return request.dry_run ? "" : "repair run " + printable(request.id);
    }
    std::string operator()(const wire::GcRequest& request) const { return request.now ? "gc" : ""; }
    std::string operator()(const wire::ScrubRequest& request) const {
        return request.hint_for.empty() ? "scrub" : "";
    }
    std::string operator()(const wire::AcceptLossRequest& request) const {
        return fmt::format("accept the loss of {} partitions", request.partitions.size());
    }
    template <typename Request>
    std::string operator()(const Request& /*request*/) const {
        return {};
    }
};

/// Returns null for a request without that field.
std::string* caller_in(wire::ClientRequest& request) {
    return std::visit(
        [](auto& body) -> std::string* {
            if constexpr (requires { body.caller; })
                return &body.caller;
            else
                return nullptr;
        },
        request);
}

}  // namespace

std::string CommandLog::caller_of(const Received& from, std::string_view user) const {
    const std::string address = transport_.address_of(from.sender);
    std::string caller = user.empty() ? "" : printable(user.substr(0, max_user_bytes)) + "@";
    caller += address.empty() ? "?" : address.substr(0, address.rfind(':'));
    if (!from.key_name.empty()) caller += " as " + printable(from.key_name);
    return caller;
}

void CommandLog::note(const Received& from, wire::ClientRequest& request) {
    std::string command = std::visit(CommandText{}, request);
    if (command.empty()) return;
    std::string* const user = caller_in(request);
    const std::string caller = caller_of(from, user != nullptr ? std::string_view(*user) : "");
    if (user != nullptr) *user = caller;
    if (from.sender == last_client_ && command == last_command_) return;
    log_.write(Severity::info, fmt::format("command from {}: {}", caller, command));
    last_client_ = from.sender;
    last_command_ = std::move(command);
}

}  // namespace dynamo
