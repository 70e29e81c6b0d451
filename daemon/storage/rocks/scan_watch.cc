#include "daemon/storage/rocks/scan_watch.h"

#include "daemon/storage/rocks/compatibility.h"

namespace dynamo::rocks {
namespace {

ScanWatch*& running_watch() {
    thread_local ScanWatch* watch = nullptr;  // NOLINT(*-avoid-non-const-global-variables)
    return watch;
}

}  // namespace

ScanWatch::ScanWatch(rocksdb::ReadOptions& how) {
    if (iterators_report_errors) return;
    // The library calls this for each file that it has opened with success, before it reads rows.
    how.table_filter = [this](const rocksdb::TableProperties& /*file*/) {
        opening_.clear();
        return true;
    };
}

ScanWatch* ScanWatch::of_this_thread() { return running_watch(); }

void ScanWatch::note(const rocksdb::Status& status) {
    if (status_.ok()) status_ = status;
}

void ScanWatch::note_opening(const std::string& path) {
    note_failed_opening();
    opening_ = path;
}

/// Later versions need no watch, and may read several data blocks at once.
void ScanWatch::begin_step() {
    if (!iterators_report_errors) running_watch() = this;
}

void ScanWatch::end_step() {
    running_watch() = nullptr;
    note_failed_opening();
}

/// If an I/O error was the cause, it was noted before, and stays.
void ScanWatch::note_failed_opening() {
    if (!opening_.empty())
        note(rocksdb::Status::Corruption("the metadata of " + opening_ + " is damaged"));
}

}  // namespace dynamo::rocks
