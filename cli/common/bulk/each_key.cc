#include "cli/common/bulk/each_key.h"

namespace dynamo::cli {

void for_each_key(Client& client, const std::vector<std::string>& keys,
                  const std::function<void(const std::string&, KeyDone)>& ask) {
    Pipeline<KeyAnswer> pipeline(client);
    auto next = keys.begin();
    const auto source = [&] {
        if (next == keys.end()) {
            return Feed::end();
        }
        const std::string& key = *next++;
        pipeline.in_turn(key, pipeline.begin(key.size()),
                         [&ask, &key](KeyDone done) { ask(key, std::move(done)); });
        return Feed::more();
    };
    const auto sink = [&] {
        while (const auto answer = pipeline.take()) {
            answer->say();
        }
        return Result<void>();
    };
    // Neither of the two fails.
    static_cast<void>(pipeline.run(source, sink));
}

}  // namespace dynamo::cli
