#include "libdynamo/recipes/holder.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <nlohmann/json.hpp>

#include "libdynamo/os/clocks.h"
#include "libdynamo/os/entropy.h"
#include "libdynamo/os/process_identity.h"
#include "libdynamo/text/encodings.h"
#include "libdynamo/text/utf8.h"

namespace dynamo::recipes {
namespace {

using Json = nlohmann::ordered_json;
using std::chrono::milliseconds;

std::string text_at(const Json& object, const char* name) {
    const auto found = object.find(name);
    return found != object.end() && found->is_string() ? found->get<std::string>() : "";
}

std::int64_t number_at(const Json& object, const char* name) {
    const auto found = object.find(name);
    return found != object.end() && found->is_number_integer() ? found->get<std::int64_t>() : 0;
}

milliseconds ttl_in(const Json& object) {
    const auto found = object.find("ttl");
    const double seconds = found != object.end() && found->is_number() ? found->get<double>() : 0;
    constexpr double longest = 24 * 60 * 60;
    return seconds > 0 ? std::max(shortest_lock_ttl,
                                  milliseconds(std::llround(std::min(seconds, longest) * 1000)))
                       : default_lock_ttl;
}

std::string new_id() {
    constexpr std::size_t id_bytes = 12;
    const std::array words = {entropy_bits(), entropy_bits()};
    return to_hex({reinterpret_cast<const char*>(words.data()), id_bytes});
}

}  // namespace

Holder this_process(const std::string& command, milliseconds ttl) {
    const ProcessIdentity self = process_identity();
    return {.host = self.host,
            .pid = self.pid,
            .user = self.user,
            .command = command,
            .since = {},
            .ttl = ttl,
            .count = 0,
            .id = new_id()};
}

Json fields_of(const Holder& holder) {
    return {
        {"host", as_utf8(holder.host)}, {"pid", holder.pid},
        {"user", as_utf8(holder.user)}, {"command", as_utf8(holder.command)},
        {"since", holder.since},        {"ttl", std::chrono::duration<double>(holder.ttl).count()},
        {"count", holder.count},        {"id", holder.id}};
}

std::string value_of(const Holder& holder) { return fields_of(holder).dump(); }

Holder holder_from(std::string_view value) {
    const Json object = Json::parse(value, nullptr, false);
    if (!object.is_object()) {
        return {};
    }
    return {.host = text_at(object, "host"),
            .pid = number_at(object, "pid"),
            .user = text_at(object, "user"),
            .command = text_at(object, "command"),
            .since = text_at(object, "since"),
            .ttl = ttl_in(object),
            .count = number_at(object, "count"),
            .id = text_at(object, "id")};
}

std::string text_of(const Holder& holder) {
    if (holder.host.empty()) {
        return "another process";
    }
    return printable("pid " + std::to_string(holder.pid) + " on " + holder.host + " (" +
                     holder.user + ": " + holder.command + ") since " + holder.since);
}

}  // namespace dynamo::recipes
