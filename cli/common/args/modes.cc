#include "cli/common/args/modes.h"

#include <fmt/format.h>

#include <algorithm>

namespace dynamo::cli {

std::string Modes::Rule::modes_text() const {
    return modes.size() == 1
               ? modes.back()
               : fmt::format("{} or {}", fmt::join(modes.begin(), modes.end() - 1, ", "),
                             modes.back());
}

void Modes::define(std::string name, std::function<bool()> is_selected) {
    defined_[std::move(name)] = std::move(is_selected);
}

void Modes::only_with(Names modes, Elsewhere elsewhere, Names options) {
    rules_.push_back({std::move(options), true, std::move(modes), elsewhere});
}

void Modes::not_with(Names modes, Elsewhere elsewhere, Names options) {
    rules_.push_back({std::move(options), false, std::move(modes), elsewhere});
}

void Modes::add_selected(std::set<std::string>& given) const {
    for (const auto& [name, is_selected] : defined_)
        if (is_selected()) given.insert(name);
}

Result<void> Modes::check(const std::set<std::string>& given,
                          std::map<std::string, std::string>& warnings) const {
    const auto is_given = [&given](const std::string& name) { return given.contains(name); };
    for (const Rule& rule : rules_) {
        const auto mode = std::ranges::find_if(rule.modes, is_given);
        if ((mode != rule.modes.end()) == rule.counts_inside) continue;
        for (const std::string& option : rule.options) {
            if (!is_given(option)) continue;
            if (rule.elsewhere == Elsewhere::warned) {
                warnings.try_emplace(
                    option,
                    rule.counts_inside
                        ? fmt::format("{} has no effect without {}", option, rule.modes_text())
                        : fmt::format("{} has no effect with {}", option, *mode));
                continue;
            }
            const bool is_list_format =
                option == "--format csv" || (option == "--format tsv" && rule.counts_inside);
            return fail(Code::bad_request,
                        fmt::format("{} {}{}", option,
                                    rule.counts_inside ? "goes with " + rule.modes_text()
                                                       : "does not go with " + *mode,
                                    is_list_format ? "; here write human, json or ndjson"
                                    : option == "-0" && rule.counts_inside
                                        ? "; if it is not an option, write -- before it"
                                        : ""));
        }
    }
    return {};
}

}  // namespace dynamo::cli
