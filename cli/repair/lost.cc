#include "cli/repair/lost.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "cli/common/io/terminal.h"
#include "cli/common/kv/key_list.h"
#include "cli/common/kv/key_scope.h"
#include "libdynamo/text/phrases.h"

namespace dynamo::cli {

void Lost::build(App& app) {
    App& command = app.verb("lost", "list the partitions that have lost data, or accept the loss");
    command.operands(
        {.name = "accept",
         .help = "accept the loss: a key that is not found in these partitions is absent again",
         .least = 0,
         .most = 1,
         .complete = [] { return Candidates{{"accept", "give up the keys that are missing"}}; }},
        operands_);
    command.option(
        {.letter = "", .name = "--partition", .help = "only this partition", .value = "N"},
        partitions_);
    command.flag({.letter = "",
                  .name = "--keys",
                  .help = "print only the lost keys that are still known by name"},
                 only_keys_);
    command.flag({.letter = "", .name = "--yes", .help = "confirm it"}, yes_);
    common_.declare(command, {.formats = {}, .keys = true, .lists = true, .network = false});
    command.modes().define("accept", [this] { return !operands_.empty(); });
    command.modes().only_with({"accept"}, Elsewhere::refused, {"--yes"});
    command.modes().not_with({"accept"}, Elsewhere::refused, {"--keys"});
    command.modes().not_with({"accept", "--keys"}, Elsewhere::warned, {"--format tsv"});
    command.modes().not_with({"accept", "--format json", "--format ndjson"}, Elsewhere::warned,
                             {"-0", "--key-encoding"});
    command.action([this] { return run(); });
}

int Lost::run() {
    const Reporter reporter = common_.reporter();
    const bool accepts = !operands_.empty();
    if (accepts && operands_.front().text != "accept") {
        return reporter.usage(
            {Code::bad_request, fmt::format("there is no 'lost {}'; write lost or lost accept",
                                            operands_.front().text)});
    }
    auto with = common_.open_with_ring();
    if (!with) {
        return reporter.error(with.error());
    }
    if (const auto exist = check_partitions(partitions_, with->ring.partitions); !exist) {
        return reporter.usage(exist.error());
    }
    gather(with->admin, with->ring);
    return accepts ? accept(with->admin) : list(with->ring);
}

void Lost::gather(Admin& admin, const RingView& ring) {
    for (const NodeInfo& node : ring.nodes) {
        const auto report = admin.losses_at(node.client_address);
        if (!report) {
            // An older daemon keeps no table of losses.
            if (report.error().code != Code::unknown_op) {
                ++failed_;
                common_.reporter().error(report.error(), node.name);
            }
            continue;
        }
        answered_.push_back(node);
        for (const PartitionLoss& loss : report->partitions) {
            if (KeyScope::is_selected(partitions_, loss.partition)) {
                std::int64_t& since_ms = lost_[loss.partition].since_ms;
                since_ms = std::max(since_ms, loss.since_ms);
            }
        }
        for (const std::string& key : report->keys) {
            if (const auto found = lost_.find(ring.partition_of(key)); found != lost_.end()) {
                found->second.keys.insert(key);
            }
        }
    }
}

std::string Lost::keys_text() const {
    std::string text;
    for (const auto& [number, partition] : lost_) {
        for (const std::string& key : partition.keys) {
            nlohmann::ordered_json object;
            put_bytes(object, "key", key);
            text += common_.json() ? dumped(object) + "\n" : key_line(common_, key);
        }
    }
    return text;
}

std::string Lost::listing(const RingView& ring) const {
    Table table({{"PARTITION", true}, {"SINCE"}, {"OWNERS"}, {"NAMED", true}});
    auto rows = nlohmann::ordered_json::array();
    for (const auto& [number, partition] : lost_) {
        std::vector<std::string> owners;
        for (const unsigned owner : ring.owners.at(number)) {
            owners.push_back(ring.nodes[owner].name);
        }
        auto keys = nlohmann::ordered_json::array();
        for (const std::string& key : partition.keys) {
            put_bytes(keys.emplace_back(), "key", key);
        }
        table.add({std::to_string(number), time_text(partition.since_ms),
                   fmt::format("{}", fmt::join(owners, ",")), std::to_string(keys.size())});
        rows.push_back({{"partition", number},
                        {"since_ms", partition.since_ms},
                        {"owners", owners},
                        {"keys", std::move(keys)}});
    }
    if (common_.json()) {
        return dumped({{"schema", common_.reporter().schema()},
                       {"partitions", std::move(rows)},
                       {"failed", failed_}}) +
               "\n";
    }
    if (common_.format() == Format::tsv || lost_.empty()) {
        return table.tsv();
    }
    const std::string keys = keys_text();
    return table.text() + (keys.empty() ? "" : "\nLOST KEYS KNOWN BY NAME\n" + keys);
}

int Lost::list(const RingView& ring) const {
    const Reporter reporter = common_.reporter();
    if (!write_data(only_keys_ ? keys_text() : listing(ring))) {
        return exits::server;
    }
    if (!lost_.empty()) {
        return reporter.no(
            lost_text(lost_.size()) +
            "; keys may be missing there, also keys that no node knows by name. To recover:\n"
            "  1. dyn-repair salvage DIR -o FILE for each damaged directory, then dyn-load FILE\n"
            "  2. dyn-load the last complete dump\n"
            "  3. dyn-repair lost accept --yes");
    }
    if (failed_ > 0) {
        return reporter.partial("the members that answer know of no loss");
    }
    reporter.remark(partitions_.empty()       ? "no partition is lost"
                    : partitions_.size() == 1 ? "the partition is not lost"
                                              : "none of these partitions is lost");
    return exits::done;
}

int Lost::accept(Admin& admin) {
    const Reporter reporter = common_.reporter();
    if (!lost_.empty() && !yes_) {
        return reporter.error(
            {Code::refused,
             lost_text(lost_.size()) +
                 ", and accepting that makes the missing keys read as absent; nothing was changed"},
            {}, "restore what you can (dyn-repair lost), then add --yes");
    }
    std::vector<PartitionLoss> losses;
    std::vector<unsigned> accepted;
    for (const auto& [number, partition] : lost_) {
        losses.push_back({number, partition.since_ms});
        accepted.push_back(number);
    }
    std::set<unsigned> left;
    bool is_stored = losses.empty();
    for (const NodeInfo& node : answered_) {
        const auto remaining = admin.accept_losses_at(node.client_address, losses);
        if (!remaining) {
            const int exit = reporter.error(remaining.error(), node.name);
            ++failed_;
            if (!is_stored && &node == &answered_.back()) {
                return exit;
            }
            continue;
        }
        is_stored = true;
        for (const PartitionLoss& loss : *remaining) {
            left.insert(loss.partition);
        }
    }
    if (common_.json()) {
        write_out(dumped({{"schema", reporter.schema()},
                          {"accepted", accepted},
                          {"lost", left},
                          {"failed", failed_}}) +
                  "\n");
    }
    reporter.remark(
        accepted.empty()
            ? "there is no loss to accept"
            : fmt::format("accepted the loss in {} {}: a key that is not found there is absent "
                          "now, and listings and dumps count as complete",
                          accepted.size(), accepted.size() == 1 ? "partition" : "partitions"));
    if (!left.empty()) {
        reporter.remark(lost_text(left.size()) + " still; see dyn-repair lost");
    }
    if (std::ranges::any_of(
            left, [this](unsigned one) { return KeyScope::is_selected(partitions_, one); })) {
        return exits::no;
    }
    return failed_ == 0
               ? exits::done
               : reporter.partial(
                     "some members did not answer; they learn from the others what is accepted, "
                     "but may know of more losses: run dyn-repair lost when they are back");
}

}  // namespace dynamo::cli
