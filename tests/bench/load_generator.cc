// Load as a service makes it: processes that each wait for their answers.
//
//     load_generator SYSTEM WORK PROCESSES DEPTH SECONDS KEYS BYTES [PORT]
//
//     SYSTEM  dynamo: the cluster of $DYN_SEEDS
//             redis: at PORT; a put waits for one replica
//             dyn-redis: at PORT
//             etcd: the member at PORT
//     WORK    get or put, of random keys; fill stores each key once, however long that takes
//     DEPTH   requests that a process sends together
//
// Prints one JSON object. Latency is that of DEPTH requests.
#include <dynamo/client.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <csignal>
#include <ctime>
#include <functional>
#include <iostream>
#include <memory>
#include <random>
#include <span>
#include <string>
#include <vector>

#include "tests/bench/etcd_connection.h"

namespace {

using Clock = std::chrono::steady_clock;
using Keys = std::vector<std::string>;
/// Sends a request for each key, and waits for the answers.
using Call = std::function<void(const Keys&)>;

struct Settings {
    std::string system;
    std::string work;
    std::size_t processes = 1;
    std::size_t depth = 1;
    double seconds = 1;
    std::size_t keys = 1;
    std::string value;
    std::uint16_t port = 0;
};

/// In memory that all processes share.
struct Results {
    static constexpr std::size_t max_calls = 1U << 24;
    pthread_barrier_t ready;
    std::atomic<std::size_t> calls;
    std::atomic<std::int64_t> cpu_us;
    std::array<std::uint32_t, max_calls> took_us;
};

void require(bool holds, const std::string& otherwise) {
    if (!holds) throw std::runtime_error(otherwise);
}

Call dynamo_call(const Settings& settings) {
    const auto options = dynamo::options_from_environment().value();
    const auto client = std::make_shared<dynamo::Client>(dynamo::Client::open(options).value());
    return [client, &settings](const Keys& keys) {
        std::size_t left = keys.size();
        const auto done = [&left](const auto& result) {
            if (!result) require(false, result.error().message);
            --left;
        };
        // Workers that replace one key at the same time make siblings, which the next one replaces.
        for (const std::string& key : keys)
            settings.work == "get"
                ? client->get_async(key, {}, done)
                : client->put_async(key, settings.value, {.overwrite = true}, done);
        while (left > 0) client->poll(std::chrono::seconds(1));
    };
}

std::string redis_command(std::initializer_list<std::string_view> words) {
    std::string command = "*" + std::to_string(words.size()) + "\r\n";
    for (const std::string_view word : words)
        command.append("$" + std::to_string(word.size()) + "\r\n").append(word).append("\r\n");
    return command;
}

int connected_socket(const Settings& settings) {
    const int socket = ::socket(AF_INET, SOCK_STREAM, 0);
    const sockaddr_in address{AF_INET, htons(settings.port), {htonl(INADDR_LOOPBACK)}, {}};
    require(::connect(socket, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0,
            settings.system + " does not listen");
    const int on = 1;
    ::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    return socket;
}

Call etcd_call(const Settings& settings) {
    const auto etcd = std::make_shared<dynamo::bench::EtcdConnection>(connected_socket(settings));
    return [etcd, &settings](const Keys& keys) {
        settings.work == "get" ? etcd->get(keys, settings.value) : etcd->put(keys, settings.value);
    };
}

Call redis_call(const Settings& settings) {
    return [socket = connected_socket(settings), &settings](const Keys& keys) {
        const bool reads = settings.work == "get";
        std::string sent;
        std::string expected;
        for (const std::string& key : keys) {
            sent +=
                reads ? redis_command({"GET", key}) : redis_command({"SET", key, settings.value});
            expected += reads ? redis_command({settings.value}).substr(4) : "+OK\r\n";
        }
        if (!reads && settings.system == "redis") {
            sent += redis_command({"WAIT", "1", "0"});
            expected += ":1\r\n";
        }
        require(::write(socket, sent.data(), sent.size()) == std::ssize(sent), "cannot send");
        std::string got(expected.size(), '\0');
        require(::recv(socket, got.data(), got.size(), MSG_WAITALL) == std::ssize(got), "no reply");
        // The number of replicas that have it may be higher.
        require(got.starts_with(std::string_view(expected).substr(0, expected.size() - 3)), got);
    };
}

void work(const Settings& settings, std::size_t number, Results& results) {
    const Call call = settings.system.ends_with("redis") ? redis_call(settings)
                      : settings.system == "etcd"        ? etcd_call(settings)
                                                         : dynamo_call(settings);
    const bool fills = settings.work == "fill";
    std::mt19937_64 random(std::random_device{}());
    std::size_t next = number * settings.keys / settings.processes;
    Keys keys(settings.depth);
    const auto once = [&] {
        for (std::string& key : keys)
            key = "key:" + std::to_string((fills ? next++ : random()) % settings.keys);
        call(keys);
    };
    // A client connects to all nodes and learns the ring with its first requests.
    constexpr int warmup = 12;
    for (int done = 0; done < warmup; ++done) once();
    while (fills && next < (number + 1) * settings.keys / settings.processes) once();
    ::pthread_barrier_wait(&results.ready);
    const std::clock_t cpu_before = std::clock();
    const auto end = Clock::now() + std::chrono::duration<double>(settings.seconds);
    for (auto began = Clock::now(); began < end;) {
        once();
        const auto took = Clock::now() - began;
        results.took_us.at(results.calls++) =
            static_cast<std::uint32_t>(took / std::chrono::microseconds(1));
        began += took;
    }
    results.cpu_us += std::clock() - cpu_before;
}

pid_t start(const std::function<void()>& job) {
    const pid_t child = ::fork();
    if (child != 0) return child;
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    try {
        job();
    } catch (const std::exception& error) {
        std::cerr << "load_generator: " << error.what() << '\n';
        // The others would wait for this one.
        ::kill(::getppid(), SIGKILL);
    }
    ::_exit(0);
}

void report(const Settings& settings, Results& results) {
    const std::span times(results.took_us.data(), std::max<std::size_t>(results.calls, 1));
    std::ranges::sort(times);
    const auto requests = static_cast<double>(times.size() * settings.depth);
    const auto at = [&](std::size_t permille) { return times[times.size() * permille / 1000]; };
    std::cout << std::fixed << R"({"ops":)" << requests << R"(,"ops_per_s":)"
              << requests / std::max(settings.seconds, 1e-9) << R"(,"p50_us":)" << at(500)
              << R"(,"p99_us":)" << at(990) << R"(,"p99_9_us":)" << at(999) << R"(,"cpu_us":)"
              << static_cast<double>(results.cpu_us) / requests << "}\n";
}

}  // namespace

int main(int count, char** words) try {
    const std::vector<std::string> given(words, words + count);
    const Settings settings{given.at(1),
                            given.at(2),
                            std::stoul(given.at(3)),
                            std::stoul(given.at(4)),
                            std::stod(given.at(5)),
                            std::stoul(given.at(6)),
                            std::string(std::stoul(given.at(7)), 'v'),
                            static_cast<std::uint16_t>(count > 8 ? std::stoi(given[8]) : 0)};
    void* const memory =
        ::mmap(nullptr, sizeof(Results), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    require(memory != MAP_FAILED, "no memory");
    auto& results = *static_cast<Results*>(memory);
    pthread_barrierattr_t shared;
    ::pthread_barrierattr_init(&shared);
    ::pthread_barrierattr_setpshared(&shared, PTHREAD_PROCESS_SHARED);
    ::pthread_barrier_init(&results.ready, &shared, static_cast<unsigned>(settings.processes));
    std::vector<pid_t> workers(settings.processes);
    for (std::size_t number = 0; number < workers.size(); ++number)
        workers[number] = start([&] { work(settings, number, results); });
    for (const pid_t worker : workers) {
        int status = 0;
        require(::waitpid(worker, &status, 0) == worker && status == 0, "a worker has failed");
    }
    report(settings, results);
    return 0;
} catch (const std::exception& error) {
    std::cerr << "load_generator SYSTEM WORK PROCESSES DEPTH SECONDS KEYS BYTES [PORT]: "
              << error.what() << '\n';
    return 2;
}
