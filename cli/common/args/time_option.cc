#include "cli/common/args/time_option.h"

#include <algorithm>
#include <chrono>
#include <ctime>

namespace dynamo::cli {

Result<std::int64_t> time_from_text(const std::string& text) {
    std::tm parts{};
    const char* rest = text.c_str();
    const auto take = [&](const char* format) {
        std::tm read = parts;
        const char* const end = ::strptime(rest, format, &read);
        if (end != nullptr) {
            parts = read;
            rest = end;
        }
        return end != nullptr;
    };
    const bool has_date = take("%Y-%m-%d");
    std::int64_t milliseconds = 0;
    // The names of dyn-dump --into have no colons.
    const bool has_seconds = (take("T%H:%M") || take(" %H:%M")) ? take(":%S") : take("T%H%M%S");
    if (has_seconds && (take(".") || take(","))) {
        for (std::int64_t unit = 100; *rest >= '0' && *rest <= '9'; ++rest, unit /= 10) {
            milliseconds += (*rest - '0') * unit;
        }
    }
    const bool has_zone = take("%z") || take(" UTC");
    const auto date = std::chrono::year(parts.tm_year + 1900) / (parts.tm_mon + 1) / parts.tm_mday;
    if (!has_date || *rest != '\0' || !date.ok() || date.year() < std::chrono::year(1970)) {
        return fail(Code::bad_request, "'" + text +
                                           "' is no time; write 2026-12-28, "
                                           "'2026-12-28 14:30' or 2026-12-28T14:30:05Z");
    }
    const std::int64_t offset = parts.tm_gmtoff;
    parts.tm_isdst = -1;
    return ((has_zone ? ::timegm(&parts) - offset : std::mktime(&parts)) * 1000) + milliseconds;
}

}  // namespace dynamo::cli
