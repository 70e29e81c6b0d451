// What Client and SharedClient have in common: blocking requests, and what is made of several.
//
//     auto cart = client->update("cart:7", [](const auto& old) { return old.value_or("") + "tea\n";
//     });
//
// Threads: as the derived class
// Errors:  Result<T>; error.h says what each code means for the write
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "dynamo/options.h"
#include "dynamo/scan.h"

namespace dynamo {

struct RingView;

/// Numbers the requests of one client, from 1.
using RequestId = std::uint64_t;

/// Returns the new value for the old one, or for none if the key is absent. An error ends the
/// update.
using UpdateFunction = std::function<Result<std::string>(const std::optional<std::string>&)>;

struct UpdateOptions {
    /// Merges siblings into the old value. Without it they end the update with conflict.
    std::function<Result<std::string>(const Values&)> resolve = {};
    /// None: the expiry of the old value; 0: the new value is kept.
    std::optional<std::chrono::milliseconds> ttl = {};
    bool if_present = false;  ///< leave an absent key as it is
    unsigned r = 0;
    unsigned w = 0;
    unsigned retries =
        5;  ///< after failed requests and siblings; waiting for other updates is free
    /// How long to wait for an earlier update that does not end.
    std::chrono::milliseconds patience{2000};
    /// Asked before each attempt; true ends the update with cancelled.
    std::function<bool()> is_cancelled = {};
    Extension extension = {};
};

/// The answer to an update.
struct Updated {
    bool absent = false;  ///< the key had no value, and nothing was written
    std::string value;
    ContextToken context;
    unsigned runs = 0;  ///< how often the function ran
    Extension extension = {};
};

/// The kind of key that a program needs; one of the two. Consistent keys never have siblings, so
/// they do for both.
struct Requirement {
    bool last_write_wins = false;
    bool consistent = false;
    Extension extension = {};
};

/// Keys and their values.
using KeyValues = std::vector<std::pair<std::string, std::string>>;

class ClientBase {
  public:
    virtual ~ClientBase() = default;

    // Each call blocks until its answer or its timeout.
    [[nodiscard]] virtual Result<Got> get(std::string_view key, const GetOptions& options = {}) = 0;
    [[nodiscard]] virtual Result<Stored> put(std::string_view key, std::string_view value,
                                             const PutOptions& options = {}) = 0;
    [[nodiscard]] virtual Result<Stored> del(std::string_view key,
                                             const DelOptions& options = {}) = 0;
    [[nodiscard]] virtual Result<Added> add(std::string_view key, std::int64_t by = 1,
                                            const AddOptions& options = {}) = 0;
    [[nodiscard]] virtual Result<KeyPage> keys(const KeyQuery& query) = 0;
    /// Reads these keys side by side; returns the answers in their order.
    [[nodiscard]] virtual std::vector<Result<Got>> get_all(const std::vector<std::string>& keys,
                                                           const GetOptions& options = {}) = 0;
    /// Returns the ring (admin.h), which is at most ClientOptions::ring_refresh old.
    [[nodiscard]] virtual Result<std::shared_ptr<const RingView>> cached_ring(
        bool refresh = false) = 0;
    [[nodiscard]] virtual const ClientOptions& options() const = 0;

    /// Returns the one value of the key, none if it is absent, and conflict if it has siblings.
    [[nodiscard]] Result<std::optional<std::string>> value(std::string_view key,
                                                           const GetOptions& options = {});

    /// Returns refused, with the command that sets the rule, unless all keys with the prefix are
    /// so.
    [[nodiscard]] Result<void> require(std::string_view prefix, Requirement needed);
    /// Returns refused unless the key is strongly consistent.
    [[nodiscard]] Result<void> require_consistent(std::string_view key);
    /// Stores the value if the key has not changed since the read that returned `seen`; else
    /// returns conflict. With an empty context, stores it if the key is absent; else returns
    /// exists. Returns refused for a key that is not strongly consistent.
    [[nodiscard]] Result<Stored> compare_and_set(std::string_view key, std::string_view value,
                                                 const ContextToken& seen, PutOptions options = {});

    /// Reads the key, calls the function, and stores its result. Updates of one key take turns, in
    /// all processes, so none is lost; the function may run several times. Without a function only
    /// the TTL changes. Returns conflict with Applied::yes if a plain put came at the same time, so
    /// that both values are siblings.
    [[nodiscard]] Result<Updated> update(const std::string& key, const UpdateFunction& function,
                                         const UpdateOptions& options = {});
    /// Returns timed_out if it has not written by then. The function is not interrupted.
    [[nodiscard]] Result<Updated> update(const std::string& key, const UpdateFunction& function,
                                         const UpdateOptions& options,
                                         std::chrono::milliseconds timeout);

    /// Returns the keys with this prefix and their values. The client must outlive the scan.
    [[nodiscard]] Scan scan(std::string prefix, const ScanOptions& options = {});

  protected:
    ClientBase() = default;
    ClientBase(const ClientBase&) = default;
    ClientBase& operator=(const ClientBase&) = default;
};

}  // namespace dynamo
