// An event: something that happens to one node, in the words of the trace (dyn-sim --trace).
//
//     n2 <- register-accept                   a line that has these words in this order
//     commits k* erased                       of any node; "*" stands for the rest of a word
//     cannot commit while full not alone      the node is in these states (node_state.cc)
//     loses power then starts                 two lines of the same node
//     starts then cannot read within 100ms    the second comes so soon after the first
//
// Shape:   punctuation separates words, as spaces do
// Threads: plain values
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "libdynamo/base/time.h"
#include "tests/sim/purpose/node_state.h"

namespace dynamo::sim {

struct Event {
    struct Condition {
        NodeState state = nullptr;
        bool holds = true;
    };
    struct Step {
        std::vector<std::string> words;
        std::vector<Condition> conditions;
        Duration within = Duration::max();

        [[nodiscard]] bool matches(const std::vector<std::string_view>& line) const;
    };
    std::string text;
    std::vector<Step> steps;  ///< at least one
};

/// The error says what is wrong with the text.
[[nodiscard]] std::expected<Event, std::string> parse_event(std::string_view text);
[[nodiscard]] std::vector<std::string_view> split_words(std::string_view line);

}  // namespace dynamo::sim
