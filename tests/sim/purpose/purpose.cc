#include "tests/sim/purpose/purpose.h"

#include <algorithm>
#include <fstream>
#include <sstream>

namespace dynamo::sim {
namespace {

/// Returns what is wrong with the line, or nothing.
std::string add_to_purpose(Purpose& purpose, const std::string& keyword, const std::string& rest) {
    if (keyword == "finds") {
        const std::string name = rest.substr(0, rest.find(' '));
        const auto bug = bug_named(name);
        if (!bug) return "no planted bug is called " + name;
        purpose.finds.push_back({*bug, rest.substr(std::min(rest.size(), name.size() + 1))});
    } else if (keyword == "hits") {
        const auto* const name = std::ranges::find(mark_names, rest);
        if (name == mark_names.end()) return "no mark is called " + rest;
        purpose.hits.push_back(static_cast<Mark>(name - mark_names.begin()));
    } else {
        auto event = parse_event(rest);
        if (!event) return event.error();
        purpose.sees.push_back(std::move(*event));
    }
    return {};
}

}  // namespace

std::expected<Scenario, std::string> parse_scenario(const std::string& text) {
    Scenario scenario;
    scenario.text = text;
    std::istringstream in(text);
    std::string first_word;
    unsigned number = 0;
    for (std::string line; std::getline(in, line);) {
        ++number;
        std::istringstream words(line.substr(0, line.find('#')));
        std::string keyword;
        std::string rest;
        std::getline(words >> keyword >> std::ws, rest);
        rest.erase(rest.find_last_not_of(' ') + 1);
        const bool is_purpose = keyword == "finds" || keyword == "hits" || keyword == "sees";
        scenario.steps += (is_purpose ? "" : line) + "\n";
        if (is_purpose || keyword.empty()) scenario.heading += line + "\n";
        if (!is_purpose && first_word.empty()) first_word = keyword;
        if (!is_purpose) continue;
        if (const std::string wrong = add_to_purpose(scenario.purpose, keyword, rest);
            !wrong.empty())
            return std::unexpected("line " + std::to_string(number) + ": " + wrong);
    }
    scenario.is_recording = first_word == "run";
    return scenario;
}

std::expected<Scenario, std::string> read_scenario(const std::string& file) {
    const std::ifstream in(file);
    if (!in) return std::unexpected("cannot be read");
    std::ostringstream text;
    text << in.rdbuf();
    return parse_scenario(text.str());
}

}  // namespace dynamo::sim
