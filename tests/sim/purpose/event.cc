#include "tests/sim/purpose/event.h"

#include <algorithm>
#include <charconv>
#include <optional>
#include <span>

namespace dynamo::sim {
namespace {

using WordSpan = std::span<const std::string_view>;

bool word_matches(std::string_view pattern, std::string_view word) {
    if (!pattern.ends_with('*')) return word == pattern;
    return word.starts_with(pattern.substr(0, pattern.size() - 1));
}

std::optional<Duration> parse_milliseconds(std::string_view word) {
    unsigned count = 0;
    const char* const end = std::from_chars(word.begin(), word.end(), count).ptr;
    if (end == word.begin() || std::string_view(end, word.end()) != "ms") return std::nullopt;
    return std::chrono::milliseconds(count);
}

std::expected<Event::Step, std::string> parse_step(WordSpan words) {
    Event::Step step;
    if (words.size() >= 2 && words[words.size() - 2] == "within") {
        const auto within = parse_milliseconds(words.back());
        if (!within) return std::unexpected("'within' needs a time such as 100ms");
        step.within = *within;
        words = words.first(words.size() - 2);
    }
    const auto conditions = std::ranges::find(words, "while");
    step.words.assign(words.begin(), conditions);
    if (step.words.empty()) return std::unexpected("an event needs words");
    if (conditions == words.end()) return step;
    for (auto word = conditions + 1; word != words.end(); ++word) {
        if (*word == "not" && word + 1 != words.end()) continue;
        const NodeState state = node_state_named(*word);
        if (state == nullptr) return std::unexpected("there is no state " + std::string(*word));
        step.conditions.push_back({state, *(word - 1) != "not"});
    }
    return step;
}

}  // namespace

bool Event::Step::matches(const std::vector<std::string_view>& line) const {
    auto next = words.begin();
    for (const std::string_view word : line)
        if (next != words.end() && word_matches(*next, word)) ++next;
    return next == words.end();
}

std::vector<std::string_view> split_words(std::string_view line) {
    constexpr std::string_view separators = " :;,(){}\"";
    std::vector<std::string_view> words;
    for (auto begin = line.find_first_not_of(separators); begin != std::string_view::npos;) {
        const auto end = line.find_first_of(separators, begin);
        words.push_back(line.substr(begin, end - begin));
        begin = line.find_first_not_of(separators, end);
    }
    return words;
}

std::expected<Event, std::string> parse_event(std::string_view text) {
    Event event{std::string(text), {}};
    const std::vector<std::string_view> words = split_words(text);
    for (auto begin = words.begin();;) {
        const auto end = std::find(begin, words.end(), "then");
        auto step = parse_step({begin, end});
        if (!step) return std::unexpected(step.error());
        event.steps.push_back(std::move(*step));
        if (end == words.end()) return event;
        begin = end + 1;
    }
}

}  // namespace dynamo::sim
