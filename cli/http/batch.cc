// POST /batch: gets, puts, deletes and touches of many keys, with one line for each.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>
#include <vector>

#include "cli/common/kv/key_io.h"
#include "cli/common/kv/ttl.h"
#include "cli/http/routes.h"

namespace dynamo::cli::http {
namespace {

struct BatchItem {
    std::string op;
    std::string key;
    std::string value;
    std::chrono::milliseconds ttl{0};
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
auto line_sender(const async::Task<std::string>& line, const std::string& key) {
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
        line(dumped(object) + "\n");
    };
}

async::Task<std::string> start_item(SharedClient client, const BatchItem& item,
                                    const Parameters& given) {
    const async::Task<std::string> line;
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

async::Task<Response> run_items(const std::vector<BatchItem>& items, const Call& call,
                                async::Io& /*io*/) {
    // So many values are in memory. Items with one key keep their order.
    constexpr std::size_t max_at_once = 32;
    for (auto item = items.begin(); item != items.end();) {
        std::vector<async::Task<std::string>> started;
        for (std::set<std::string_view> keys;
             item != items.end() && keys.size() < max_at_once && keys.insert(item->key).second;
             ++item) {
            started.push_back(start_item(call.client, *item, call.given));
        }
        std::string lines;
        for (const auto& line : started) {
            lines += co_await line;
        }
        const auto sending = send_lines(call, std::move(lines));
        const bool is_wanted = co_await sending;
        if (!is_wanted && item != items.end()) {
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
