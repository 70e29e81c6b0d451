#include "cli/common/bulk/each_key.h"

#include <chrono>

namespace dynamo::cli {

void for_each_key(Client& client, const std::vector<std::string>& keys,
                  const std::function<void(const std::string&, KeyDone)>& ask) {
    Pipeline<KeyAnswer> pipeline(client);
    auto next = keys.begin();
    while (next != keys.end() || pipeline.running() > 0) {
        while (next != keys.end() && pipeline.has_capacity()) {
            const std::string& key = *next++;
            pipeline.in_turn(key, pipeline.begin(key.size()),
                             [&ask, &key](KeyDone done) { ask(key, std::move(done)); });
        }
        if (pipeline.running() > 0) {
            client.poll(std::chrono::milliseconds(50));
        }
        while (const auto answer = pipeline.take()) {
            answer->say();
        }
    }
}

}  // namespace dynamo::cli
