// The data directory holds a node's identity, ring and votes, outside of the storage engine.
//
//     DIR/lock        held (flock) while a daemon runs, with its process id in it. A second line
//                     says that the last daemon has kept the index of keys
//     DIR/identity    the node's id, created once; whether it has ever had a ring
//     DIR/ring        the ring state as of the last step, with a checksum
//     DIR/vote        what it has promised to members that propose the next ring, with a checksum
//     DIR/*.copy      a second copy of each of these three (mirrored_file.h)
//     DIR/ballast     space reserved for a new ring on a full disk (daemon/fs/ballast.h)
//     DIR/shard-NNN/  the storage engine's own directories (shard_directories.h)
//
// Files are replaced as a whole (written under another name, synced, renamed, directory synced), so
// a crash leaves the old file or the new one. A damaged or missing file is restored from its other
// copy, and never created anew: a node without its ring would create another cluster over the same
// data.
//
// Threads: one owner at a time
// Errors:  refused (in use, not a data directory, incomplete), corrupt (a checksum), storage (not
//          readable, a newer format); each message says what to do
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "daemon/fs/files.h"
#include "daemon/shell/data_dir/mirrored_file.h"
#include "libdynamo/base/id.h"
#include "libdynamo/ring/ring.h"
#include "libdynamo/wire/ballots.h"

namespace dynamo {

class DataDirectory {
  public:
    /// Creates the directory and the identity if they are missing, and takes the lock.
    [[nodiscard]] static Result<DataDirectory> open(const std::filesystem::path& directory);
    /// Returns why open() would refuse the directory, if that exists. Changes nothing.
    [[nodiscard]] static Result<void> check(const std::filesystem::path& directory);
    /// Returns the name of the cluster in its ring; none if it has no ring that can be read.
    /// Changes nothing, and a daemon may be running on it.
    [[nodiscard]] static std::optional<std::string> cluster_name(
        const std::filesystem::path& directory);

    [[nodiscard]] const NodeId& node() const { return node_; }
    /// Returns whether the identity was created by this start.
    [[nodiscard]] bool is_new() const { return is_new_; }
    [[nodiscard]] const std::filesystem::path& path() const { return directory_; }
    /// Returns false if a release may have run here that changes records and not their index.
    [[nodiscard]] bool was_indexed() const { return was_indexed_; }
    /// No index is outdated any more.
    void note_indexed();

    /// Returns the ring that was saved last; none before the first.
    [[nodiscard]] Result<std::optional<RingState>> load_ring();
    /// Returns when the ring is on disk. If the disk is full it uses the ballast's space.
    [[nodiscard]] Result<void> save_ring(const RingState& ring);
    /// Returns what this node has promised in votes; empty if it never did. Call load_ring() first.
    [[nodiscard]] Result<wire::Ballots> load_vote();
    [[nodiscard]] Result<void> save_vote(const wire::Ballots& ballots);

    /// Reads all copies from the disk, and rewrites those that differ from what was loaded or
    /// saved. Returns a line for the log for each damaged copy, also for those that loading has
    /// found.
    [[nodiscard]] std::vector<std::string> scrub();
    /// Returns how many copies were rewritten since open().
    [[nodiscard]] std::uint64_t repaired_copies() const { return repaired_copies_; }

  private:
    explicit DataDirectory(const std::filesystem::path& directory);
    [[nodiscard]] Result<void> take_lock();
    void write_lock();
    [[nodiscard]] Result<void> load_identity();
    [[nodiscard]] Result<void> save_identity();
    [[nodiscard]] Result<void> repair(MirroredFile& file);
    /// Adds to an error of MirroredFile::load() how to keep the data.
    [[nodiscard]] std::unexpected<Error> with_advice(Error error, std::string_view advice) const;

    std::filesystem::path directory_;
    Descriptor lock_;
    MirroredFile identity_;
    MirroredFile ring_;
    MirroredFile vote_;
    std::vector<std::string> unreported_;
    std::uint64_t repaired_copies_ = 0;
    bool lacks_copies_ = false;   ///< an older release wrote the directory: that is no damage
    bool is_only_voter_ = false;  ///< the ring has no other member
    NodeId node_;
    bool had_ring_ = false;  ///< as the identity file says
    bool is_new_ = false;
    bool was_indexed_ = false;
};

}  // namespace dynamo
