#include "cli/get/look.h"

#include <algorithm>
#include <atomic>
#include <map>
#include <nlohmann/json.hpp>
#include <span>
#include <thread>

#include "cli/common/bulk/losses.h"
#include "cli/common/cluster/print.h"
#include "cli/get/replicas.h"

namespace dynamo::cli {
namespace {

constexpr std::size_t keys_at_once = 256;

/// Requests that run in parallel. An Admin sends one request at a time, so several of them share
/// the keys.
std::vector<std::vector<Replica>> replicas_of_each(const CommonOptions& common,
                                                   CommonOptions::Operator& with,
                                                   std::span<const std::string> keys) {
    constexpr std::size_t most_threads = 8;
    std::vector<std::vector<Replica>> all(keys.size());
    std::atomic<std::size_t> next = 0;
    const auto work = [&](Admin& admin) {
        for (std::size_t at = next++; at < keys.size(); at = next++) {
            all[at] = replicas_of(admin, with.ring, keys[at]);
        }
    };
    std::vector<std::jthread> others;
    for (std::size_t at = 1; at < std::min(keys.size(), most_threads); ++at) {
        others.emplace_back([&] {
            if (auto admin = common.open_admin()) {
                work(*admin);
            }
        });
    }
    work(with.admin);
    others.clear();
    return all;
}

/// Checks that a node answers under its own id; asks each node once, for all keys.
class Living {
  public:
    explicit Living(Admin& admin) : admin_(admin) {}
    bool has(const NodeInfo& node) {
        const auto [known, is_new] = known_.try_emplace(node.id, false);
        if (is_new) {
            const auto hello = admin_.hello_at(node.client_address);
            known->second = hello && hello->node.id == node.id;
        }
        return known->second;
    }

  private:
    Admin& admin_;
    std::map<std::string, bool> known_;
};

/// Marks the copies as lost if none holds a version of the key, and its partition is lost.
bool mark_lost(std::vector<Replica>& replicas, unsigned partition,
               const std::vector<PartitionLoss>& losses) {
    if (std::ranges::count(losses, partition, &PartitionLoss::partition) == 0 ||
        std::ranges::any_of(replicas,
                            [](const Replica& one) { return !one.copy.versions.empty(); })) {
        return false;
    }
    for (Replica& replica : replicas) {
        replica.state = replica.state == "absent" ? "lost" : replica.state;
    }
    return true;
}

}  // namespace

int print_replicas(const CommonOptions& common, const std::vector<std::string>& keys) {
    const Reporter reporter = common.reporter();
    auto with = common.open_with_ring();
    if (!with) {
        return reporter.error(with.error());
    }
    const auto losses = with->admin.losses();
    bool lost = false;
    bool silent = false;
    bool absent = false;
    for (std::size_t at = 0; at < keys.size(); at += keys_at_once) {
        const std::span some =
            std::span(keys).subspan(at, std::min(keys_at_once, keys.size() - at));
        auto all = replicas_of_each(common, *with, some);
        for (std::size_t next = 0; next < some.size(); ++next) {
            std::vector<Replica>& replicas = all[next];
            lost = (losses && mark_lost(replicas, with->ring.partition_of(some[next]), *losses)) ||
                   lost;
            const auto refused = std::ranges::find_if(replicas, [](const Replica& replica) {
                return replica.error && replica.error->code == Code::not_permitted;
            });
            if (refused != replicas.end()) {
                return reporter.error(*refused->error, some[next]);
            }
            const Table table = replicas_table(replicas);
            const int printed =
                print(common.json() ? dumped(replicas_json(some[next], replicas)) + "\n"
                      : common.format() == Format::tsv ? table.tsv()
                                                       : table.text());
            if (printed != exits::done) {
                return printed;
            }
            absent = absent || std::ranges::none_of(replicas, [](const Replica& replica) {
                         return replica.state == "value" || replica.state == "conflict";
                     });
            for (const Replica& replica : replicas) {
                if (replica.error) {
                    silent = true;
                    reporter.error(*replica.error, replica.node.name);
                }
            }
        }
    }
    if (lost) {
        return reporter.error(lost_keys_error());
    }
    if (absent && !losses) {
        return report_unknown_losses(reporter, losses.error());
    }
    return silent ? exits::partial : absent ? exits::no : exits::done;
}

int print_places(const CommonOptions& common, const std::vector<std::string>& keys) {
    const Reporter reporter = common.reporter();
    auto with = common.open_with_ring();
    if (!with) {
        return reporter.error(with.error());
    }
    const RingView& ring = with->ring;
    Table table(
        {{"KEY"}, {"POSITION"}, {"PARTITION", true}, {"COORDINATOR"}, {"NODES"}, {"FALLBACKS"}});
    const auto names = [](const std::vector<NodeInfo>& nodes) {
        std::string list;
        for (const NodeInfo& node : nodes) {
            list += (list.empty() ? "" : ",") + printable(node.name);
        }
        return list.empty() ? "-" : list;
    };
    std::string json;
    Living living(with->admin);
    for (const std::string& key : keys) {
        const Place place = place_of(ring, key);
        // The first node that answers would coordinate, although any of them could.
        std::vector<NodeInfo> all = place.nodes;
        all.insert(all.end(), place.fallbacks.begin(), place.fallbacks.end());
        const auto coordinator =
            std::ranges::find_if(all, [&](const NodeInfo& node) { return living.has(node); });
        const std::string name = coordinator == all.end() ? "-" : coordinator->name;
        nlohmann::ordered_json object = place_json(place);
        object["schema"] = reporter.schema();
        object["coordinator"] = as_utf8(name);
        json += dumped(object) + "\n";
        table.add({printable(common.key_text(key)), place.position, std::to_string(place.partition),
                   printable(name), names(place.nodes), names(place.fallbacks)});
    }
    return print(common.json()                    ? json
                 : common.format() == Format::tsv ? table.tsv()
                                                  : table.text());
}

}  // namespace dynamo::cli
