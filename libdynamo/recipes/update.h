// Updates one key: read, call a function, put. Concurrent updates of the key wait for each
// other.
//
//     the turn on this machine (turn.h)
//     ─► read ─► compute ─► take the key's lock ─► read ─► put with what was read ─► release
//                   ▲                                │
//                   └──── the value has changed ─────┘
//
// A strongly consistent key needs no lock: its put is a compare-and-set. Without a majority for the
// lock, an ordinary key is still written; a read after the put notices siblings.
//
// If the answer to the put is lost, the key shows whether it was stored. If it was not, the same
// value is put again with the same context; if both arrive, readers see one value.
//
// Threads: that of the Io
// Errors:  see run(): the error says whether the value was written
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include "dynamo/admin.h"
#include "libdynamo/recipes/cluster_lock.h"
#include "libdynamo/recipes/read_modify_write.h"
#include "libdynamo/recipes/turn.h"

namespace dynamo::recipes {

class Update final : Modifier {
  public:
    using Function = std::function<Task<Result<std::string>>(const std::optional<std::string>&)>;

    Update(async::Io& io, Function function, const UpdateOptions& settings)
        : io_(io), function_(std::move(function)), settings_(settings) {}

    /// Errors: conflict with Applied::no if there were siblings and nothing was written, or with
    /// Applied::yes if another client wrote at the same time and both values are now siblings.
    /// That of the function or the resolver, if nothing was written.
    /// `timeout`: 0 is none.
    Task<Result<Updated>> run(std::string key, std::chrono::milliseconds timeout);

  private:
    /// The result of a read, as input for the function.
    struct Base {
        std::string value;
        bool absent = false;
        bool operator==(const Base&) const = default;
    };

    Task<Result<Got>> read() override;
    Task<Result<Next>> modify(Result<Got>& got) override;
    Task<Result<Next>> on_written(const Got& got, const Result<Stored>& stored) override;

    Task<Result<Got>> get();
    [[nodiscard]] Result<Base> base_of(const Got& got) const;
    Task<Result<void>> compute_from(const Base& base);
    Task<Turn> await_turn();
    Task<Result<void>> learn_ring();
    Task<> lock();
    [[nodiscard]] Next put() const;
    Task<Result<Next>> after_failed_swap(const Error& error);
    Task<Result<Next>> after_failed_put(const Got& got, const Error& error);
    Task<Result<Next>> expire_counter(const Got& got);
    /// Returns nothing if the key is unchanged, so that the same value can be put again.
    [[nodiscard]] Result<std::optional<Updated>> settle_doubt(const Got& now) const;
    Task<Result<Updated>> in_turn();
    Task<Result<Updated>> confirmed(const ContextToken& context);
    [[nodiscard]] bool may_retry(const Error& error);
    Task<> pause();
    [[nodiscard]] std::chrono::milliseconds request_timeout() const;
    [[nodiscard]] bool is_cancelled() const {
        return io_.is_cancelled() || moment_now() >= deadline_ ||
               (settings_.is_cancelled && settings_.is_cancelled());
    }

    async::Io& io_;
    Function function_;
    Moment deadline_ = Moment::max();
    const UpdateOptions& settings_;
    std::string key_;
    std::shared_ptr<const RingView> ring_;
    std::optional<ClusterLock> lock_;  ///< may be held
    std::optional<Base> computed_;     ///< the input from which `result_` was made
    std::string result_;
    std::optional<Got> doubted_;  ///< the read before a put that may be applied
    std::optional<Error> doubt_;  ///< of a compare-and-set that may be applied
    Updated updated_;
    bool needs_lock_ = false;
    unsigned reads_ = 0;
    unsigned runs_ = 0;
    unsigned retried_ = 0;
};

}  // namespace dynamo::recipes
