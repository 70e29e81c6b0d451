// The put and the get of etcd's gRPC interface, for load_generator.cc.
//
// It takes the place of a generated gRPC client, whose threads would take CPU time from the servers
// on a small machine. The clients of the other systems are as light.
//
// Threads: one owner
// Errors:  std::runtime_error
#pragma once

#include <nghttp2/nghttp2.h>

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace dynamo::bench {

class EtcdConnection {
  public:
    /// `socket` is connected to a member, and stays the caller's.
    explicit EtcdConnection(int socket);
    EtcdConnection(const EtcdConnection&) = delete;
    EtcdConnection& operator=(const EtcdConnection&) = delete;
    EtcdConnection(EtcdConnection&&) = delete;
    EtcdConnection& operator=(EtcdConnection&&) = delete;
    ~EtcdConnection() = default;

    /// Each sends one request for each key, all together, and waits for the answers.
    void put(const std::vector<std::string>& keys, std::string_view value);
    /// The reads are linearizable, as by default. Throws unless each key has this value.
    void get(const std::vector<std::string>& keys, std::string_view value);

  private:
    struct Call {
        std::string unsent;
        std::string reply;
        std::string status;  ///< grpc-status: "0" for success
    };
    void submit(std::string_view path, const std::string& message);
    /// Returns the calls, all of which have succeeded.
    std::map<std::int32_t, Call> finish();
    void send();
    void receive();

    int socket_;
    std::unique_ptr<nghttp2_session, void (*)(nghttp2_session*)> session_{nullptr,
                                                                          nghttp2_session_del};
    std::map<std::int32_t, Call> calls_;  ///< by stream
    std::size_t open_ = 0;
};

}  // namespace dynamo::bench
