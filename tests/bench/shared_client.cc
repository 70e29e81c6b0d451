// Requests per second of one SharedClient, on the keys of dyn-bench.
//
//     shared_client get|put SECONDS IN_FLIGHT <KEYS
#include <dynamo/shared_client.h>

#include <atomic>
#include <iostream>
#include <thread>

// NOLINTNEXTLINE(bugprone-exception-escape): any failure ends a benchmark
int main(int argc, char** argv) {
    if (argc != 4) return 2;
    const bool reads = std::string_view(argv[1]) == "get";
    const std::chrono::seconds time(std::stoi(argv[2]));
    std::vector<std::string> keys;
    for (std::string key; std::getline(std::cin, key);) keys.push_back(key);
    auto client = dynamo::SharedClient::open(dynamo::options_from_environment().value()).value();
    // The requests come from another thread than the client's, as those of a program do.
    std::atomic<int> room = std::stoi(argv[3]);
    std::atomic<long> succeeded = 0;
    const auto done = [&](const auto& result) {
        succeeded += result ? 1 : 0;
        if (room++ == 0) room.notify_one();
    };
    const auto end = std::chrono::steady_clock::now() + time;
    for (std::size_t at = 0; std::chrono::steady_clock::now() < end;
         at = (at + 7919) % keys.size()) {
        room.wait(0);
        --room;
        reads ? client.get_async(keys[at], {}, done)
              : client.put_async(keys[at], std::string(100, 'v'),
                                 {.observe_r = 1, .overwrite = true}, done);
    }
    std::cout << succeeded / time.count() << '\n';
    while (room < std::stoi(argv[3])) std::this_thread::yield();
}
