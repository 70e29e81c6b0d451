// What ZeroMQ alone takes to pass 150 bytes from a client to a node, to a replica, and back.
//
//     bare_chain PORT COUNT     uses PORT to PORT+2; prints the mean in microseconds
//
// The sockets are as those of the daemons: each process has a ROUTER for what it is sent, and a
// DEALER for what it sends to a peer.
#include <sys/prctl.h>
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <iostream>
#include <string>
#include <vector>
#include <zmq.hpp>

namespace {

std::string endpoint(int port) { return "tcp://127.0.0.1:" + std::to_string(port); }

zmq::message_t receive(zmq::socket_t& socket) {
    zmq::message_t frame;
    (void)socket.recv(frame);
    return frame;
}

/// Takes what comes to `port`, and passes it on to `next`.
struct Hop {
    Hop(zmq::context_t& context, int port, int next)
        : in(context, zmq::socket_type::router), out(context, zmq::socket_type::dealer) {
        in.bind(endpoint(port));
        out.connect(endpoint(next));
    }
    /// Returns the sender.
    zmq::message_t pass() {
        zmq::message_t sender = receive(in);
        out.send(receive(in), zmq::send_flags::none);
        return sender;
    }
    zmq::socket_t in;
    zmq::socket_t out;
};

[[noreturn]] void be_replica(int port) {
    zmq::context_t context;
    for (Hop hop(context, port + 2, port + 1);;) hop.pass();
}

[[noreturn]] void be_node(int port) {
    zmq::context_t context;
    Hop hop(context, port, port + 2);
    zmq::socket_t replies(context, zmq::socket_type::router);
    replies.bind(endpoint(port + 1));
    for (;;) {
        hop.in.send(hop.pass(), zmq::send_flags::sndmore);
        receive(replies);
        hop.in.send(receive(replies), zmq::send_flags::none);
    }
}

void measure(int port, int count) {
    constexpr int warmup = 100;
    zmq::context_t context;
    zmq::socket_t socket(context, zmq::socket_type::dealer);
    socket.connect(endpoint(port));
    const std::string payload(150, 'x');
    auto began = std::chrono::steady_clock::now();
    for (int done = -warmup; done < count; ++done) {
        if (done == 0) began = std::chrono::steady_clock::now();
        socket.send(zmq::buffer(payload), zmq::send_flags::none);
        receive(socket);
    }
    const std::chrono::duration<double, std::micro> took = std::chrono::steady_clock::now() - began;
    std::cout << took.count() / count << '\n';
}

}  // namespace

int main(int count, char** words) try {
    const std::vector<std::string> arguments(words, words + count);
    const int port = std::stoi(arguments.at(1));
    for (const auto part : {be_replica, be_node}) {
        if (fork() != 0) continue;
        prctl(PR_SET_PDEATHSIG, SIGKILL);
        part(port);
    }
    measure(port, std::stoi(arguments.at(2)));
    return 0;
} catch (const std::exception& error) {
    std::cerr << "bare_chain PORT COUNT: " << error.what() << '\n';
    return 2;
}
