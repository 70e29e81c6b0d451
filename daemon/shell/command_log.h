// Logs the commands of operators with their callers, and names the caller to the node, which keeps
// it in the history of the ring.
//
// A caller reads "anna@10.0.0.5 as ops": the user that the client names, its address, and the name
// of its key pair in the access file. Only the last two are known for certain.
//
// Threads: one owner at a time
#pragma once

#include <string>
#include <string_view>

#include "daemon/shell/process/log.h"
#include "daemon/shell/transport/transport.h"
#include "libdynamo/wire/client_messages.h"

namespace dynamo {

class CommandLog {
  public:
    CommandLog(const Transport& transport, Log& log) : transport_(transport), log_(log) {}

    /// Does nothing for a request that only looks, or that changes only records.
    void note(const Received& from, wire::ClientRequest& request);

  private:
    [[nodiscard]] std::string caller_of(const Received& from, std::string_view user) const;

    const Transport& transport_;
    Log& log_;
    // Tools repeat some commands until the work is done.
    ClientHandle last_client_ = 0;
    std::string last_command_;
};

}  // namespace dynamo
