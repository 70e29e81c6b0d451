#include "daemon/storage/bdb/file_work.h"

#include <db_cxx.h>
#include <fcntl.h>
#include <unistd.h>

#include <cstdio>
#include <utility>

#include "daemon/fs/descriptors.h"
#include "daemon/fs/files.h"
#include "daemon/fs/input_file.h"
#include "daemon/storage/bdb/hooks/process.h"

namespace dynamo {
namespace {

constexpr const char* new_table_file = "new-table";
/// The library makes it under this name first, and gives up if a crash has left that.
constexpr const char* new_table_backup = "__db.new-table";

/// Outside of any environment, so that nothing is logged.
bool write_empty_table(const std::filesystem::path& path, std::uint32_t page_bytes) {
    const WithoutSync is_synced_afterwards;
    Db db(nullptr, DB_CXX_NO_EXCEPTIONS);
    db.set_errcall([](const DbEnv*, const char*, const char*) {});
    int code = db.set_flags(DB_CHKSUM);
    if (code == 0) code = db.set_pagesize(page_bytes);
    if (code == 0) code = db.open(nullptr, path.c_str(), nullptr, DB_BTREE, DB_CREATE, 0600);
    return db.close(0) == 0 && code == 0;
}

}  // namespace

void BdbFileWork::make(const std::string& name) {
    if (orders_.contains(name)) return;
    auto turn = std::make_shared<std::once_flag>();
    auto done = maker_.run([this, name, turn] { std::call_once(*turn, [&] { make_now(name); }); });
    orders_[name] = {std::move(turn), std::move(done)};
}

void BdbFileWork::make_now(const std::string& name) const {
    const std::filesystem::path& directory = environment_.options().directory;
    if (is_finishing_ || file_exists(directory / name).value_or(true)) return;
    const auto path = directory / new_table_file;
    const auto remove_leftovers = [&] {
        (void)::unlink(path.c_str());
        (void)::unlink((directory / new_table_backup).c_str());
    };
    remove_leftovers();
    const bool is_written = write_empty_table(path, environment_.options().page_bytes);
    const Descriptor file(is_written ? open_file(path, O_RDWR) : -1);
    if (!file.is_open() || ::fdatasync(file.get()) != 0 ||
        std::rename(path.c_str(), (directory / name).c_str()) != 0)
        return remove_leftovers();
    if (!sync_directory(directory)) (void)::unlink((directory / name).c_str());
}

bool BdbFileWork::is_being_made(const std::string& name) const {
    const auto order = orders_.find(name);
    return order != orders_.end() && !has_ended(order->second.done);
}

void BdbFileWork::claim(const std::string& name) {
    if (const auto order = orders_.extract(name)) std::call_once(*order.mapped().turn, [] {});
}

void BdbFileWork::remove(std::string name, std::move_only_function<void()> close) {
    auto order = orders_.extract(name);
    auto turn = order ? order.mapped().turn : std::make_shared<std::once_flag>();
    const std::lock_guard hold(due_lock_);
    due_.push_back({std::move(name), std::move(close), std::move(turn)});
    if (due_.size() > 1) return;
    remover_.run([this] {
        // The library forgets the changed pages of a deleted file. If that came back after a
        // checkpoint which has left them out, recovery would fail on it.
        const auto no_checkpoint = environment_.hold_checkpoints();
        remove_due();
    });
}

void BdbFileWork::remove_due() {
    std::vector<Removal> due;
    {
        const std::lock_guard hold(due_lock_);
        due.swap(due_);
    }
    for (Removal& removal : due) {
        std::call_once(*removal.turn, [] {});
        removal.close();
    }
    if (due.empty() || !environment_.sync_log()) return;
    for (const Removal& removal : due)
        environment_.remove_file(removal.name, BdbEnvironment::Removal::unlogged);
    (void)sync_directory(environment_.options().directory);
}

void BdbFileWork::finish() {
    is_finishing_ = true;
    maker_.finish();
    remover_.finish();
}

}  // namespace dynamo
