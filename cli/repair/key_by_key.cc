#include "cli/repair/key_by_key.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <utility>

#include "cli/common/io/interrupt.h"
#include "dynamo/diff.h"

namespace dynamo::cli {
namespace {

using std::chrono::steady_clock;

constexpr auto between_comparisons = std::chrono::milliseconds(5);
constexpr auto longest_repair = std::chrono::seconds(10);

}  // namespace

std::vector<const NodeInfo*> KeyByKey::owners_of(unsigned partition) const {
    std::vector<const NodeInfo*> owners;
    for (const unsigned at : ring_.owners.at(partition)) {
        if (!absent_.contains(ring_.nodes[at].id)) {
            owners.push_back(&ring_.nodes[at]);
        }
    }
    return owners;
}

Result<std::set<std::string>> KeyByKey::find(const KeyJob& job) {
    // Copies that equal the first one are equal.
    std::map<std::pair<const NodeInfo*, const NodeInfo*>, std::vector<unsigned>> pairs;
    for (const unsigned partition : job.partitions) {
        const auto owners = owners_of(partition);
        for (std::size_t at = 1; at < owners.size(); ++at) {
            pairs[{owners[0], owners[at]}].push_back(partition);
        }
    }
    const CompareOptions options{.prefix = job.prefix};
    std::set<std::string> keys;
    for (const auto& [pair, partitions] : pairs) {
        Comparison comparison(admin_, pair.first->client_address, pair.second->client_address);
        const auto different = comparison.different(partitions, options);
        if (!different) {
            return std::unexpected(different.error());
        }
        for (const unsigned partition : *different) {
            if (interrupted()) {
                return keys;
            }
            const auto suspects = comparison.partition(partition, options);
            if (!suspects) {
                return std::unexpected(suspects.error());
            }
            for (const Suspect& suspect : *suspects) {
                keys.insert(suspect.key);
            }
        }
    }
    return keys;
}

Result<KeyByKey::Copies> KeyByKey::compare(const std::string& key) {
    Copies copies;
    std::optional<std::string> digest;
    for (const NodeInfo* owner : owners_of(ring_.partition_of(key))) {
        const auto held = admin_.peek_at(owner->client_address, key);
        if (!held) {
            return std::unexpected(held.error());
        }
        const auto own = std::ranges::find_if(
            held->copies, [](const HeldCopy& copy) { return copy.hint_for.empty(); });
        const HeldCopy copy = own == held->copies.end() ? HeldCopy{} : *own;
        ++copies.owners;
        copies.differ =
            copies.differ || copy.damaged || held->rebuilding || (digest && *digest != copy.digest);
        digest = copy.digest;
        for (const Version& version : copy.versions) {
            copies.bytes += version.value.size();
        }
    }
    return copies;
}

Result<void> KeyByKey::repair(const std::string& key, unsigned owners) {
    const auto end = steady_clock::now() + longest_repair;
    if (const auto got = client_.get(key, {.r = owners}); !got) {
        return std::unexpected(got.error());
    }
    for (;;) {
        const auto copies = compare(key);
        if (!copies) {
            return std::unexpected(copies.error());
        }
        if (!copies->differ) {
            return {};
        }
        if (steady_clock::now() > end || !sleep_until(steady_clock::now() + between_comparisons)) {
            return std::unexpected(
                Error{Code::timed_out, "its owners still differ; is it being written?"});
        }
    }
}

Result<void> KeyByKey::run(const KeyJob& job, const Told& told) {
    Result<std::set<std::string>> keys = std::set(job.keys.begin(), job.keys.end());
    if (keys->empty()) {
        keys = find(job);
    }
    if (!keys) {
        return std::unexpected(keys.error());
    }
    for (const std::string& key : *keys) {
        if (interrupted()) {
            break;
        }
        const auto copies = compare(key);
        if (!copies) {
            told(key, std::unexpected(copies.error()));
            continue;
        }
        if (!copies->differ) {
            continue;
        }
        if (!job.dry_run) {
            if (const auto repaired = repair(key, copies->owners); !repaired) {
                told(key, std::unexpected(repaired.error()));
                continue;
            }
        }
        told(key, copies->bytes);
    }
    return {};
}

}  // namespace dynamo::cli
