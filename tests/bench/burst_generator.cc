// Load that does not wait for its answers, for the cluster of $DYN_SEEDS.
//
//     burst_generator WORK PREFIX KEYS BYTES PHASE...
//
//     WORK   get: random keys among KEYS; put: a new key each time
//     PHASE  rate:N:SECONDS starts N requests a second, whatever becomes of them (open loop)
//            depth:N:SECONDS keeps N requests in flight (closed loop)
//
// Prints a line for each request: the seconds at which it was due, began and ended, its error code
// or "ok", and whether it is applied. The first error of each code goes to standard error.
//
// dyn-bench at a rate starts no more than --in-flight, and does not tell when a request failed.
#include <dynamo/client.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <deque>
#include <iostream>
#include <random>
#include <set>
#include <sstream>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

namespace {

using Clock = std::chrono::steady_clock;
using Seconds = std::chrono::duration<double>;

/// Each has a thread and its own connections.
constexpr std::size_t clients = 4;

struct Phase {
    bool is_open_loop = false;
    double number = 0;
    double seconds = 0;
};

struct Settings {
    bool reads = false;
    std::string prefix;
    std::size_t keys = 1;
    std::string value;
    std::vector<Phase> phases;
};

struct Request {
    double due = 0;
    double began = 0;
    double ended = 0;
    dynamo::Code code = dynamo::Code::ok;
    dynamo::Applied applied = dynamo::Applied::yes;
};

class Caller {
  public:
    Caller(const Settings& settings, std::size_t number)
        : settings_(settings),
          number_(number),
          client_(dynamo::Client::open(dynamo::options_from_environment().value()).value()),
          random_(std::random_device{}()) {
        // The client connects and learns the ring before the clock starts.
        (void)client_.get(settings.prefix);
    }

    void run(Clock::time_point start) {
        start_ = start;
        double begin = 0;
        for (const Phase& phase : settings_.phases) {
            if (phase.is_open_loop)
                keep_rate(phase.number, begin, begin + phase.seconds);
            else
                keep_depth(static_cast<std::size_t>(phase.number) / clients, begin + phase.seconds);
            begin += phase.seconds;
        }
        client_.run();
    }

    void print() const {
        for (const Request& request : requests_)
            std::cout << request.due << ' ' << request.began << ' ' << request.ended << ' '
                      << name_of(request.code) << ' ' << name_of(request.applied) << '\n';
    }

  private:
    [[nodiscard]] double now() const { return Seconds(Clock::now() - start_).count(); }

    void keep_rate(double rate, double begin, double end) {
        for (std::size_t number = number_;; number += clients) {
            const double due = begin + static_cast<double>(number) / rate;
            if (due >= end) return;
            // Shorter waits would spin, and take the processor from the daemons.
            while (now() < due) client_.poll(std::chrono::milliseconds(1));
            // A caller that has fallen behind still reads its answers.
            if (requests_.size() % 64 == 0) client_.process();
            start_request(due);
        }
    }

    void keep_depth(std::size_t depth, double end) {
        while (now() < end) {
            while (in_flight_ < depth) start_request(now());
            client_.poll(std::chrono::milliseconds(10));
        }
    }

    void start_request(double due) {
        Request& request = requests_.emplace_back(due, now());
        ++in_flight_;
        const auto done = [this, &request](const auto& result) {
            --in_flight_;
            request.ended = now();
            if (!result) note_error(request, result.error());
        };
        // Without a timeout of its own, a request would wait in the client for as long as it takes.
        const auto timeout = client_.options().timeout;
        if (settings_.reads)
            client_.get_async(key(random_() % settings_.keys), {.timeout = timeout}, done);
        else
            client_.put_async(key(requests_.size() * clients + number_), settings_.value,
                              {.overwrite = true, .timeout = timeout}, done);
    }

    [[nodiscard]] std::string key(std::size_t number) const {
        return settings_.prefix + std::to_string(number);
    }

    void note_error(Request& request, const dynamo::Error& error) {
        request.code = error.code;
        request.applied = error.applied;
        if (codes_told_.insert(error.code).second)
            std::cerr << std::string(name_of(error.code)) + ": " + error.message + "\n";
    }

    const Settings& settings_;
    std::size_t number_;
    dynamo::Client client_;
    std::mt19937_64 random_;
    Clock::time_point start_;
    std::deque<Request> requests_;  ///< callbacks refer to its elements
    std::size_t in_flight_ = 0;
    std::set<dynamo::Code> codes_told_;
};

Phase parse_phase(std::string text) {
    std::ranges::replace(text, ':', ' ');
    std::istringstream words(text);
    std::string kind;
    Phase phase;
    if (!(words >> kind >> phase.number >> phase.seconds) || (kind != "rate" && kind != "depth"))
        throw std::invalid_argument("not a phase: " + text);
    phase.is_open_loop = kind == "rate";
    return phase;
}

/// The engines would compress a value that repeats itself.
std::string random_value(std::size_t bytes) {
    std::mt19937 random(std::random_device{}());
    std::string value(bytes, '\0');
    std::ranges::generate(value, [&] { return static_cast<char>(random()); });
    return value;
}

}  // namespace

int main(int argc, char** argv) try {
    const std::vector<std::string> given(argv, argv + argc);
    Settings settings{given.at(1) == "get",
                      given.at(2),
                      std::stoul(given.at(3)),
                      random_value(std::stoul(given.at(4))),
                      {}};
    for (std::size_t word = 5; word < given.size(); ++word)
        settings.phases.push_back(parse_phase(given[word]));
    std::deque<Caller> callers;
    for (std::size_t number = 0; number < clients; ++number) callers.emplace_back(settings, number);
    const auto start = Clock::now();
    std::vector<std::jthread> threads;
    threads.reserve(clients);
    for (Caller& caller : callers) threads.emplace_back([&caller, start] { caller.run(start); });
    threads.clear();
    std::cout << std::fixed;
    for (const Caller& caller : callers) caller.print();
    return 0;
} catch (const std::exception& error) {
    std::cerr << "burst_generator WORK PREFIX KEYS BYTES PHASE...: " << error.what() << '\n';
    return 2;
}
