#include "cli/common/cluster/print.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "cli/common/io/output.h"
#include "libdynamo/os/cluster_clock.h"
#include "libdynamo/text/phrases.h"

namespace dynamo::cli {
namespace {

std::string or_dash(const std::string& text) { return text.empty() ? "-" : text; }

Table status_table(const ClusterHealth& survey, bool plain_numbers) {
    Table table({{"NODE"},
                 {"ZONE"},
                 {"WEIGHT", true},
                 {"STATE"},
                 {"SHARE", true},
                 {"BYTES", true},
                 {"HINTS", true},
                 {"SEEN"},
                 {"ADDRESS"}});
    const auto add = [&](const MemberReport& member) {
        const bool known = member.status.has_value();
        const std::uint64_t bytes = known ? member.status->stored_bytes : 0;
        table.add({member.node.name, or_dash(member.node.zone), std::to_string(member.node.weight),
                   member.state, fmt::format("{:.1f}%", member.share * 100),
                   !known ? "-" : (plain_numbers ? std::to_string(bytes) : bytes_text(bytes)),
                   known ? std::to_string(member.status->hints_held) : "-", seen_text(member),
                   member.node.client_address});
    };
    std::ranges::for_each(survey.members, add);
    std::ranges::for_each(survey.leaving, add);
    return table;
}

std::string data_text(const ClusterHealth& survey) {
    const ClusterHealth::Data& data = survey.data;
    return fmt::format("DATA {}, {} in all copies\n",
                       !data.keys         ? "keys not counted yet"
                       : data.is_estimate ? fmt::format("about {} keys", *data.keys)
                                          : fmt::format("{} keys", *data.keys),
                       bytes_text(data.bytes));
}

nlohmann::ordered_json member_json(const MemberReport& member) {
    nlohmann::ordered_json object = node_json(member.node);
    object["state"] = member.state;
    object["partitions"] = member.partitions;
    object["share"] = member.share;
    object["silent_ms"] = member.status ? 0 : member.silent_ms;
    if (member.status) {
        object["ring"] = member.status->ring;
        object["bytes"] = member.status->stored_bytes;
        object["free_bytes"] = member.status->free_bytes;
        object["hints"] = member.status->hints_held;
        object["uptime_ms"] = member.status->uptime_ms;
        object["durability"] = member.status->durability;
        object["rebuilding"] = member.work.rebuilding;
        object["writes_refused"] = member.status->writes_refused;
        object["drained"] = member.status->drained;
        object["move_limit"] = member.work.move_limit;
        object["release"] = as_utf8(member.status->release);
    } else {
        object["error"] = error_fields(member.status.error());
    }
    return object;
}

}  // namespace

std::string seen_text(const MemberReport& member) {
    if (member.status && !member.is_stranger()) {
        return "now";
    }
    return member.silent_ms < 0 ? "never" : age_text(member.silent_ms) + " ago";
}

std::string ttl_text(std::uint64_t milliseconds) {
    constexpr std::pair<std::uint64_t, std::string_view> units[] = {
        {86'400'000, "d"}, {3'600'000, "h"}, {60'000, "m"}, {1000, "s"}};
    for (const auto& [unit, name] : units) {
        if (milliseconds % unit == 0) {
            return fmt::format("{}{}", milliseconds / unit, name);
        }
    }
    return fmt::format("{}ms", milliseconds);
}

std::string consistency_text(const PrefixRule& rule) {
    using Consistency = PrefixRule::Consistency;
    return rule.consistency == Consistency::open     ? "open"
           : rule.consistency == Consistency::closed ? "closed"
                                                     : "ordinary";
}

std::string rule_text(const PrefixRule& rule) {
    using Consistency = PrefixRule::Consistency;
    std::string text = rule.prefix.empty() ? "''" : printable(rule.prefix);
    if (rule.ttl_ms != 0) {
        text += " ttl " + ttl_text(rule.ttl_ms);
    }
    if (rule.last_write_wins) {
        text += " last write wins";
    }
    if (rule.consistency != Consistency::ordinary) {
        text += rule.consistency == Consistency::open ? " consistent" : " closed";
    } else if (rule.ttl_ms == 0 && !rule.last_write_wins) {
        text += " ordinary";
    }
    return text;
}

nlohmann::ordered_json rule_json(const PrefixRule& rule) {
    nlohmann::ordered_json object;
    put_bytes(object, "prefix", rule.prefix);
    object["ttl_ms"] = rule.ttl_ms;
    object["last_write_wins"] = rule.last_write_wins;
    object["consistency"] = consistency_text(rule);
    return object;
}

nlohmann::ordered_json rules_json(const std::vector<PrefixRule>& rules) {
    auto list = nlohmann::ordered_json::array();
    for (const PrefixRule& rule : rules) {
        list.push_back(rule_json(rule));
    }
    return list;
}

nlohmann::ordered_json quorums_json(const Quorums& quorums) {
    return {{"copies", quorums.copies},
            {"read_quorum", quorums.read_quorum},
            {"write_quorum", quorums.write_quorum}};
}

std::string staged_text(const StagedChange& change) {
    std::string text = change.kind;
    if (change.kind == "set-rule") {
        text += " " + rule_text(change.rule);
    } else if (change.kind == "remove-rule") {
        text += " " + printable(change.rule.prefix);
    } else if (change.kind == "replication") {
        text += " " + quorums_text(change.quorums);
    }
    if (!change.node.name.empty()) {
        text += fmt::format(" {} {}", change.node.name, change.node.client_address);
    }
    if (change.kind == "add" || change.kind == "set") {
        text += change.node.zone.empty() ? "" : " zone " + change.node.zone;
        text += fmt::format(" weight {}", change.node.weight);
    }
    text += change.without_majority ? " without a majority" : "";
    return text + (change.note.empty() ? "" : "  # " + printable(change.note));
}

nlohmann::ordered_json node_json(const NodeInfo& node) {
    return {{"id", node.id},
            {"name", as_utf8(node.name)},
            {"zone", as_utf8(node.zone)},
            {"weight", node.weight},
            {"client_address", node.client_address},
            {"peer_address", node.peer_address}};
}

nlohmann::ordered_json change_json(const StagedChange& change) {
    nlohmann::ordered_json object = {{"kind", change.kind}};
    object.update(node_json(change.node));
    object["wall_ms"] = change.wall_ms;
    object["note"] = as_utf8(change.note);
    object["caller"] = as_utf8(change.caller());
    if (change.kind == "set-rule" || change.kind == "remove-rule") {
        object["rule"] = rule_json(change.rule);
    } else if (change.kind == "replication") {
        object.update(quorums_json(change.quorums));
    } else if (change.kind == "lost") {
        object["without_majority"] = change.without_majority;
    }
    return object;
}

std::string status_text(const ClusterHealth& survey) {
    const RingView& ring = survey.ring;
    std::string out = fmt::format("RING v{}  {}  {}  Q={} N={} R={} W={}{}\n", ring.number,
                                  printable(ring.cluster), ring.digest.substr(0, 8),
                                  ring.partitions, ring.copies, ring.read_quorum, ring.write_quorum,
                                  ring.last_write_wins ? "  last write wins" : "");
    out += status_table(survey, false).text();
    for (const PrefixRule& rule : ring.rules) {
        out += fmt::format("RULE {}\n", rule_text(rule));
    }
    out += data_text(survey);
    if (survey.open_vote > 0) {
        out += fmt::format(
            "VOTE on ring v{} is open: a majority of the {} members has to answer before it is "
            "made or dropped\n",
            survey.open_vote, survey.members.size());
    }
    for (const StagedChange& change : ring.staged) {
        out += fmt::format("STAGED {}\n", staged_text(change));
    }
    if (!ring.staged.empty()) {
        out += "next: dyn-ring plan\n";
    }
    const bool colour = colour_wanted();
    const std::string_view begin = !colour                        ? ""
                                   : survey.healthy()             ? "\x1b[32m"
                                   : survey.state() == "changing" ? "\x1b[33m"
                                                                  : "\x1b[31m";
    return out + fmt::format("{}{}{}\n", begin, survey.verdict(), colour ? "\x1b[0m" : "");
}

void put_reasons(nlohmann::ordered_json& object, const ClusterHealth& survey) {
    object["healthy"] = survey.healthy();
    object["reasons"] = nlohmann::ordered_json::array();
    object["next"] = nlohmann::ordered_json::array();
    for (const ClusterHealth::Reason& reason : survey.reasons) {
        object["reasons"].push_back(reason.what);
        object["next"].push_back(reason.next);
    }
}

void put_verdict(nlohmann::ordered_json& object, const ClusterHealth& survey) {
    object["state"] = survey.state();
    object["verdict"] = survey.verdict();
    object["effect"] = survey.effect;
    object["outage"] = survey.is_outage;
    object["notes"] = survey.notes;
    object["degraded_partitions"] = survey.degraded_partitions();
    if (const auto made = survey.progress(cluster_now_ms())) {
        object["progress"] = {{"done", made->done},
                              {"total", made->total},
                              {"left_ms", nullptr},
                              {"done_bytes", made->done_bytes()},
                              {"total_bytes", made->total_bytes()},
                              {"percent", made->percent()}};
        if (made->left_ms) {
            object["progress"]["left_ms"] = *made->left_ms;
        }
    }
}

std::string status_tsv(const ClusterHealth& survey) { return status_table(survey, true).tsv(); }

nlohmann::ordered_json status_json(const ClusterHealth& survey) {
    const RingView& ring = survey.ring;
    nlohmann::ordered_json object = {{"schema", "dyn.ring/1"},
                                     {"cluster", as_utf8(ring.cluster)},
                                     {"cluster_id", ring.cluster_id},
                                     {"ring", ring.number},
                                     {"digest", ring.digest},
                                     {"partitions", ring.partitions},
                                     {"copies", ring.copies},
                                     {"read_quorum", ring.read_quorum},
                                     {"write_quorum", ring.write_quorum},
                                     {"last_write_wins", ring.last_write_wins}};
    put_reasons(object, survey);
    object["open_vote"] = nullptr;
    if (survey.open_vote > 0) {
        object["open_vote"] = survey.open_vote;
    }
    const ClusterHealth::Data& data = survey.data;
    object["keys"] = data.keys ? nlohmann::ordered_json(*data.keys) : nlohmann::ordered_json();
    object["keys_estimated"] = data.is_estimate;
    object["bytes"] = data.bytes;
    auto nodes = nlohmann::ordered_json::array();
    for (const MemberReport& member : survey.members) {
        nodes.push_back(member_json(member));
        nodes.back()["out"] = ring.is_out(member.node.id);
    }
    object["nodes"] = std::move(nodes);
    auto leaving = nlohmann::ordered_json::array();
    for (const MemberReport& former : survey.leaving) {
        nlohmann::ordered_json one = node_json(former.node);
        one["state"] = former.state;
        leaving.push_back(std::move(one));
    }
    object["leaving"] = std::move(leaving);
    object["moving"] = survey.moving;
    auto staged = nlohmann::ordered_json::array();
    for (const StagedChange& change : ring.staged) {
        staged.push_back(change_json(change));
    }
    object["staged"] = std::move(staged);
    object["rules"] = rules_json(ring.rules);
    put_verdict(object, survey);
    return object;
}

Since member_since(const RingView& ring, const std::string& id) {
    Since since;
    for (const RingEpoch& epoch : ring.history) {
        for (const StagedChange& change : epoch.changes) {
            if (change.kind == "add" && change.node.id == id) {
                // The oldest remembered ring lists all changes made up to it.
                since = {epoch.number, &epoch != &ring.history.front() || epoch.number == 1};
            }
        }
    }
    return since;
}

std::string since_text(const Since& since) {
    return since.ring == 0 ? "-" : fmt::format("{}v{}", since.exact ? "" : "<=", since.ring);
}

Table history_table(const RingView& ring) {
    Table table({{"RING"},
                 {"DIGEST"},
                 {"COMMITTED"},
                 {"BY"},
                 {"NODES", true},
                 {"MOVES", true},
                 {"CHANGES"},
                 {"ASKED BY"}});
    for (const RingEpoch& epoch : ring.history) {
        std::string changes;
        std::vector<std::string> callers;
        for (const StagedChange& change : epoch.changes) {
            const std::string caller = printable(change.caller());
            if (!caller.empty() && std::ranges::count(callers, caller) == 0) {
                callers.push_back(caller);
            }
            changes += changes.empty() ? "" : ", ";
            changes +=
                change.kind + " " +
                (change.kind == "replication"
                     ? quorums_text(change.quorums)
                     : printable(change.node.name.empty() ? change.rule.prefix : change.node.name));
            changes += change.without_majority ? " without a majority" : "";
            changes += change.note.empty() ? "" : fmt::format(" ({})", printable(change.note));
        }
        table.add({fmt::format("v{}", epoch.number), epoch.digest.substr(0, 8),
                   time_text(epoch.wall_ms), printable(epoch.proposer),
                   std::to_string(epoch.members), std::to_string(epoch.moves), or_dash(changes),
                   or_dash(join_texts(callers, ", "))});
    }
    return table;
}

nlohmann::ordered_json history_json(const RingView& ring) {
    nlohmann::ordered_json object = {
        {"schema", "dyn.ring/1"}, {"cluster", as_utf8(ring.cluster)}, {"ring", ring.number}};
    auto list = nlohmann::ordered_json::array();
    for (const RingEpoch& epoch : ring.history) {
        nlohmann::ordered_json one = {{"ring", epoch.number},     {"digest", epoch.digest},
                                      {"wall_ms", epoch.wall_ms}, {"by", as_utf8(epoch.proposer)},
                                      {"members", epoch.members}, {"moves", epoch.moves}};
        auto changes = nlohmann::ordered_json::array();
        for (const StagedChange& change : epoch.changes) {
            changes.push_back(change_json(change));
        }
        one["changes"] = std::move(changes);
        list.push_back(std::move(one));
    }
    object["history"] = std::move(list);
    return object;
}

Place place_of(const RingView& ring, const std::string& key) {
    Place place{key, RingView::position_of(key), ring.partition_of(key), {}, {}};
    for (const unsigned owner : ring.owners.at(place.partition)) {
        place.nodes.push_back(ring.nodes.at(owner));
    }
    for (const unsigned fallback : ring.fallbacks(place.partition)) {
        place.fallbacks.push_back(ring.nodes.at(fallback));
    }
    return place;
}

nlohmann::ordered_json place_json(const Place& place) {
    nlohmann::ordered_json object = {{"schema", "dyn.ring/1"}};
    put_bytes(object, "key", place.key);
    object["position"] = place.position;
    object["partition"] = place.partition;
    for (const auto& [name, nodes] :
         {std::pair{"nodes", &place.nodes}, std::pair{"fallbacks", &place.fallbacks}}) {
        auto list = nlohmann::ordered_json::array();
        for (const NodeInfo& node : *nodes) {
            list.push_back(node_json(node));
        }
        object[name] = std::move(list);
    }
    return object;
}

}  // namespace dynamo::cli
