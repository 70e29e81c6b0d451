// POST /batch: gets, puts, deletes and touches of many keys, with one line for each.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "cli/common/kv/key_io.h"
#include "cli/common/kv/ttl.h"
#include "cli/http/routes.h"
#include "libdynamo/base/overload.h"

namespace dynamo::cli::http {
namespace {

struct BatchItem {
    std::string op;
    std::string key;
    std::string value;
    std::chrono::milliseconds ttl{0};
};

/// Of one item, or of a group.
struct ItemResult {
    std::string lines;
    std::optional<Error> overload;  ///< if that is why nothing was applied
};

Result<void> take_field(const std::string& name, const nlohmann::json& field, BatchItem& item) {
    if (name == "ttl" && (field.is_string() || field.is_number())) {
        const auto ttl = ttl_from_text(field.is_string() ? field.get<std::string>() : field.dump());
        item.ttl = ttl.value_or(item.ttl);
        return ttl ? Result<void>() : std::unexpected(ttl.error());
    }
    constexpr std::array<std::string_view, 5> names = {"op", "key", "key_b64", "value",
                                                       "value_b64"};
    if (name != "ttl" && !field.is_string()) {
        return fail(Code::bad_request, fmt::format("'{}' has to be a string", shortened(name)));
    }
    if (std::ranges::count(names, name) == 0) {
        return fail(Code::bad_request,
                    fmt::format("cannot use '{}'; there are {}, and a ttl such as 30m",
                                shortened(name), fmt::join(names, ", ")));
    }
    const auto& text = field.get_ref<const std::string&>();
    const auto bytes = name.ends_with("_b64") ? from_base64_text(text) : text;
    std::string& target = name.starts_with("key") ? item.key : item.value;
    (name == "op" ? item.op : target) = bytes.value_or("");
    return bytes ? Result<void>() : std::unexpected(bytes.error());
}

Result<BatchItem> batch_item(const nlohmann::json& object) {
    if (!object.is_object()) {
        return fail(Code::bad_request, "it is no object");
    }
    BatchItem item{"get", {}, {}};
    for (const auto& [name, field] : object.items()) {
        if (const auto taken = take_field(name, field, item); !taken) {
            return std::unexpected(taken.error());
        }
    }
    const std::size_t values = object.count("value") + object.count("value_b64");
    const bool has_ttl = object.contains("ttl");
    const bool fits = (item.op == "put" && values == 1) ||
                      (item.op == "touch" && values == 0 && has_ttl) ||
                      ((item.op == "get" || item.op == "delete") && values == 0 && !has_ttl);
    if (!fits || item.key.empty()) {
        return fail(
            Code::bad_request,
            "it needs a key, and the op get, delete, touch with a ttl, or put with a value");
    }
    return item;
}

template <typename T>
auto line_sender(const async::Task<ItemResult>& line, const std::string& key) {
    return [line, key](const Result<T>& result) {
        nlohmann::ordered_json object;
        put_bytes(object, "key", key);
        if (!result) {
            object["error"] = error_fields(result.error());
        } else if constexpr (std::is_same_v<T, Got>) {
            object = key_fields(key, *result);
        } else if constexpr (std::is_same_v<T, Stored>) {
            object["existed"] = result->existed;
        } else {
            object["existed"] = *result;
        }
        const bool is_refused =
            !result && is_overloaded(result.error()) && result.error().applied == Applied::no;
        line({dumped(object) + "\n", is_refused ? std::optional(result.error()) : std::nullopt});
    };
}

async::Task<ItemResult> start_item(SharedClient client, const BatchItem& item,
                                   const Parameters& given) {
    const async::Task<ItemResult> line;
    const auto& [op, key, value, ttl] = item;
    if (op == "get") {
        client.get_async(key, {.r = given.r, .timeout = given.timeout},
                         line_sender<Got>(line, key));
    } else if (op == "put") {
        client.put_async(
            key, value,
            {.w = given.w, .overwrite = given.overwrite, .ttl = ttl, .timeout = given.timeout},
            line_sender<Stored>(line, key));
    } else if (op == "delete") {
        client.del_async(key, {.w = given.w, .timeout = given.timeout},
                         line_sender<Stored>(line, key));
    } else {
        client.touch_async(key, ttl, {.w = given.w, .timeout = given.timeout},
                           line_sender<bool>(line, key));
    }
    return line;
}

using BatchItems = std::span<const BatchItem>;

/// Returns the first items, which run side by side. Items with one key keep their order.
BatchItems first_group(BatchItems items) {
    // So many values are in memory.
    constexpr std::size_t max_at_once = 32;
    std::set<std::string_view> keys;
    for (const BatchItem& item : items) {
        if (keys.size() == max_at_once || !keys.insert(item.key).second) {
            break;
        }
    }
    return items.first(keys.size());
}

/// A batch that has begun waits as long as it takes, because it can no longer be refused whole.
async::Task<Result<std::chrono::milliseconds>> admit_group(const Call& call, BatchItems group,
                                                           bool is_first) {
    Demand demand{.timeout = call.timeout(), .may_be_refused = is_first};
    for (const BatchItem& item : group) {
        demand.bytes += item.key.size() + item.value.size();
    }
    const async::Task<Result<std::chrono::milliseconds>> admitted;
    call.reply.post_admit(demand, [admitted, client = call.client](const auto& time_left) {
        async::post(client, [admitted, time_left] { admitted(time_left); });
    });
    return admitted;
}

/// Returns the lines of the items, and an overload only if each item has met one.
async::Task<ItemResult> run_group(const Call& call, BatchItems group,
                                  std::chrono::milliseconds timeout) {
    Parameters given = call.given;
    given.timeout = timeout;
    std::vector<async::Task<ItemResult>> started;
    for (const BatchItem& item : group) {
        started.push_back(start_item(call.client, item, given));
    }
    ItemResult all;
    bool are_all_refused = true;
    for (const auto& running : started) {
        const ItemResult one = co_await running;
        all.lines += one.lines;
        are_all_refused = are_all_refused && one.overload;
        all.overload = are_all_refused ? one.overload : std::nullopt;
    }
    co_return all;
}

async::Task<Response> run_items(const std::vector<BatchItem>& items, const Call& call,
                                async::Io& /*io*/) {
    for (BatchItems rest = items; !rest.empty();) {
        const bool is_first = rest.size() == items.size();
        const BatchItems group = first_group(rest);
        rest = rest.subspan(group.size());
        const auto time_left = co_await admit_group(call, group, is_first);
        if (!time_left) {
            co_return error_response(time_left.error());
        }
        ItemResult result = co_await run_group(call, group, *time_left);
        if (is_first && result.overload) {
            co_return error_response(*result.overload);
        }
        const auto sending = send_lines(call, std::move(result.lines));
        const bool is_wanted = co_await sending;
        if (!is_wanted && !rest.empty()) {
            co_return stopping_response();
        }
    }
    co_return end_of_lines();
}

}  // namespace

void run_batch(Call& call) {
    const auto list = nlohmann::json::parse(std::exchange(call.request.body, {}), nullptr, false);
    if (!list.is_array()) {
        return call.reply.send(error_response(
            {Code::bad_request,
             R"(the body is no JSON list in UTF-8; write [{"op":"get","key":"a"}])"}));
    }
    std::vector<BatchItem> items;
    for (const auto& object : list) {
        auto item = batch_item(object);
        if (!item) {
            return call.reply.send(error_response(
                {Code::bad_request, fmt::format("item {}: {}; nothing was done", items.size() + 1,
                                                item.error().message)}));
        }
        if (call.is_read_only && item->op != "get") {
            return call.reply.send(read_only_response());
        }
        items.push_back(std::move(*item));
    }
    answer_in_steps(call, std::bind_front(run_items, std::move(items)));
}

}  // namespace dynamo::cli::http
