// Copies or moves a key, or all keys of a prefix, within one cluster.
//
//     read the source ─► read the target ─► write each value ─► delete what was read (a move)
//                              │
//                              └─ another value: the target is kept
//
// Each step leaves every value in the source or the target, so a copy can be repeated after any
// interruption. It needs no more rights than gets, puts and deletes do, except to move a
// last-write-wins key.
//
// Threads: that of the client
// Errors:  Applied::yes if the target is complete, and only the source was not deleted
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "dynamo/admin.h"
#include "libdynamo/async/task.h"
#include "libdynamo/bulk/key_pager.h"

namespace dynamo::recipes {

struct CopySettings {
    bool overwrite = false;  ///< replace other values of the target
    bool move = false;
    bool dry_run = false;  ///< only read, and return what would happen
    unsigned r = 0;
    unsigned w = 0;
};

enum class Copied : std::uint8_t {
    written,
    same,        ///< the target had the values already; a move writes them again
    kept,        ///< the target has other values, and nothing was written
    kept_total,  ///< as `kept`, but of a move of one counter onto another
    no_source,   ///< the source has no value
};

class KeyCopier {
  public:
    /// Is told the result of each key, in the order of the listing.
    using Report = std::function<void(const std::string& from, const std::string& to,
                                      const Result<Copied>& copied)>;

    /// The client, the ring and this object must outlive the requests.
    KeyCopier(Client& client, const RingView& ring, CopySettings settings)
        : client_(client), ring_(ring), settings_(settings) {}

    /// Tasks go on while the client polls. `listed`: KeyInfo::state, which saves a copy the read of
    /// its source; not for a move.
    async::Task<Result<Copied>> copy(std::string from, std::string to, KeyState listed = {});
    /// The steps for the target, for a source that was read elsewhere and has a value.
    /// `moves_total`: is_total() holds for the source, which will be deleted.
    async::Task<Result<Copied>> store(std::string to, Got source, bool moves_total = false);

    /// Copies the keys of the listing, with `to` in the place of its prefix. Returns refused before
    /// any write if the prefixes overlap, or if check_copy() refuses a key. A move replaces no
    /// counter by another: its source may have only what was added since an earlier move.
    [[nodiscard]] Result<void> copy_prefix(KeyPager& pager, const std::string& to,
                                           const std::function<bool()>& is_cancelled,
                                           const Report& report);

  private:
    struct Source {
        Got got;
        KeyState state = {};  ///< if it was read as one; then `got` has no context
    };
    using Step = async::Task<Result<Copied>> (KeyCopier::*)(std::string, std::string, KeyState);

    [[nodiscard]] Result<void> for_each(KeyPager& pager, const std::string& to, Step step,
                                        const std::function<bool()>& is_cancelled,
                                        const Report& report);
    async::Task<Result<Copied>> check(std::string from, std::string to, KeyState listed);
    async::Task<Result<Got>> get(const std::string& key);
    [[nodiscard]] Result<Source> source_in(const std::string& from, Result<KeyState> state) const;
    async::Task<Result<Source>> read_source(const std::string& from, KeyState listed);
    async::Task<Result<Copied>> put_at_once(std::string to, Got source);
    async::Task<Result<void>> write_values(std::string to, Got source, Got target);
    async::Task<Result<void>> write_counter(const std::string& to, const Version& total,
                                            bool is_absent, bool is_same);
    async::Task<Result<void>> delete_versions(const std::string& from, const Source& source);
    async::Task<Result<void>> delete_counter(std::string from, Source source);

    Client& client_;
    const RingView& ring_;
    CopySettings settings_;
    bool copies_prefix_ = false;
};

}  // namespace dynamo::recipes
