#include "tests/fuzz/resp_entry.h"

#include "cli/redis/commands/parser.h"

namespace dynamo::fuzz {
namespace {

constexpr cli::redis::RequestLimits resp_limits{.words = 16, .bytes = 200};

/// The commands, and the error at their end as one more.
std::vector<cli::redis::Words> commands_in(BytesView input, std::size_t piece_bytes) {
    std::vector<cli::redis::Words> commands;
    cli::redis::Parser parser;
    for (std::size_t at = 0; at < input.size(); at += piece_bytes)
        for (BytesView piece = input.substr(at, piece_bytes); !piece.empty();) {
            auto words = parser.feed(piece, resp_limits);
            if (!words) {
                commands.emplace_back();
                return commands;
            }
            if (*words) commands.push_back(std::move(**words));
        }
    return commands;
}

}  // namespace

std::vector<Seed> resp_seeds() {
    return {{"arrays", "*3\r\n$3\r\nset\r\n$1\r\nk\r\n$4\r\na\r\nb\r\n*0\r\n*1\r\n$4\r\nping\r\n"},
            {"inline", "set k \"a\\x41\\n\" 'it\\'s'\r\n\r\nget k\n"}};
}

std::string run_resp(BytesView input) {
    const auto commands = commands_in(input, input.size());
    if (commands != commands_in(input, 1)) return "the commands depend on how their bytes arrive";
    for (const cli::redis::Words& words : commands) {
        if (words.empty()) continue;
        Bytes again = "*" + std::to_string(words.size()) + "\r\n";
        for (const std::string& word : words)
            again += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
        if (commands_in(again, again.size()) != std::vector(1, words))
            return "a command exceeds the limits, or changes when it is sent again";
    }
    return {};
}

}  // namespace dynamo::fuzz
