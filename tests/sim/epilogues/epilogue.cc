#include "tests/sim/epilogues/epilogue.h"

#include <array>
#include <utility>
#include <variant>

#include "libdynamo/text/reserved_keys.h"

namespace dynamo::sim {

void Epilogue::play_at_random() {
    constexpr std::array<std::string_view, 4> names = {"loads", "snapshot", "creators",
                                                       "fast-clock"};
    const std::string_view name = names.at(random_.below(names.size()));
    const bool needs_majority = name == "snapshot" || name == "creators";
    if (needs_majority && cluster_.owners(consistent_key("")).size() < 3) return;
    // An image that is noticed is dropped. With W=1 that is a loss, and reported as one.
    if (name == "snapshot" && cluster_.routes().least().write_quorum < 2) return;
    // Clocks are not healed, and a member of an older release knows no resends.
    const bool has_wrong_clocks = world_.setup.hides_repairs();
    if (name == "loads" && has_wrong_clocks) return;
    if (name == "fast-clock" && (has_wrong_clocks || world_.setup.old_member)) return;
    static_cast<void>(play(name));
}

bool Epilogue::play(std::string_view name) {
    if (world_.trace.wordy()) world_.say("epilogue: " + std::string(name));
    if (name == "loads")
        load_dumps();
    else if (name == "snapshot")
        restore_snapshot();
    else if (name == "creators")
        create_at_once();
    else if (name == "fast-clock")
        set_clocks_right();
    else
        return false;
    return true;
}

Bytes Epilogue::consistent_key(std::string_view name) const {
    return Bytes(lock_prefix) + name_ + "/" + Bytes(name);
}

unsigned Epilogue::any_owner(const Bytes& key) {
    const std::vector<unsigned> owners = cluster_.owners(key);
    return owners[random_.below(owners.size())];
}

WallMs Epilogue::time_at(unsigned node) {
    const auto hello = insist(node, wire::HelloRequest{});
    return hello ? std::get<wire::HelloReply>(*hello).time_ms : 0;
}

std::optional<wire::ClientReply> Epilogue::ask(unsigned node, wire::ClientRequest request,
                                               const wire::Attempt& attempt) {
    auto answer = cluster_.ask_and_wait(node, std::move(request), std::chrono::seconds(8), attempt);
    const auto* const error = answer ? std::get_if<wire::ErrorReply>(&*answer) : nullptr;
    if (answer && error == nullptr) return answer;
    last_error_ = answer ? error->message : "no answer";
    return std::nullopt;
}

bool Epilogue::send_attempt(unsigned node, wire::ClientRequest request, wire::Attempt attempt) {
    constexpr std::uint64_t window_us = 4'000'000;
    const auto hello = ask(node, wire::HelloRequest{});
    if (!hello) return false;
    attempt.deadline_us = std::get<wire::HelloReply>(*hello).steady_us + window_us;
    return ask(node, std::move(request), attempt).has_value();
}

std::optional<wire::ClientReply> Epilogue::insist(unsigned node,
                                                  const wire::ClientRequest& request) {
    constexpr int max_tries = 30;
    for (int tries = 0; tries < max_tries && !world_.verdict.failed(); ++tries) {
        if (auto answer = ask(node, request)) return answer;
        world_.run_for(std::chrono::seconds(2));
    }
    world_.verdict.fail(rule::available, {},
                        "a " + std::string(wire::op_of(request)) + " fails: " + last_error_);
    return std::nullopt;
}

Bytes Epilogue::value_at(unsigned node, const Bytes& key) {
    const auto answer = insist(node, wire::GetRequest{key});
    if (!answer) return {};
    const auto& versions = std::get<wire::GetReply>(*answer).versions;
    return versions.empty() ? Bytes{} : versions.front().value;
}

}  // namespace dynamo::sim
