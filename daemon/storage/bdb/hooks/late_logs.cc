#include "daemon/storage/bdb/hooks/late_logs.h"

#include <fcntl.h>
#include <unistd.h>

#include <future>
#include <utility>

#include "daemon/fs/raise.h"
#include "daemon/storage/bdb/hooks/process.h"

namespace dynamo {

bool LateLogs::add(const std::string& name, int descriptor, std::function<void()> after) {
    const std::lock_guard hold(lock_);
    if (waiting_.contains(name)) return true;
    Descriptor file(::fcntl(descriptor, F_DUPFD_CLOEXEC, 0));
    if (!file.is_open()) return false;
    waiting_.emplace(name, Late{std::move(file), std::move(after)});
    ++count_;
    return true;
}

bool LateLogs::has_waiting() {
    const std::lock_guard hold(lock_);
    return !waiting_.empty();
}

void LateLogs::sync() {
    if (count_ == 0) return;
    // Whoever comes meanwhile waits until the disk has them.
    const std::lock_guard wait(syncing_);
    std::unique_lock hold(lock_);
    const auto due = std::exchange(waiting_, {});
    hold.unlock();
    // After a full file comes a new one, whose name is synced beside its content.
    std::future<void> beside;
    for (const auto& [name, late] : due) {
        (void)sync_or_end(late.file.get(), &::fdatasync);
        if (beside.valid()) beside.get();
        if (name == due.rbegin()->first)
            late.after();
        else
            beside = std::async(late.after);
    }
    count_ -= due.size();
}

void LateLogs::note_durable(Lsn end) { raise(durable_end_, end); }

/// Most pages that leave the cache were changed many syncs ago.
bool LateLogs::must_precede(BytesView page) const {
    return count_ > 0 && (page.size() < min_page_bytes || Page(page).lsn() >= durable_end_);
}

}  // namespace dynamo
