#include "cli/top/hot.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <map>
#include <nlohmann/json.hpp>

#include "cli/common/io/output.h"
#include "libdynamo/text/phrases.h"

namespace dynamo::cli {
namespace {

std::vector<Hot::Row> busiest(
    const std::vector<RequestSample>& samples, std::size_t count,
    const std::function<std::string(const RequestSample::Request&)>& name_of) {
    std::map<std::string, Hot::Row> by_name;
    for (const RequestSample& sample : samples) {
        for (const RequestSample::Request& request : sample.requests) {
            const double weight = static_cast<double>(sample.of) /
                                  static_cast<double>(sample.requests.size()) / sample.seconds;
            Hot::Row& row = by_name[name_of(request)];
            row.per_second += weight;
            row.writes_per_second += request.writes ? weight : 0;
        }
    }
    std::vector<Hot::Row> rows;
    rows.reserve(by_name.size());
    for (const auto& [name, row] : by_name) {
        rows.push_back({name, row.per_second, row.writes_per_second});
    }
    std::ranges::stable_sort(rows, std::greater(), &Hot::Row::per_second);
    rows.resize(std::min(rows.size(), count));
    return rows;
}

std::string hot_table(const std::string& title, const std::vector<Hot::Row>& rows, double all,
                      const std::function<std::string(const std::string&)>& shown) {
    Table table({{"REQ/S", true}, {"SHARE", true}, {"WRITES", true}, {title}});
    for (const Hot::Row& row : rows) {
        table.add({fmt::format("{:.0f}", row.per_second),
                   fmt::format("{:.1f}%", 100 * row.per_second / all),
                   fmt::format("{:.0f}%", 100 * row.writes_per_second / row.per_second),
                   shown(row.name)});
    }
    return table.text();
}

}  // namespace

Hot hottest(const RingView& ring, const std::vector<RequestSample>& samples, std::size_t count) {
    using Request = const RequestSample::Request&;
    Hot hot{
        busiest(samples, count, [](Request request) { return request.key; }),
        busiest(samples, count,
                [&](Request request) { return std::to_string(ring.partition_of(request.key)); }),
        busiest(samples, count, [](Request request) {
            return request.client.empty() ? "-"
                                          : request.client.substr(0, request.client.rfind(':'));
        })};
    for (const RequestSample& sample : samples) {
        hot.per_second += sample.seconds > 0 ? static_cast<double>(sample.of) / sample.seconds : 0;
    }
    return hot;
}

std::string hot_text(const RingView& ring, const Hot& hot) {
    if (hot.keys.empty()) {
        return "no requests for keys\n";
    }
    const auto with_owners = [&](const std::string& partition) {
        std::vector<std::string> names;
        for (const unsigned owner : ring.owners[std::stoul(partition)]) {
            names.push_back(ring.nodes[owner].name);
        }
        return partition + " on " + names_text(names);
    };
    return hot_table("KEY", hot.keys, hot.per_second, printable) + "\n" +
           hot_table("PARTITION", hot.partitions, hot.per_second, with_owners) + "\n" +
           hot_table("CLIENT", hot.clients, hot.per_second, printable);
}

std::string hot_tsv(const Hot& hot) {
    std::string text;
    for (const auto& [kind, rows] :
         {std::pair{"key", &hot.keys}, {"partition", &hot.partitions}, {"client", &hot.clients}}) {
        for (const Hot::Row& row : *rows) {
            text += fmt::format("{}\t{}\t{:.0f}\t{:.0f}\n", kind, printable(row.name),
                                row.per_second, row.writes_per_second);
        }
    }
    return text;
}

void put_hot(nlohmann::ordered_json& object, const Hot& hot) {
    object["requests_per_s"] = hot.per_second;
    for (const auto& [kind, rows] : {std::pair{std::string("key"), &hot.keys},
                                     {"partition", &hot.partitions},
                                     {"client", &hot.clients}}) {
        auto& list = object[kind + "s"] = nlohmann::ordered_json::array();
        for (const Hot::Row& row : *rows) {
            nlohmann::ordered_json one;
            if (rows == &hot.partitions) {
                one[kind] = std::stoul(row.name);
            } else {
                put_bytes(one, kind, row.name);
            }
            one.update(
                {{"requests_per_s", row.per_second}, {"writes_per_s", row.writes_per_second}});
            list.push_back(std::move(one));
        }
    }
}

}  // namespace dynamo::cli
