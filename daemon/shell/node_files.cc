#include "daemon/shell/node_files.h"

#include <string>

#include "daemon/shell/process/watchdog.h"

namespace dynamo {

NodeFiles::NodeFiles(ShardSet& storage, DataDirectory& directory, Log& log, Bell& bell)
    : storage_(storage),
      directory_(directory),
      log_(log),
      repaired_copies_(directory.repaired_copies()),
      worker_([&bell] { bell.ring(); }) {}

void NodeFiles::begin_save(const Save& save) {
    save_ = worker_.run([this, &save] {
        // The node would serve under an old ring for ever.
        Heartbeat heartbeat(Heartbeat::OfFiles{});
        heartbeat.busy();
        return carry_out(save, *this);
    });
}

void NodeFiles::scrub() {
    if (is_scrub_queued_.exchange(true)) return;
    scrub_ = worker_.run([this] {
        is_scrub_queued_ = false;
        // Saves would wait behind it for ever.
        Heartbeat heartbeat(Heartbeat::OfFiles{});
        heartbeat.busy();
        const auto damage = directory_.scrub();
        repaired_copies_ = directory_.repaired_copies();
        for (const std::string& line : damage) log_.write(Severity::warning, line);
    });
}

}  // namespace dynamo
