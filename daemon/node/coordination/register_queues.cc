#include "daemon/node/coordination/register_queues.h"

#include "libdynamo/base/check.h"

namespace dynamo {

bool RegisterQueues::is_full(const Bytes& key) const {
    const auto at = queues_.find(key);
    return at != queues_.end() && at->second.size() > 2 * RegisterBatch::max_calls;
}

bool RegisterQueues::enter(std::uint64_t operation, RegisterBatch& batch) {
    std::deque<Entry>& queue = queues_[batch.key()];
    queue.push_back({operation, &batch});
    return queue.size() == 1;
}

void RegisterQueues::leave(const Bytes& key, std::uint64_t operation) {
    const auto at = queues_.find(key);
    DYN_CHECK(at != queues_.end());
    std::deque<Entry>& queue = at->second;
    const bool was_first = queue.front().operation == operation;
    std::erase_if(queue, [&](const Entry& entry) { return entry.operation == operation; });
    if (queue.empty())
        queues_.erase(at);
    else if (was_first)
        next_.push_back(queue.front().operation);
}

void RegisterQueues::gather(RegisterBatch& batch) {
    std::deque<Entry>& queue = queues_.at(batch.key());
    DYN_CHECK(queue.front().batch == &batch);
    while (queue.size() > 1 && batch.take_over(*queue[1].batch)) {
        next_.push_back(queue[1].operation);
        queue.erase(queue.begin() + 1);
    }
}

std::uint64_t RegisterQueues::take_next() {
    if (next_.empty()) return 0;
    const std::uint64_t operation = next_.front();
    next_.pop_front();
    return operation;
}

}  // namespace dynamo
