#include "cli/common/kv/ttl.h"

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>

namespace dynamo::cli {

Result<std::chrono::milliseconds> ttl_from_text(const std::string& text) {
    constexpr std::chrono::hours longest_ttl{24 * 366 * 100};
    return duration_from_text(text, longest_ttl);
}

Option& declare_ttl(App& app, const std::string& help,
                    std::optional<std::chrono::milliseconds>& ttl) {
    return app.option(
        {.letter = "",
         .name = "--ttl",
         .help =
             "the value counts as deleted after this time, for example 30s, 15m, 8h or 7d" + help,
         .value = "TIME"},
        [&ttl](const std::string& text) -> Result<void> {
            const auto given = ttl_from_text(text);
            if (!given) {
                return std::unexpected(given.error());
            }
            ttl = *given;
            return {};
        });
}

Result<std::optional<std::chrono::milliseconds>> ttl_in(const nlohmann::json& object) {
    const auto found = object.find("ttl");
    if (found == object.end() || found->is_null()) {
        return std::nullopt;
    }
    if (!found->is_number() && !found->is_string()) {
        return fail(Code::bad_request, "\"ttl\" is neither a number of seconds nor a text like 1h");
    }
    return ttl_from_text(found->is_string() ? found->get<std::string>() : found->dump());
}

}  // namespace dynamo::cli
