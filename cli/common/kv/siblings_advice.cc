#include "cli/common/kv/siblings_advice.h"

#include <vector>

#include "libdynamo/ring/rules.h"
#include "libdynamo/text/rule_commands.h"

namespace dynamo::cli {
namespace {

std::vector<PrefixRule> ask_rules(const CommonOptions& common) {
    auto admin = common.open_prompt_admin();
    const auto ring = admin ? admin->ring() : std::unexpected(admin.error());
    return ring ? ring->rules : std::vector<PrefixRule>();
}

}  // namespace

std::string siblings_advice(const CommonOptions& common, std::string_view key) {
    static const std::vector<PrefixRule> rules = ask_rules(common);
    return dynamo::siblings_advice(key, rule_for(rules, key));
}

}  // namespace dynamo::cli
