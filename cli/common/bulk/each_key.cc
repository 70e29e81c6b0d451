#include "cli/common/bulk/each_key.h"

#include <chrono>

namespace dynamo::cli {

void for_each_key(Client& client, const std::vector<std::string>& keys, unsigned in_flight,
                  const std::function<void(const std::string&, KeyDone)>& ask) {
    Requests<KeyAnswer> requests(in_flight);
    auto next = keys.begin();
    while (next != keys.end() || requests.running() > 0) {
        while (next != keys.end() && requests.has_room()) {
            const std::string& key = *next++;
            requests.in_turn(key, requests.begin(key.size()),
                             [&ask, &key](KeyDone done) { ask(key, std::move(done)); });
        }
        if (requests.running() > 0) {
            client.poll(std::chrono::milliseconds(50));
        }
        while (const auto answer = requests.take()) {
            answer->say();
        }
    }
}

}  // namespace dynamo::cli
