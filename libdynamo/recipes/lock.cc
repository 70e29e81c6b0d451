#include "dynamo/lock.h"

#include <future>
#include <mutex>
#include <tuple>
#include <utility>
#include <vector>

#include "libdynamo/os/thread_pool.h"
#include "libdynamo/recipes/held_lock.h"

namespace dynamo {
namespace {

auto identity_of(const ClientOptions& options) {
    const ClientKeys keys = options.keys.value_or(ClientKeys{});
    return std::tuple(options.seeds, options.cluster, options.timeout, options.routing,
                      options.resend == Resend::off && !options.resend_unknown, options.program,
                      options.zone, keys.own.secret_key, keys.daemons);
}

/// All locks with the same options share one client, as long as one of them exists.
Result<std::shared_ptr<SharedClient>> client_for_locks(const ClientOptions& options) {
    struct Clients {
        std::mutex mutex;
        std::vector<std::pair<decltype(identity_of(options)), std::weak_ptr<SharedClient>>> open;
    };
    Clients& clients = per_process([] { return Clients(); });
    const std::scoped_lock guard(clients.mutex);
    std::erase_if(clients.open, [](const auto& entry) { return entry.second.expired(); });
    for (const auto& [identity, weak] : clients.open)
        if (auto client = identity == identity_of(options) ? weak.lock() : nullptr) return client;
    const auto opened = SharedClient::open(options);
    if (!opened) return std::unexpected(opened.error());
    auto client = std::make_shared<SharedClient>(*opened);
    clients.open.emplace_back(identity_of(options), client);
    return client;
}

}  // namespace

struct Lock::Keeper {
    std::shared_ptr<SharedClient> client;
    std::shared_ptr<recipes::HeldLock> held = std::make_shared<recipes::HeldLock>();
    const unsigned generation = fork_generation();
};

Result<Lock> Lock::acquire(const ClientOptions& client, const std::string& name,
                           const LockOptions& options) {
    auto shared = client_for_locks(client);
    if (!shared) return std::unexpected(shared.error());
    // It ends the wait if the program's function throws.
    Lock lock(std::make_unique<Keeper>(), 0);
    lock.keeper_->client = *shared;
    const auto promise = std::make_shared<std::promise<Result<std::uint64_t>>>();
    auto acquired = promise->get_future();
    lock.keeper_->held->acquire(**shared, name, options,
                                [promise](const auto& token) { promise->set_value(token); });
    const auto is_cancelled = [&] { return options.is_cancelled && options.is_cancelled(); };
    while (acquired.wait_for(std::chrono::milliseconds(200)) != std::future_status::ready)
        if (is_cancelled()) lock.keeper_->held->cancel();
    const auto token = acquired.get();
    if (!token) return std::unexpected(token.error());
    lock.token_ = *token;
    return lock;
}

Lock::Lock(std::unique_ptr<Keeper> keeper, std::uint64_t token)
    : keeper_(std::move(keeper)), token_(token) {}
Lock::Lock(Lock&&) noexcept = default;

Lock& Lock::operator=(Lock&& other) noexcept {
    Lock taken(std::move(other));
    std::swap(keeper_, taken.keeper_);
    token_ = taken.token_;
    return *this;
}

Lock::~Lock() {
    static_cast<void>(release());
    // Its mutex is the parent's.
    if (keeper_ && keeper_->generation != fork_generation()) static_cast<void>(keeper_.release());
}

bool Lock::is_held() const {
    return keeper_ && keeper_->generation == fork_generation() && keeper_->held->is_held();
}

Result<void> Lock::release() {
    if (!keeper_ || keeper_->generation != fork_generation()) return {};
    return keeper_->held->release();
}

}  // namespace dynamo
