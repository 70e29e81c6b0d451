#include "daemon/shell/data_dir/data_directory.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <sstream>
#include <system_error>
#include <tuple>
#include <utility>

#include "daemon/fs/input_file.h"
#include "daemon/shell/process/process.h"
#include "libdynamo/text/rule_commands.h"
#include "libdynamo/wire/state_codec.h"

namespace dynamo {

namespace {

constexpr unsigned identity_format = 1;
constexpr unsigned ring_format = 2;
constexpr unsigned vote_format = 1;
/// A ring with thousands of partitions and members fits in here twice. The copies are replaced one
/// after the other, so that is enough for a new ring and a second copy that was missing.
constexpr std::uint64_t ballast_bytes = 4u << 20;

// Only the identity may be restored from a backup: with an older ring or vote the node would break
// its promises. The members share the ring, so the newest one has all that they rely on.
constexpr std::string_view identity_advice = "restore 'identity' from a backup of this node";
constexpr std::string_view ring_advice =
    "copy the file 'ring' from the member with the highest ring version, and start again";
// A promise matters only while its vote is open, and other members of its majority know of that.
constexpr std::string_view vote_advice =
    "wait until all other members run and dyn-ring status shows no open vote, then remove 'vote' "
    "and 'vote.copy', and start again";

using Newer = MirroredFile::Newer;

struct StoredIdentity {
    NodeId node;
    bool had_ring = false;
};

StoredIdentity parse_identity(BytesView content) {
    StoredIdentity identity;
    std::istringstream lines{Bytes(content)};
    std::string key;
    std::string value;
    while (lines >> key >> value) {
        Bytes octets;
        if (key == "node" && from_hex(value, octets)) identity.node = NodeId::from(octets);
        if (key == "ring") identity.had_ring = value == "yes";
    }
    return identity;
}

Newer compare_identities(BytesView first, BytesView second) {
    const StoredIdentity one = parse_identity(first);
    const StoredIdentity other = parse_identity(second);
    if (one.node != other.node) return Newer::neither;
    return other.had_ring && !one.had_ring ? Newer::second : Newer::first;
}

Newer compare_rings(BytesView first, BytesView second) {
    auto one = wire::decode_ring(first);
    const auto other = wire::decode_ring(second);
    if (!one || !other) return one ? Newer::second : Newer::first;
    if (one->cluster != other->cluster) return Newer::neither;
    if (one->head().number != other->head().number)
        return one->head().number < other->head().number ? Newer::second : Newer::first;
    // Staged changes and notes of transfers only grow.
    return join(*one, *other).value_or(false) ? Newer::second : Newer::first;
}

Newer compare_votes(BytesView first, BytesView second) {
    const auto one = wire::decode_ballots(first);
    const auto other = wire::decode_ballots(second);
    if (!one || !other) return one ? Newer::second : Newer::first;
    return std::tie(one->number, one->promised, one->accepted) <
                   std::tie(other->number, other->promised, other->accepted)
               ? Newer::second
               : Newer::first;
}

/// Old releases read the ring before the format of the shard, and would call it damaged.
unsigned format_of(const RingState& ring) { return wire::has_replication(ring) ? ring_format : 1; }

/// For content that matches its checksum and cannot be decoded.
Error damaged(const MirroredFile& file) {
    return {Code::corrupt, file.path().string() + " is damaged, or a newer dynamod wrote it"};
}

/// An empty line, because scripts take the whole file for a process id.
constexpr std::string_view indexed_end = "\n\n";

/// Returns whether an interrupted first start may have left the file.
bool may_precede_identity(const std::string& name) {
    return name == "lock" || name == "identity.new" || name == "identity.copy.new" ||
           name == "lost+found";
}

/// Without an identity the directory must be empty: otherwise it is not a data directory, or it is
/// incomplete.
Result<void> refuse_foreign(const std::filesystem::path& directory) {
    for (const char* name : {"identity", "identity.copy"}) {
        const auto exists = file_exists(directory / name);
        if (!exists) return std::unexpected(exists.error());
        if (*exists) return {};
    }
    const auto names = names_in(directory);
    if (!names) return std::unexpected(names.error());
    const auto is_own = [](const std::string& name) {
        return name.starts_with("ring") || name.starts_with("shard-");
    };
    const bool has_own = std::ranges::any_of(*names, is_own);
    for (const std::string& name : *names) {
        if (may_precede_identity(name) || (has_own && !is_own(name))) continue;
        if (has_own)
            return fail(Code::refused,
                        fmt::format("{0} holds '{1}' but no identity, so it is incomplete; {2}, or "
                                    "save its data with dyn-repair salvage {3} -o FILE, move the "
                                    "directory aside to start a new node, and run dyn-load FILE",
                                    directory.string(), name, identity_advice,
                                    shell_word(directory.string(), "DIR")));
        return fail(Code::refused,
                    fmt::format("{} is not a data directory: it holds '{}' and no identity; give "
                                "--data-dir an empty or a new directory",
                                directory.string(), name));
    }
    return {};
}

/// Creates the parent directories, which a home directory without ~/.local/share needs.
Result<void> make_parents(const std::filesystem::path& directory) {
    std::error_code error;
    const auto parent = std::filesystem::absolute(directory, error).parent_path();
    if (!error) std::filesystem::create_directories(parent, error);
    if (error) return std::unexpected(system_error("make the directory", parent, error.value()));
    return {};
}

}  // namespace

DataDirectory::DataDirectory(const std::filesystem::path& directory)
    : directory_(directory),
      identity_(directory / "identity", identity_format, {directory, ballast_bytes}),
      ring_(directory / "ring", ring_format, {directory, ballast_bytes}),
      vote_(directory / "vote", vote_format, {directory, ballast_bytes}) {}

Result<void> DataDirectory::check(const std::filesystem::path& directory) {
    if (::access(directory.c_str(), F_OK) != 0 && errno == ENOENT) return {};
    const auto ready = prepare_directory(directory);
    return ready ? refuse_foreign(directory) : ready;
}

std::optional<std::string> DataDirectory::cluster_name(const std::filesystem::path& directory) {
    const auto content = DataDirectory(directory).ring_.load(&compare_rings);
    if (!content || !content->has_value()) return std::nullopt;
    const auto ring = wire::decode_ring(**content);
    return ring ? std::optional(ring->settings.name) : std::nullopt;
}

Result<DataDirectory> DataDirectory::open(const std::filesystem::path& directory) {
    DataDirectory data(directory);
    if (const auto made = make_parents(directory); !made) return std::unexpected(made.error());
    if (const auto ready = prepare_directory(directory); !ready)
        return std::unexpected(ready.error());
    if (const auto ours = refuse_foreign(directory); !ours) return std::unexpected(ours.error());
    if (const auto locked = data.take_lock(); !locked) return std::unexpected(locked.error());
    // The last process may have renamed a file without syncing the directory. The file is visible,
    // but a power failure could remove it, and with it a vote.
    if (const auto synced = sync_directory(directory); !synced)
        return std::unexpected(synced.error());
    data.lacks_copies_ = !data.identity_.has_second_copy() && !data.ring_.has_second_copy();
    if (const auto loaded = data.load_identity(); !loaded) return std::unexpected(loaded.error());
    std::error_code error;
    if (!data.had_ring_ &&
        (std::filesystem::exists(directory / "ring", error) || data.ring_.has_second_copy())) {
        // The last start was interrupted after the first ring was saved, and before the identity
        // said so.
        data.had_ring_ = true;
        if (const auto saved = data.save_identity(); !saved) return std::unexpected(saved.error());
    }
    Ballast(directory, ballast_bytes).lay();
    return data;
}

Result<void> DataDirectory::take_lock() {
    const auto file = directory_ / "lock";
    lock_ = Descriptor(::open(file.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
    if (!lock_.is_open()) return std::unexpected(system_error("open", file, errno));
    if (flock(lock_.get(), LOCK_EX | LOCK_NB) != 0) {
        if (errno != EWOULDBLOCK) return std::unexpected(system_error("lock", file, errno));
        std::array<char, 32> holder{};
        const auto read = pread(lock_.get(), holder.data(), holder.size() - 1, 0);
        const std::string process(holder.data(), static_cast<std::size_t>(read < 0 ? 0 : read));
        return fail(
            Code::refused,
            fmt::format("{} is in use by process {}; stop that daemon first; a second daemon needs "
                        "another --data-dir",
                        directory_.string(),
                        process.empty() ? "(unknown)" : process.substr(0, process.find('\n'))));
    }
    was_indexed_ = read_small_file(file).value_or(std::nullopt).value_or("").ends_with(indexed_end);
    write_lock();
    return {};
}

void DataDirectory::note_indexed() {
    was_indexed_ = true;
    write_lock();
}

/// Every release writes this file anew at its start, and older ones write only the first line.
void DataDirectory::write_lock() {
    const auto process = fmt::format("{}{}", getpid(), was_indexed_ ? indexed_end : "\n");
    // The kernel holds the lock. A full disk must not prevent a start that makes room.
    if (write_all(lock_.get(), process, 0))
        (void)!ftruncate(lock_.get(), static_cast<off_t>(process.size()));
}

Result<void> DataDirectory::load_identity() {
    const auto content = identity_.load(&compare_identities);
    if (!content) return with_advice(content.error(), identity_advice);
    if (!content->has_value()) {
        // An operator may have created the directory, readable by everyone; it is still empty.
        (void)chmod(directory_.c_str(), 0700);
        // The directory and any of its parents may be new. Those that cannot be read are not.
        std::error_code error;
        for (auto level = std::filesystem::canonical(directory_, error); level.has_relative_path();
             level = level.parent_path())
            (void)sync_directory(level.parent_path());
        node_ = NodeId::from(system_random(node_.octets.size()));
        is_new_ = true;
        return save_identity();
    }
    const StoredIdentity identity = parse_identity(**content);
    if (identity.node.is_none()) return with_advice(damaged(identity_), identity_advice);
    node_ = identity.node;
    had_ring_ = identity.had_ring;
    return repair(identity_);
}

Result<void> DataDirectory::save_identity() {
    return identity_.save(
        fmt::format("node {}\nring {}\n", to_hex(node_.bytes()), had_ring_ ? "yes" : "no"));
}

Result<std::optional<RingState>> DataDirectory::load_ring() {
    const auto content = ring_.load(&compare_rings);
    if (!content) return with_advice(content.error(), ring_advice);
    if (!content->has_value()) {
        if (!had_ring_) return std::nullopt;
        return with_advice(
            {Code::corrupt,
             ring_.path().string() + " is missing, though this node belonged to a cluster"},
            ring_advice);
    }
    auto ring = wire::decode_ring(**content);
    if (!ring) return with_advice(damaged(ring_), ring_advice);
    if (const auto repaired = repair(ring_); !repaired) return std::unexpected(repaired.error());
    // scrub() repeats it if it fails.
    if (ring_.format() != format_of(*ring)) (void)ring_.save(**content, format_of(*ring));
    const auto& members = ring->head().members;
    is_only_voter_ = members.size() == 1 && members.front().id == node_;
    return std::move(*ring);
}

Result<void> DataDirectory::save_ring(const RingState& ring) {
    if (auto saved = ring_.save(wire::encode(ring), format_of(ring)); !saved) return saved;
    if (had_ring_) return {};
    // From now on a missing ring is a loss, and not a first start.
    had_ring_ = true;
    return save_identity();
}

Result<wire::Ballots> DataDirectory::load_vote() {
    const auto content = vote_.load(&compare_votes);
    if (!content && content.error().code == Code::corrupt && is_only_voter_) {
        // The only member decides each vote in the step that begins it, so none is open.
        if (const auto saved = save_vote({}); !saved) return std::unexpected(saved.error());
        unreported_.push_back(content.error().message +
                              "; the only member needs no earlier vote, so nothing is lost");
        return wire::Ballots{};
    }
    if (!content) return with_advice(content.error(), vote_advice);
    if (!content->has_value()) return wire::Ballots{};
    auto ballots = wire::decode_ballots(**content);
    if (!ballots) return with_advice(damaged(vote_), vote_advice);
    if (const auto repaired = repair(vote_); !repaired) return std::unexpected(repaired.error());
    return ballots;
}

Result<void> DataDirectory::save_vote(const wire::Ballots& ballots) {
    return vote_.save(wire::encode(ballots));
}

std::vector<std::string> DataDirectory::scrub() {
    lacks_copies_ = false;
    for (MirroredFile* file : {&identity_, &ring_, &vote_})
        if (const auto repaired = repair(*file); !repaired)
            unreported_.push_back(repaired.error().message);
    return std::exchange(unreported_, {});
}

Result<void> DataDirectory::repair(MirroredFile& file) {
    const bool is_first_copy = lacks_copies_ && !file.has_second_copy();
    std::vector<MirroredFile::Damage> found;
    auto scrubbed = file.scrub(found);
    if (is_first_copy) return scrubbed;
    for (auto& [message, is_repaired] : found) {
        unreported_.push_back(std::move(message));
        if (is_repaired) ++repaired_copies_;
    }
    return scrubbed;
}

std::unexpected<Error> DataDirectory::with_advice(Error error, std::string_view advice) const {
    if (error.code == Code::corrupt)
        error.message += fmt::format(
            "; the data is not affected, so keep the directory: {}; if that is not possible, "
            "dyn-repair salvage {} -o FILE writes the data to a dump for dyn-load",
            advice, shell_word(directory_.string(), "DIR"));
    return std::unexpected(std::move(error));
}

}  // namespace dynamo
