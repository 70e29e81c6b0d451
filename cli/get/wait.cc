#include "cli/get/wait.h"

#include <algorithm>
#include <set>
#include <tuple>
#include <utility>

#include "cli/common/io/interrupt.h"
#include "dynamo/admin.h"
#include "libdynamo/os/clocks.h"
#include "libdynamo/os/cluster_clock.h"

namespace dynamo::cli {
namespace {

constexpr std::chrono::milliseconds pace{200};

/// A total can change without a new dot.
using Dots = std::set<std::tuple<std::uint64_t, std::uint64_t, std::string>>;

Dots dots_of(const Got& got, bool tombstones) {
    Dots dots;
    for (const Version& version : got.versions) {
        if (version.tombstone == tombstones) {
            dots.emplace(version.birth, version.counter, got.is_counter ? version.value : "");
        }
    }
    return dots;
}

/// Without another state to compare with, uses the first read.
class Condition {
  public:
    Condition(const RingView& ring, const std::string& key, const WaitFor& wait)
        : ring_(ring), key_(key), wait_(wait) {}

    bool met_by(const Got& got) {
        if (wait_.what != "changed") {
            return got.values().empty() == (wait_.what == "absent");
        }
        const std::int64_t since_ms = wait_.since_ms + cluster_now_ms() - wall_now_ms();
        const auto is_news = [&](const Version& version) {
            const bool has_expired = version.tombstone && version.ends_ms > since_ms;
            return has_expired || !ring_.covers(key_, wait_.since, version);
        };
        if (!wait_.since.empty() && std::ranges::any_of(got.versions, is_news)) {
            return true;
        }
        if (!first_) {
            first_ = {dots_of(got, false), dots_of(got, true)};
        }
        // A tombstone that is removed is no change.
        return first_->first != dots_of(got, false) ||
               !std::ranges::includes(first_->second, dots_of(got, true));
    }

  private:
    const RingView& ring_;
    const std::string& key_;
    const WaitFor& wait_;
    std::optional<std::pair<Dots, Dots>> first_;  ///< values and tombstones
};

}  // namespace

Result<std::optional<Got>> wait_for_key(const CommonOptions& common, const std::string& key,
                                        const WaitFor& wait) {
    using std::chrono::steady_clock;
    catch_interrupt();
    const auto end =
        wait.limit ? steady_clock::now() + *wait.limit : steady_clock::time_point::max();
    const auto with = common.await_ring(end);
    if (!with) {
        return interrupted() ? Result<std::optional<Got>>{} : std::unexpected(with.error());
    }
    auto client = common.open_client();
    if (!client) {
        return std::unexpected(client.error());
    }
    Condition condition(with->ring, key, wait);
    for (;;) {
        const auto next = steady_clock::now() + pace;
        auto got = client->get(key, {.r = wait.r, .trace = wait.trace});
        if (got && condition.met_by(*got)) {
            return std::optional(std::move(*got));
        }
        const bool ended = steady_clock::now() >= end;
        if (!got && (!is_retryable(got.error().code) || ended)) {
            return std::unexpected(got.error());
        }
        if (ended || interrupted()) {
            return std::optional<Got>{};
        }
        static_cast<void>(sleep_until(std::min(next, end)));
    }
}

}  // namespace dynamo::cli
