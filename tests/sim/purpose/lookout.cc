#include "tests/sim/purpose/lookout.h"

#include <algorithm>

#include "tests/sim/describe.h"

namespace dynamo::sim {

Lookout::Lookout(World& world, const Cluster& cluster, const std::vector<Event>& events)
    : world_(world), cluster_(cluster) {
    for (const Event& event : events) sought_.push_back({event});
    listen_if_needed();
}

/// Making the lines of a trace costs more than the run.
void Lookout::listen_if_needed() {
    const bool is_needed =
        std::ranges::any_of(sought_, [](const Sought& sought) { return !sought.seen_at; });
    world_.trace.listen(is_needed ? this : nullptr);
}

std::optional<std::string> Lookout::await(const Event& event, Duration timeout) {
    sought_.push_back({event});
    listen_if_needed();
    world_.run_for(timeout, [this] { return sought_.back().seen_at.has_value(); });
    std::optional<std::string> node = sought_.back().seen_at;
    sought_.pop_back();
    listen_if_needed();
    return node;
}

std::vector<std::string> Lookout::unseen() const {
    std::vector<std::string> texts;
    for (const Sought& sought : sought_)
        if (!sought.seen_at) texts.push_back(sought.event.text);
    return texts;
}

void Lookout::hear(const std::string& line) {
    const std::vector<std::string_view> words = split_words(line);
    for (Sought& sought : sought_)
        if (!sought.seen_at) advance(sought, words);
    listen_if_needed();
}

void Lookout::advance(Sought& sought, const std::vector<std::string_view>& line) const {
    const std::vector<Event::Step>& steps = sought.event.steps;
    const Instant now = world_.timeline.now();
    // The last step comes first, so that one line makes only one step.
    for (std::size_t at = steps.size(); at-- > 0;) {
        if (!steps[at].matches(line) || !meets_conditions(steps[at], line.front())) continue;
        std::vector<Instant>& made = sought.progress[std::string(line.front())];
        if (made.size() < at || (at > 0 && now - made[at - 1] > steps[at].within)) continue;
        made.resize(std::max(made.size(), at + 1));
        made[at] = now;
        if (made.size() == steps.size()) sought.seen_at = line.front();
    }
}

bool Lookout::meets_conditions(const Event::Step& step, std::string_view node) const {
    if (step.conditions.empty()) return true;
    for (unsigned index = 0; index < cluster_.size(); ++index)
        if (node == node_name(index))
            return std::ranges::all_of(step.conditions, [&](const Event::Condition& condition) {
                return condition.state(cluster_, cluster_.process(index)) == condition.holds;
            });
    return false;
}

}  // namespace dynamo::sim
