// How a process tells its shards that it is busy, and begins the requests that have waited, as
// daemon/shell/loop.cc and shard_loop.cc do.
#include <chrono>

#include "daemon/node/shards/shard_parts.h"
#include "tests/sim/process.h"

namespace dynamo::sim {
namespace {

constexpr Duration longest_beginning = std::chrono::milliseconds(4);

}  // namespace

bool Process::note_work() {
    if (!processor_.resource().is_limited()) return false;
    bool is_behind = false;
    for (ShardParts* shard : node_->shards())
        is_behind = shard->coordinator.admission().on_work(now().instant) || is_behind;
    return is_behind;
}

void Process::begin_waiting(unsigned shard) {
    const Instant began = now().instant;
    bool has_next = true;
    while (has_next && now().instant - began < longest_beginning) {
        has_next = node_->shard(shard).begin_waiting(now());
        pay_for_admitted();
    }
    if (processor_.has_input()) return;
    for (ShardParts* one : node_->shards())
        if (Admission& admission = one->coordinator.admission(); !admission.may_have_next())
            admission.on_work_done();
}

void Process::pay_for_admitted() {
    std::uint64_t admitted = 0;
    for (ShardParts* shard : node_->shards()) admitted += shard->coordinator.admission().admitted();
    for (; paid_requests_ < admitted; ++paid_requests_) processor_.serve(request_bytes_);
}

}  // namespace dynamo::sim
